# Five leaderboard replicas that find each other through their service name. See docs/mesh/deployment.md.
name: leaderboard

services:
  scores:
    image: hearsay:0.2.0
    pull_policy: never
    command: ["scores", "--merge", "sum", "--token-file", "/run/secrets/token"]
    environment:
      HEARSAY_BIND: 0.0.0.0:8081
      # The service name resolves to the address of every replica.
      HEARSAY_PEERS: scores:8081
      HEARSAY_CLUSTER: leaderboard
      HEARSAY_KEY_FILE: /run/secrets/key
    secrets: [key, token]
    deploy:
      replicas: 5
    init: true
    read_only: true
    restart: unless-stopped
    # Leaves time to hand the latest writes to a peer.
    stop_grace_period: 30s
    healthcheck:
      test:
        - CMD
        - node
        - --eval
        - "http.get('http://127.0.0.1:8081/health', (r) => process.exit(r.statusCode === 200 ? 0 : 1))"
      start_period: 2m
      start_interval: 2s
    # Each replica gets a free port on the host.
    ports: ["127.0.0.1::8081"]

secrets:
  key:
    file: secrets/key
  token:
    file: secrets/token
