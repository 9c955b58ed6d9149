# Three servers that share sessions and messages without Redis. See docs/mesh/three_servers.md.
name: three-servers

x-server: &server
  image: node:26.15.1-trixie-slim
  command: ["node", "server.mjs"]
  working_dir: /app
  volumes: [".:/app:ro"]
  environment:
    MESH_BIND: 0.0.0.0:7946
    MESH_PEERS: a:7946,b:7946,c:7946
    # Compose reads these two from the file .env.
    MESH_KEY: ${MESH_KEY:?create .env as the tutorial shows}
    SESSION_SECRET: ${SESSION_SECRET:?create .env as the tutorial shows}
  init: true
  restart: unless-stopped
  # Leaves time to hand the latest writes to a peer.
  stop_grace_period: 30s
  # A server listens only once it has a copy of the sessions.
  healthcheck:
    test: ["CMD", "node", "--eval", "fetch('http://127.0.0.1:3000/health')"]
    start_period: 1m
    start_interval: 1s

services:
  a:
    <<: *server
    ports: ["127.0.0.1:3001:3000"]
  b:
    <<: *server
    ports: ["127.0.0.1:3002:3000"]
  c:
    <<: *server
    ports: ["127.0.0.1:3003:3000"]
