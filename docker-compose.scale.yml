# The default number of robot containers, which `--scale robot=N` overrides. docker-compose.yml
# extends one of these services, because Compose has neither arithmetic nor conditionals.
services:
  robots:
    scale: ${HEARSAY_ROBOTS:-10}

  # With HEARSAY_ROBOTS_PER_PROCESS, a container per robot could mean thousands of containers.
  grouped-robots:
    scale: 1
