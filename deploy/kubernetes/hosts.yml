# The hosts, which divide the robots evenly among themselves and join one run after another.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hearsay-host
spec:
  # `replicas` is omitted and starts at 1, so that applying this file never undoes `kubectl scale`.
  selector:
    matchLabels: { app: hearsay-host }
  # All new hosts join before the old ones stop. Otherwise, robots would move to old hosts first.
  strategy:
    rollingUpdate: { maxSurge: 100%, maxUnavailable: 0 }
  minReadySeconds: 5
  template:
    metadata:
      labels: { app: hearsay-host }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /metrics
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Makes the pod's pause process PID 1. It reaps orphans, and signals reach hearsay as usual.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: hearsay-host }
          matchLabelKeys: [pod-template-hash]
      containers:
        - name: host
          image: hearsay
          args: [host, demo, --repeat, --health-bind, ":8080"]
          ports:
            - { name: metrics, containerPort: 8080 }
          env:
            # Naming this key makes the container wait until the Secret has been filled in.
            - name: HEARSAY_REDIS
              valueFrom:
                secretKeyRef: { name: hearsay-redis, key: HEARSAY_REDIS }
          envFrom:
            - secretRef: { name: hearsay-redis }
          # A host accepts as many robots as fit into its memory limit, so it requests all of it.
          resources:
            requests: { cpu: 100m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          livenessProbe:
            httpGet: { path: /live, port: 8080 }
            initialDelaySeconds: 30
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: 8080 }
            periodSeconds: 3
            timeoutSeconds: 10
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: protocol, mountPath: /protocol, readOnly: true }
            - { name: redis, mountPath: /redis, readOnly: true }
      volumes:
        - { name: data, emptyDir: {} }
        - { name: protocol, configMap: { name: hearsay-protocol, optional: true } }
        - { name: redis, secret: { secretName: hearsay-redis } }
