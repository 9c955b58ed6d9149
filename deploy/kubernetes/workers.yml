# The workers of `hearsay experiment --queue`. Each pod simulates one run at a time. They need no
# probes, because they serve no requests, and BullMQ reassigns the run of a frozen worker.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hearsay-worker
spec:
  # `replicas` is omitted and starts at 1, so that applying this file never undoes `kubectl scale`.
  selector:
    matchLabels: { app: hearsay-worker }
  template:
    metadata:
      labels: { app: hearsay-worker }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Makes the pod's pause process PID 1, so that signals reach hearsay as usual.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: worker
          image: hearsay
          args: [worker, --jobs=1]
          env:
            # Naming this key makes the container wait until the Secret has been filled in.
            - name: HEARSAY_REDIS
              valueFrom:
                secretKeyRef: { name: hearsay-redis, key: HEARSAY_REDIS }
          envFrom:
            - secretRef: { name: hearsay-redis }
          # A worker refuses an experiment whose largest run would exceed its memory limit.
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: protocol, mountPath: /protocol, readOnly: true }
            - { name: redis, mountPath: /redis, readOnly: true }
      volumes:
        - { name: protocol, configMap: { name: hearsay-protocol, optional: true } }
        - { name: redis, secret: { secretName: hearsay-redis } }
  # Replace pods even if the cluster has no room for another one, because their runs are repeated.
  strategy:
    rollingUpdate: { maxSurge: 0, maxUnavailable: 100% }
