# A single Redis server with a random password. Kustomize cannot generate one, so the first Redis
# pod does, and stores it in this Secret, which is the only object that the pod may access.
apiVersion: v1
kind: Secret
metadata:
  name: hearsay-redis
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: hearsay-redis
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: hearsay-redis
rules:
  - { apiGroups: [""], resources: [secrets], resourceNames: [hearsay-redis], verbs: [get, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: hearsay-redis
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: hearsay-redis }
subjects: [{ kind: ServiceAccount, name: hearsay-redis }]
---
apiVersion: v1
kind: Service
metadata:
  name: hearsay-redis
spec:
  selector: { app: hearsay-redis }
  ports: [{ name: redis, port: 6379 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hearsay-redis
spec:
  selector:
    matchLabels: { app: hearsay-redis }
  # Two servers behind one service would split a run.
  strategy: { type: Recreate }
  template:
    metadata:
      labels: { app: hearsay-redis }
    spec:
      serviceAccountName: hearsay-redis
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        - name: password
          image: hearsay
          command:
            - node
            - --input-type=module
            - --eval
            - |
              import { randomBytes } from "node:crypto";
              import { readFileSync } from "node:fs";
              const path = `namespaces/${process.env.NAMESPACE}/secrets/hearsay-redis`;
              const authorization = `Bearer ${readFileSync("/api/token")}`;
              async function request(method, body) {
                const url = `https://kubernetes.default.svc/api/v1/${path}`;
                const headers = { authorization, "content-type": "application/json" };
                const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
                if (!response.ok) throw new Error(`cannot ${method} ${path}: status ${response.status}`);
                return response.json();
              }
              const secret = await request("GET");
              secret.data ??= {};
              secret.data.HEARSAY_REDIS ||= btoa("redis://hearsay-redis");
              secret.data.HEARSAY_REDIS_PASSWORD ||= btoa(randomBytes(24).toString("hex"));
              await request("PUT", secret);
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: NODE_EXTRA_CA_CERTS, value: /api/ca.crt }
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: api, mountPath: /api, readOnly: true }
      containers:
        - name: redis
          image: redis:7.4.7-alpine
          # The configuration goes to stdin, which keeps the password out of the process list.
          # Each byte of the password is escaped, so that it may contain any character.
          command:
            - sh
            - -ec
            - |
              hex=$(printf %s "$REDISCLI_AUTH" | od -An -v -tx1 | tr -d ' \n' | sed 's/../\\x&/g')
              exec redis-server - <<END
              requirepass "${hex:?the password is empty}"
              # A restart begins a new attempt of the run anyway, so nothing is persisted.
              save ""
              # Refuse writes, which the run reports, before the container's limit is reached.
              maxmemory 1500mb
              maxmemory-policy noeviction
              # At the default of 10, BullMQ ticks are up to 100 ms late.
              hz 100
              END
          env:
            # This name also lets redis-cli log in.
            - name: REDISCLI_AUTH
              valueFrom:
                secretKeyRef: { name: hearsay-redis, key: HEARSAY_REDIS_PASSWORD }
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          livenessProbe:
            exec: { command: [redis-cli, -e, ping] }
            periodSeconds: 20
            timeoutSeconds: 20
          readinessProbe:
            tcpSocket: { port: 6379 }
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /data }
      volumes:
        - { name: data, emptyDir: {} }
        # Credentials for the Kubernetes API, which the Redis container does not get.
        - name: api
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
