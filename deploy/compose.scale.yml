# The variants of the robot service. docker-compose.yml extends one of them, because Compose has
# neither arithmetic nor conditionals.
#
# Only the remote variants restart after a crash. The others exit with the run's exit code, so a
# restart policy would repeat a failed run.
services:
  # `--scale robot=N` overrides the number of containers.
  robots:
    scale: ${HEARSAY_ROBOTS:-10}
    depends_on: ["redis"]

  # With HEARSAY_REDIS, the Redis of this project is not needed.
  remote-robots:
    scale: ${HEARSAY_ROBOTS:-10}
    restart: on-failure:3

  # With HEARSAY_ROBOTS_PER_PROCESS, a container per robot could mean thousands of containers.
  grouped-robots:
    scale: 1
    depends_on: ["redis"]

  grouped-remote-robots:
    scale: 1
    restart: on-failure:3
