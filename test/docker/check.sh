#!/usr/bin/env bash
# Runs docker-compose.yml on a real engine as people do: a first `up` from nothing, a second one, robots that are
# killed and paused in the middle of a run, a mistaken setting, `down`. It removes the image and the results first.
#
#   test/docker/check.sh        some minutes, most of them for the image
set -euo pipefail
cd "$(dirname "$0")/../.."

# Far beyond what a busy machine needs: nothing here waits for ever.
compose() { timeout 900 docker compose "$@"; }
say() { echo "== $*"; }
fail() {
  echo "FAILED: $*" >&2
  compose logs --tail 50 >&2
  exit 1
}
eventually() { # COMMAND…; until it succeeds
  for _ in {1..300}; do
    if "$@" >/dev/null 2>&1; then return; fi
    sleep 1
  done
  fail "never: $*"
}
hearsay() { compose exec -T robot hearsay "$@"; }
results() { # how many winners have written the very secret
  compose exec -T robot sh -c 'cat /data/demo-*/secret.txt | grep -c "that is the whole trick, and it is enough."'
}
later_life() { hearsay status demo --json | grep -Eq "\"robot\":\"$1\"[^}]*\"generation\":([2-9]|1[0-9])"; }
win() { # WHAT; an `up` that ends by itself, with a winner
  say "$1"
  compose up 2>&1 | tee "$log"
  grep -q "has the secret, byte for byte" "$log" || fail "$1: nobody won"
}

log=$(mktemp)
trap 'rm -f "$log"; compose down --volumes >/dev/null 2>&1' EXIT
compose down --volumes --rmi local
docker image rm --force hearsay:0.1.0 2>/dev/null || true

win "first up, from nothing"
win "second up"
[ "$(results)" = 2 ] || fail "each run must keep its result"

say "robots that die in the middle of a run"
HEARSAY_QUIET_MS=60000 compose up --detach
eventually hearsay kill demo r1
eventually later_life r1
compose exec -T robot sh -c 'kill -9 $(pidof node)' || true
compose wait coordinator || fail "nobody won after the kills"
[ "$(results)" = 3 ] || fail "a result is missing"

say "a mistaken setting"
HEARSAY_LOSS=2 compose up 2>&1 | tee "$log"
grep -q "'--loss <rate>' value '2' .* must be a number from 0 to 1" "$log" || fail "no clear line"

say "down, and up again"
compose down
win "up after down"
say "all is well"
