# Three leaderboard nodes, each with its own volume. See docs/mesh/deployment.md.
name: leaderboard

x-environment: &environment
  HEARSAY_BIND: 0.0.0.0:8081
  HEARSAY_PEERS: scores:8081
  HEARSAY_CLUSTER: leaderboard
  HEARSAY_KEY_FILE: /run/secrets/key

x-node: &node
  image: hearsay:0.3.0
  pull_policy: never
  command: [scores, --merge, sum, --data-dir, /data/scores, --token-file, /run/secrets/token]
  secrets: [key, token]
  networks:
    # This name resolves to the address of every running node.
    default: { aliases: [scores] }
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
  # Each node gets a free port on the host.
  ports: ["127.0.0.1::8081"]

# The replicas of one service would share a volume, so each node is a service.
services:
  scores1:
    <<: *node
    environment: { <<: *environment, HEARSAY_ID: scores1 }
    volumes: ["scores1:/data"]
  scores2:
    <<: *node
    environment: { <<: *environment, HEARSAY_ID: scores2 }
    volumes: ["scores2:/data"]
  scores3:
    <<: *node
    environment: { <<: *environment, HEARSAY_ID: scores3 }
    volumes: ["scores3:/data"]

volumes:
  scores1:
  scores2:
  scores3:

secrets:
  key:
    file: secrets/key
  token:
    file: secrets/token
