# Three in-memory UDP nodes behind a headless service, as in docs/mesh/deployment.md. See check.sh.
apiVersion: v1
kind: Service
metadata:
  name: mesh-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: mesh }
  ports: [{ name: mesh, port: 5001, protocol: UDP }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mesh
spec:
  replicas: 3
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app: mesh }
  template:
    metadata:
      labels: { app: mesh, release: first }
    spec:
      containers:
        - name: mesh
          image: hearsay
          command: [node, test/kubernetes/mesh_server.ts]
          env: [{ name: KEY, value: a key for this test only }]
          readinessProbe:
            httpGet: { path: /ready, port: 8080 }
            periodSeconds: 1
            timeoutSeconds: 5
          volumeMounts:
            - name: program
              mountPath: /app/test/kubernetes/mesh_server.ts
              subPath: mesh_server.ts
      volumes: [{ name: program, configMap: { name: mesh-server } }]
