# The coordinator of one run. It keeps the run and its results in Redis instead of on a volume, so
# that a replacement pod can continue on any node.
apiVersion: batch/v1
kind: Job
metadata:
  name: hearsay-coordinator
spec:
  # Only one coordinator can hold the run, so its replacement waits until it has exited.
  podReplacementPolicy: Failed
  # Limits the failures that no rule below matches, such as running out of memory.
  backoffLimit: 6
  podFailurePolicy:
    rules:
      # The pod was evicted or preempted, or was deleted while it waited for a node.
      - action: Ignore
        onPodConditions:
          - { type: DisruptionTarget, status: "True" }
          - { type: PodScheduled, status: "False" }
      # The pod was deleted: 143 means SIGTERM.
      - action: Ignore
        onExitCodes: { operator: In, values: [143] }
      # The run has not passed, or a setting is invalid. Another pod would replace its results.
      - action: FailJob
        onExitCodes: { operator: In, values: [1, 2, 3] }
  template:
    metadata:
      labels: { app: hearsay-coordinator }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /metrics
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Makes the pod's pause process PID 1. It reaps orphans, and signals reach hearsay as usual.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: coordinator
          image: hearsay
          args: [run, --run=demo, --again, --hosted=0, --keep-results, --health-bind, ":8080"]
          ports:
            - { name: metrics, containerPort: 8080 }
          env:
            # Naming this key makes the container wait until the Secret has been filled in.
            - name: HEARSAY_REDIS
              valueFrom:
                secretKeyRef: { name: hearsay-redis, key: HEARSAY_REDIS }
          envFrom:
            - secretRef: { name: hearsay-redis }
            - configMapRef: { name: hearsay-settings }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 2Gi }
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
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: protocol, mountPath: /protocol, readOnly: true }
            - { name: input, mountPath: /input, readOnly: true }
            - { name: redis, mountPath: /redis, readOnly: true }
      volumes:
        - { name: data, emptyDir: {} }
        - { name: protocol, configMap: { name: hearsay-protocol, optional: true } }
        - { name: input, secret: { secretName: hearsay-input, optional: true } }
        - { name: redis, secret: { secretName: hearsay-redis } }
