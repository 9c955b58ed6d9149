# Publishes Redis to other machines, and refuses to do so without a password.
#
#   export HEARSAY_REDIS_BIND=10.0.0.5 HEARSAY_REDIS_PASSWORD=$(openssl rand -hex 16)
#   docker compose -f docker-compose.yml -f deploy/compose.remote.yml up
services:
  redis:
    ports: !override
      - "${HEARSAY_REDIS_BIND:?set it to an address of this machine}:${HEARSAY_REDIS_PORT:-6379}:6379"

x-required-password: ${HEARSAY_REDIS_PASSWORD:?a password is required to publish Redis}
