# Three leaderboard replicas that find each other through a headless service. See docs/mesh/deployment.md.
apiVersion: v1
kind: Service
metadata:
  name: scores-peers
spec:
  clusterIP: None
  # A pod needs its peers before it can become ready.
  publishNotReadyAddresses: true
  selector: { app: scores }
  ports: [{ name: http, port: 8081 }]
---
# Clients use this service, which routes only to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: scores
spec:
  selector: { app: scores }
  ports: [{ name: http, port: 80, targetPort: 8081 }]
---
# Drains evict one replica at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: scores
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: scores }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: scores
spec:
  serviceName: scores-peers
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: scores }
  template:
    metadata:
      labels: { app: scores }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Keeps hearsay from being PID 1, which ignores SIGTERM until it has installed a handler.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        # The image's node user.
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: scores }
      containers:
        - name: scores
          image: registry.example.com/hearsay:0.3.0
          args: [scores, --data-dir, /data/scores, --token-file, /secrets/token]
          env:
            - { name: HEARSAY_BIND, value: "0.0.0.0:8081" }
            - { name: HEARSAY_PEERS, value: "scores-peers:8081" }
            - { name: HEARSAY_CLUSTER, value: leaderboard }
            - { name: HEARSAY_KEY_FILE, value: /secrets/key }
            - { name: HEARSAY_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: HEARSAY_ADVERTISE, value: "$(POD_IP):8081" }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            # The short DNS names of the pods and services. Names that end in .svc or .local are
            # always accepted. Add the name of your ingress here.
            - name: HEARSAY_ALLOWED_HOSTS
              value: .scores-peers,.scores-peers.$(NAMESPACE),scores.$(NAMESPACE),.$(NAMESPACE).pod
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # Unlike /health, /metrics succeeds during the initial sync, once the journal is loaded.
          startupProbe:
            httpGet: { path: /metrics, port: 8081 }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /metrics, port: 8081 }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health, port: 8081 }
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            # New connections arrive until every node has removed the pod from the client service.
            # After that, SIGTERM makes the server ask its connected clients to reconnect.
            preStop: { exec: { command: [sleep, "5"] } }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        - { name: secrets, secret: { secretName: scores } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
