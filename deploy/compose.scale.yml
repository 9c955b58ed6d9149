# The variants of the robot service. docker-compose.yml extends one of them, because Compose has
# neither arithmetic nor conditionals.
services:
  # With the Redis of this project, the containers exit after the run, and `up` returns when they
  # have. If `up` did not start the coordinator, one of the containers does.
  robots: &robots
    command: [
        "host",
        "demo",
        "--add-robot",
        "--coordinate",
        # The name resolves while that service runs. The dot keeps search domains from applying.
        "--defer-to=coordinator.",
        "--log-level",
        "${HEARSAY_LOG_LEVEL:-warn}",
      ]
    depends_on: ["redis"]
    # `--scale robot=N` overrides the number of containers.
    scale: ${HEARSAY_ROBOTS:-10}

  # With HEARSAY_REDIS, as on a second machine, the containers wait in the background for every run.
  remote-robots: &remote-robots
    command: ["host", "demo", "--add-robot", "--repeat"]
    attach: false
    scale: ${HEARSAY_ROBOTS:-10}

  # With HEARSAY_ROBOTS_PER_PROCESS, a container per robot could mean thousands of containers.
  grouped-robots:
    <<: *robots
    scale: 1

  grouped-remote-robots:
    <<: *remote-robots
    scale: 1
