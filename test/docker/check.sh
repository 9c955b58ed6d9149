#!/usr/bin/env bash
# Tests docker-compose.yml on a real engine: a first and second `up`, killed robots, an invalid
# setting, `down`, scaling, robot groups, and the cluster and remote overrides.
# Deletes the image and earlier results first. Takes a few minutes, mostly to build the image.
set -euo pipefail
cd "$(dirname "$0")/../.."

# The timeout only guards against hangs.
compose() { timeout 900 docker compose "$@"; }
step() { echo "== $*"; }
fail() {
  echo "FAILED: $*" >&2
  compose logs --tail 50 >&2
  exit 1
}
eventually() { # Retries a command until it succeeds.
  for _ in {1..300}; do
    if "$@" >/dev/null 2>&1; then return; fi
    sleep 1
  done
  fail "timed out: $*"
}
hearsay() { compose exec -T robot hearsay "$@"; }
results() { # Counts the result files that contain the secret.
  compose exec -T robot sh -c 'cat /data/demo-*/secret.txt | grep -c "gossip is enough to reconstruct the secret."'
}
has_restarted() { hearsay status demo --json | grep -Eq "\"robot\":\"$1\"[^}]*\"generation\":([2-9]|1[0-9])"; }
win() { # Runs `up` and expects a winner. $1 names the step; further arguments go to `up`.
  step "$1"
  compose up "${@:2}" 2>&1 | tee "$log"
  grep -q "reconstructed the secret" "$log" || fail "$1: no winner"
}
expect_robots() { # Checks the robot counts in the summary of the last `win`.
  grep -Eq "robots +$1" "$log" || fail "the summary does not match: $1"
}

log=$(mktemp)
trap 'rm -f "$log"; compose down --volumes >/dev/null 2>&1' EXIT
compose down --volumes --rmi local
docker image rm --force hearsay:0.1.0 2>/dev/null || true

win "first up, including the build"
for service in robot redis; do
  [ "$(compose exec -T "$service" id -u)" -gt 0 ] || fail "$service runs as root"
done
win "second up"
compose exec -T robot sh -c 'ls /data/demo-*/report.html' || fail "no report was written"
[ "$(results)" = 2 ] || fail "each run must keep its result"

step "robots killed during a run"
HEARSAY_QUIET_MS=60000 compose up --detach
eventually hearsay kill demo r1
eventually has_restarted r1
compose exec -T robot sh -c 'kill -9 $(pidof node)' || true
compose wait coordinator || fail "no winner after the kills"
[ "$(results)" = 3 ] || fail "a result is missing"

step "an invalid setting"
HEARSAY_LOSS=2 compose up 2>&1 | tee "$log"
grep -q "'--loss <rate>' value '2' .* Expected a number from 0 to 1" "$log" || fail "no validation error"

step "down, and up again"
compose down
win "up after down"

for count in 1 4 15; do
  win "up with $count robot containers" --scale "robot=$count"
  expect_robots "$count configured"
done

HEARSAY_ROBOTS_PER_PROCESS=250 HEARSAY_WAIT_FOR_ALL=1 win "250 robots per container" --scale robot=2
expect_robots "500 configured.* 500 started.* 500 complete"

HEARSAY_ROBOTS=12 HEARSAY_ROBOTS_PER_PROCESS=12 win "groups without --scale"
[ "$(compose ps --quiet robot | wc -l)" = 1 ] || fail "Compose started a container per robot"

compose down
export COMPOSE_FILE=docker-compose.yml:docker-compose.cluster.yml
win "up with the cluster override"
compose exec -T redis redis-cli cluster info >"$log"
grep -q cluster_size:3 "$log" || fail "the cluster does not have three primaries"
win "second up on the same cluster" --scale robot=4

step "the remote override requires a password"
compose down
export COMPOSE_FILE=docker-compose.yml:docker-compose.remote.yml HEARSAY_REDIS_BIND=127.0.0.2
if compose config >"$log" 2>&1; then fail "Redis was published without a password"; fi
grep -q HEARSAY_REDIS_PASSWORD "$log" || fail "the error does not name the missing variable"
export HEARSAY_REDIS_PASSWORD=whisper
win "up with the remote override"
[ "$(compose port redis 6379)" = 127.0.0.2:6379 ] || fail "Redis is not on the requested address"
compose exec -T redis redis-cli ping | grep -q NOAUTH || fail "Redis accepts anonymous clients"
step "all checks passed"
