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
      # The image's node user.
      securityContext: { runAsUser: 1000, fsGroup: 1000 }
      containers:
        - name: scores
          image: registry.example.com/hearsay:0.1.0
          args: [scores, --data-dir, /data/scores, --token-file, /secrets/token]
          env:
            - { name: HEARSAY_BIND, value: "0.0.0.0:8081" }
            - { name: HEARSAY_PEERS, value: "scores-peers:8081" }
            - { name: HEARSAY_CLUSTER, value: leaderboard }
            - { name: HEARSAY_KEY_FILE, value: /secrets/key }
            - { name: HEARSAY_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: HEARSAY_ADVERTISE, value: "$(POD_IP):8081" }
          readinessProbe:
            httpGet: { path: /health, port: 8081 }
            periodSeconds: 2
          lifecycle:
            # Keep serving until the pod has been removed from the client service.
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
