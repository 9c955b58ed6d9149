#!/usr/bin/env bash
# Tests docker-compose.yml, and the Docker recipe in docs/workbench/redis.md, on a real engine.
# Runs the sections named as arguments, by default all:
#
#   test/docker/check.sh supervision host_network
#
# Deletes earlier results. The `basics` section also deletes the image and builds it again.
set -euo pipefail
cd "$(dirname "$0")/../.."

SECTIONS=(basics own_secret verdict supervision election redis_restart robots_only protocol observed stream page host_network scale cluster strict_umask docker_24 two_machines workers simulation)
# Contains every character that is special in a URL, a shell or a Compose file.
PASSWORD=$'Zx9%41k @:/#?"\'$HOME\\'

# The timeout only guards against hangs, and macOS has none. --foreground lets Ctrl-C reach Compose.
if command -v timeout >/dev/null; then
  compose() { timeout --foreground 900 docker compose "$@"; }
else
  compose() { docker compose "$@"; }
fi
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
redis() { compose exec -T redis redis-cli "$@"; }
has_robots() { [ "$(redis hlen 'hearsay:{demo}:roster')" = "$1" ]; }
has_started() { has_robots "$1" && [ "$(redis hexists 'hearsay:{demo}:run' startedAtMs)" = 1 ]; }
has_attached() { [ "$(redis hget 'hearsay:{demo}:run' term)" = "$1" ]; }
attempt_id() { redis hget 'hearsay:{demo}:run' id; }
elected() { redis get 'hearsay:demo:lease:{coordinator}' </dev/null | cut -d / -f 1; } # Prints a container ID.
has_logged() { [[ "$(compose logs robot)" == *"$1"* ]]; }
has_exited() { [ -z "$(compose ps --quiet robot)" ]; }
hold() { # Makes every claim of the winner key fail, so that a run lasts until its faults are cleared.
  echo '{"rules":[{"kind":"store-outage","everyMs":100,"forMs":100}]}' >"$scratch/hold.json"
  chmod a+r "$scratch/hold.json"
  export HEARSAY_FAULTS=$scratch/hold.json HEARSAY_TIMEOUT=10m
}
start_jobs() { # Prints the data of the completed start jobs.
  redis eval "local jobs = redis.call('ZRANGE', KEYS[1] .. 'completed', 0, -1)
    for i, id in ipairs(jobs) do jobs[i] = redis.call('HGET', KEYS[1] .. id, 'data') end
    return jobs" 1 '{hearsay:demo}:supervision:'
}
has_jobs() { [ "$(start_jobs | grep -c "$2")" -ge "$1" ]; }
count_hosts() { redis hvals 'hearsay:{demo}:roster' | grep -o '"host":"[^"]*"' | sort -u | wc -l; }
expect_winner() { [ "$(grep -Ec "the secret.*; r[0-9]+ won" "$log")" = 1 ] || fail "not exactly one winner"; }
expect_robots() { # Expects a summary of $1 robots, all of which started. With $2, none may have restarted.
  grep -Eq "setup +$1 robot" "$log" || fail "the run did not have $1 robots"
  ! grep -E " {3}robots {5}.*(started${2:+|restart})" "$log" || fail "the summary lists trouble with the robots"
}
expect_complete() { grep -q "All $1 robots reconstructed" "$log" || fail "not all $1 robots are complete"; }
win() { # Runs `up` and expects a winner. $1 names the step; further arguments go to `up`.
  step "$1"
  compose up "${@:2}" 2>&1 | tee "$log"
  expect_winner
}
finish() { # Waits for a detached run and expects a winner.
  eventually has_exited
  compose logs robot | tee "$log"
  expect_winner
}
copy_results() { # Runs the commands that the summary printed, and checks the copy. $1 is the input, if any.
  local command
  if command=$(grep -o 'docker compose create [^&]*' "$log"); then $command; fi
  command=$(grep -o 'docker compose [^&]*cp robot:.* \.' "$log") || fail "no copy command"
  $command
  local directory=${command##*/}
  mv "${directory% .}" "$scratch/copy"
  if [ $# = 1 ]; then
    cmp "$1" "$scratch/copy/secret.txt" || fail "the copy differs from the input"
  else
    grep -q "gossip is enough to reconstruct" "$scratch/copy/secret.txt" || fail "no secret in the copy"
  fi
  [ -s "$scratch/copy/report.html" ] || fail "no report in the copy"
  [ -n "$(find "$scratch/copy/secret.txt" -perm 600)" ] || fail "others can read the copy"
  rm -r "$scratch/copy"
}
clean_up() {
  docker ps --all --quiet --filter label=hearsay-check | xargs -r docker rm --force
  docker compose -p hearsay-second down --volumes
  docker compose --profile worker down --volumes --remove-orphans
} >/dev/null 2>&1

basics() {
  docker image rm --force hearsay:0.3.0 2>/dev/null || true
  win "first up, including the build"
  expect_robots 10 steady
  grep -q "10 hosts, 1 robot each" "$log" || fail "the summary does not count the containers"
  grep -q "(demonstration faults)" "$log" || fail "the summary does not name the demonstration faults"
  [ "$(redis hget 'hearsay:{demo}:run' absent)" = "[]" ] || fail "the robots did not start together"
  copy_results
  [ "$(compose exec -T redis id -u)" -gt 0 ] || fail "redis runs as root"
  [ "$(compose run --rm -T --entrypoint id robot -u)" -gt 0 ] || fail "robot runs as root"
  export HEARSAY_ROBOTS=3
  win "second up"
  compose down
  for attempt in first second; do
    step "$attempt run of the live service"
    compose run --rm -T live 2>&1 | tee "$log"
    expect_winner
  done
  copy_results
  step "an invalid setting"
  HEARSAY_LOSS=2 compose up 2>&1 | tee "$log"
  grep -q "'--loss <fraction>' value '2' .* Expected a number from 0 to 1" "$log" || fail "no validation error"
  [ "$(grep -c "is invalid" "$log")" = 1 ] || fail "the error was repeated"
  [ "$(redis ping)" = PONG ] || fail "Redis was stopped"
  step "a secret file that the containers cannot read"
  (umask 777 && echo hush >"$scratch/secret")
  HEARSAY_SECRET_FILE=$scratch/secret compose up 2>&1 | tee "$log"
  grep -q "permission denied; .*chmod a+r" "$log" || fail "no remedy for the unreadable file"
  chmod a+r "$scratch/secret"
  HEARSAY_SECRET_FILE=$scratch/secret win "a readable secret file in a private directory"
  compose down
  win "up after down"
}

own_secret() {
  local secret="door code 4711" digest
  digest=$(printf %s "$secret" | openssl dgst -sha256 -r | cut -c 1-12)
  stranger() { docker run --rm --network hearsay_default redis:7.4.7-alpine redis-cli -h redis ping; }
  export HEARSAY_ROBOTS=3 HEARSAY_LOG_LEVEL=debug
  win "the demonstration needs no password"
  [ "$(stranger)" = PONG ] || fail "the demonstration has a password"
  step "a secret that Compose does not know about is refused"
  if compose run --rm -T live run --secret "$secret" 2>&1 | tee "$log"; then fail "the run started"; fi
  grep -q "without a password" "$log" || fail "the error does not name the password"
  HEARSAY_SECRET=$secret win "an own secret gets a generated password" robot
  [[ "$(stranger)" == NOAUTH* ]] || fail "Redis has no password"
  [ "$(redis hget 'hearsay:{demo}:run' state)" = won ] || fail "redis-cli cannot log in"
  compose run --rm -T --no-deps live status demo --json >>"$log" || fail "status cannot log in"
  redis config set rdbcompression no
  redis eval "local all = {}
    for i, key in ipairs(redis.call('KEYS', '*')) do all[i] = redis.call('DUMP', key) end
    return all" 0 >>"$log"
  compose cp robot:/data/. "$scratch/data"
  ! grep -rE "$digest|door" --exclude secret.txt "$log" "$scratch/data" || fail "the secret has leaked"
  compose down
  export COMPOSE_FILE=docker-compose.yml:deploy/compose.cluster.yml
  HEARSAY_SECRET=$secret win "a cluster gets one password"
  [[ "$(stranger)" == NOAUTH* ]] || fail "the cluster has no password"
}

verdict() {
  expect_exit() {
    local status=0
    compose up --scale robot=3 --exit-code-from robot 2>&1 | tee "$log" || status=$?
    [ "$status" = "$1" ] || fail "Compose exited with $status instead of $1"
  }
  step "--exit-code-from gives the verdict"
  expect_exit 0
  expect_winner
  HEARSAY_LOSS=1 HEARSAY_TIMEOUT=5s expect_exit 1
  [ "$(grep -c "run demo, seed" "$log")" = 1 ] || fail "the failed run was repeated"
  HEARSAY_LOSS=2 expect_exit 2
}

supervision() {
  # The partition keeps r1 to r6 apart, so the run needs every robot until it is healed.
  echo '{"rules":[{"kind":"partition","groups":[["r1"],["r2"],["r3"],["r4"],["r5"],["r6"]]}]}' >"$scratch/plan.json"
  chmod a+r "$scratch/plan.json"
  export HEARSAY_COPIES=1 HEARSAY_FAULTS=$scratch/plan.json
  step "six containers start one robot each"
  compose up --detach --scale robot=6
  eventually has_started 6
  [ "$(count_hosts)" = 6 ] || fail "the robots are not spread evenly"

  step "a BullMQ job restarts a killed robot process"
  eventually hearsay kill demo r1
  eventually has_jobs 1 '"robot":"r1","reason":"killed by SIGKILL"'
  docker exec "$(compose ps --quiet robot | grep -v "^$(elected)" | tail -n 1)" sh -c 'kill -9 "$(pidof -s node)"'
  eventually has_jobs 2 "killed by SIGKILL"

  step "the other containers take over from two that were killed"
  docker kill hearsay-robot-5 hearsay-robot-6
  eventually has_jobs 2 '"reason":"host .* lost"'
  start_jobs
  hearsay status demo
  hearsay faults demo heal
  finish
  expect_robots 6

  step "an additional container adds a robot"
  compose down
  export HEARSAY_QUIET_PERIOD=10m HEARSAY_FAULTS=
  compose up --detach --scale robot=2
  eventually has_started 2
  compose up --detach --scale robot=3 robot
  eventually has_jobs 1 '"robot":"r3","reason":"initial start"'
  [ "$(count_hosts)" = 3 ] || fail "the new robot is not in the new container"

  step "scaling down removes that robot"
  eventually has_logged "r3 knows every word"
  compose up --detach --scale robot=2 robot
  eventually has_started 2
  eventually has_logged "r3 has left the run"
  hearsay status demo | tee "$log"
  grep -q "100% of words known" "$log" || fail "the removed robot lowers the progress"
}

election() {
  local id container action term=1
  hold
  compose up --detach --scale robot=4
  eventually has_started 4
  id=$(attempt_id)
  for action in stop kill pause; do
    step "another container continues the run after 'docker $action' of the elected one"
    container=$(elected)
    docker "$action" "$container"
    eventually has_attached $((++term))
  done
  docker unpause "$container"
  hearsay faults demo clear
  finish
  [ "$(attempt_id)" = "$id" ] || fail "the run started over"
  copy_results

  step "Ctrl-C ends the run"
  compose down
  compose up --detach redis
  docker compose up robot >"$log" 2>&1 &
  eventually has_started 10
  # A background job ignores SIGINT, and Compose treats SIGTERM in the same way.
  kill $(pgrep -P $!)
  wait $! || true
  cat "$log"
  eventually has_exited
  [ "$(redis hget 'hearsay:{demo}:run' state)" = stopped ] || fail "the run was not stopped"
}

redis_restart() {
  step "a restart of Redis starts a new attempt, which delivers an identical file"
  head -c 300000 /dev/urandom >"$scratch/input"
  chmod a+r "$scratch/input"
  export HEARSAY_SECRET_FILE=$scratch/input
  hold
  compose up --detach --scale robot=3
  eventually has_started 3
  docker restart hearsay-redis-1
  eventually has_started 3
  hearsay faults demo clear
  finish
  grep -q "starting attempt 2" "$log" || fail "the new attempt was not reported"
  [ "$(grep -c "run demo, seed" "$log")" = 1 ] || fail "there were two coordinators"
  copy_results "$scratch/input"

  step "the containers exit if Redis does not come back"
  compose down
  HEARSAY_SECRET_FILE= HEARSAY_TIMEOUT=15s compose up --detach --scale robot=2
  eventually has_robots 2
  docker kill hearsay-redis-1
  eventually has_exited
  compose logs robot
}

robots_only() {
  compose up --detach redis
  eventually redis ping
  [ "$(redis set mine kept 2>&1)" = OK ] || fail "redis-cli does not work without a password"
  win "up of only the robots" --scale robot=5 robot
  expect_robots 5
  copy_results

  step "a minute later, Redis still has each robot's messages"
  sleep 60
  for robot in r1 r2 r3 r4 r5; do
    redis xrange "hearsay:demo:inbox:{$robot}" - + >"$log"
    [ "$(grep -ac "^has .* of 79 words" "$log")" -ge 5 ] || fail "$robot has no history"
  done
  win "second up of the robots" robot
  [ "$(redis get mine)" = kept ] || fail "the user's key is gone"

  compose down
  HEARSAY_REDIS_PASSWORD=$PASSWORD win "the robots start Redis if it is down" --scale robot=1 robot
  [[ "$(redis get 'hearsay:{demo}:winner')" == *claimant* ]] || fail "redis-cli does not log in"

  step "naming both services shows the result too"
  compose down
  compose up --scale robot=2 redis robot >"$log" 2>&1 &
  eventually grep "copy the results" "$log"
  compose stop
  wait $!
  expect_winner
}

protocol() {
  export HEARSAY_WORDS=1 HEARSAY_COPIES=1 HEARSAY_WAIT_FOR_ALL=1
  HEARSAY_PROTOCOL=flood HEARSAY_TOPOLOGY=ring win "a built-in protocol on a ring" --scale robot=4
  grep -Eq "messages +5 flood" "$log" || fail "flooding did not send 2E - n + 1 messages"

  cp test/e2e/protocols/relay.ts "$scratch/relay.ts"
  printf '0 1\n1 2\n2 3\n3 4\n' >"$scratch/edges.txt"
  chmod a+r "$scratch/relay.ts" "$scratch/edges.txt"
  export HEARSAY_PROTOCOL_FILE=$scratch/relay.ts HEARSAY_TOPOLOGY_FILE=$scratch/edges.txt
  HEARSAY_PROTOCOL=:repeats=2 win "a protocol file with a parameter, on an edge list" --scale robot=3
  expect_complete 5
  grep -Eq "messages +8 relay" "$log" || fail "the robots did not run the file"

  step "a waiting container gets a replaced protocol file after the restart that the warning asks for"
  export HEARSAY_REDIS=redis://redis:6379
  compose up --detach --scale robot=1 redis robot
  { cat "$scratch/relay.ts" && echo "// Edited."; } >"$scratch/edited.ts"
  chmod a+r "$scratch/edited.ts"
  mv "$scratch/edited.ts" "$scratch/relay.ts"
  compose run --rm -T live run --run demo --again --hosted 0 --timeout 5m >"$log" 2>&1 &
  eventually grep "docker compose restart robot" "$log"
  compose restart robot
  wait $!
  expect_winner

  compose down
  unset HEARSAY_REDIS HEARSAY_PROTOCOL_FILE
  write_protocol_directory
  HEARSAY_PROTOCOL=main.mjs win "a directory, whose protocol imports a file, JSON and flood" --scale robot=3
  grep -Eq "messages +4 renamed" "$log" || fail "the robots did not run the imports"
}

write_protocol_directory() {
  export HEARSAY_PROTOCOL_DIR=$scratch/protocol
  mkdir -p "$HEARSAY_PROTOCOL_DIR/lib"
  cp test/e2e/protocols/renamed/* "$HEARSAY_PROTOCOL_DIR/lib"
  echo 'export { default } from "./lib/main.mjs";' >"$HEARSAY_PROTOCOL_DIR/main.mjs"
  chmod -R a+rX "$HEARSAY_PROTOCOL_DIR"
}

observed() {
  expect_measured() {
    [ "$(grep -c '"ending":{"kind":"measured"' "$log")" = 1 ] || fail "not exactly one result"
    # Three robots sometimes reach the exact mean.
    grep -Eq '"values":\{"error":(0|[0-9.]+e-[0-9]+),[^}]*\},"curve":\[\{"round":0,' "$log" || fail "the mean is wrong"
  }
  has_observed() { [[ "$(redis lrange 'hearsay:{demo}:log' 0 -1)" == *"round 2:"* ]]; }
  export HEARSAY_PROTOCOL=push-sum:epsilon=1e-9 HEARSAY_JSON=1
  step "push-sum ends without a winner, and with exit code 0"
  compose up --scale robot=3 --exit-code-from robot 2>&1 | tee "$log" || fail "the exit code is not 0"
  expect_measured

  step "a restart of Redis starts a new observation"
  compose down
  HEARSAY_GOSSIP_INTERVAL=1s compose up --detach --scale robot=3
  eventually has_observed
  docker restart hearsay-redis-1
  eventually has_exited
  compose logs robot | tee "$log"
  expect_measured
  grep -q "starting attempt 2" "$log" || fail "the new attempt was not reported"
  [ "$(redis hget 'hearsay:{demo}:run' state)" = measured ] || fail "the state is not measured"
  [ "$(redis exists 'hearsay:{demo}:winner')" = 0 ] || fail "a robot has claimed the winner key"
}

stream() {
  step "a stream crosses the regions of a mounted matrix"
  export HEARSAY_PROTOCOL=flood HEARSAY_PUBLISH_EVERY=200ms HEARSAY_WORDS=5 HEARSAY_JSON=1
  export HEARSAY_LATENCY_FILE=./docs/examples/regions.csv HEARSAY_BANDWIDTH=1Mbit
  compose up --scale robot=3 --exit-code-from robot 2>&1 | tee "$log" || fail "the exit code is not 0"
  grep -q '"expected":10,"count":10,' "$log" || fail "deliveries are missing"
  grep -q 'in the first 3 of 4 regions, 1 Mbit/s' "$log" || fail "the network is wrong"

  step "an observer watches a stream of gossipsub with silent peers"
  compose down
  unset HEARSAY_PROTOCOL HEARSAY_LATENCY_FILE HEARSAY_BANDWIDTH
  export HEARSAY_PROTOCOL_FILE=./docs/examples/silent_peers.mjs
  compose up --scale robot=4 --exit-code-from robot 2>&1 | tee "$log" || fail "the exit code is not 0"
  grep -q '"values":{"honest_delivered":1},"curve"' "$log" || fail "an honest robot lacks words"
  grep -q '"expected":15,"count":15,' "$log" || fail "deliveries are missing"
}

page() {
  step "the live page is published on loopback"
  compose run --detach --service-ports --label hearsay-check=1 --name hearsay-check-page page
  win "a run for the page" --scale robot=2
  eventually sh -c 'docker logs hearsay-check-page | grep "live at"'
  [ "$(docker port hearsay-check-page 8080)" = 127.0.0.1:8080 ] || fail "the page is not on loopback"
  docker run --rm --network host --entrypoint node hearsay:0.3.0 \
    --eval 'process.exit((await fetch(process.argv[1])).ok ? 0 : 1)' \
    "$(docker logs hearsay-check-page | grep -o 'http://127[^ ]*')" || fail "the page does not load"
}

host_network() {
  step "three containers with the same host name and PID take three slots"
  compose up --detach redis
  local run=(docker run --init --network host --label hearsay-check --env HEARSAY_REDIS="redis://$(compose port redis 6379)")
  for _ in 1 2 3; do "${run[@]}" --detach hearsay:0.3.0 robot demo --wait 10m; done
  "${run[@]}" hearsay:0.3.0 run --run demo --hosted 0 --robots 3 --copies 1 --timeout 5m | tee "$log"
  expect_winner
  expect_robots 3 steady
}

scale() {
  for count in 1 4 15; do
    win "up with $count robot containers" --scale "robot=$count"
    expect_robots "$count" steady
  done
  HEARSAY_ROBOTS_PER_PROCESS=250 HEARSAY_WAIT_FOR_ALL=1 win "250 robots per container" --scale robot=2
  expect_complete 500
  HEARSAY_ROBOTS=12 HEARSAY_ROBOTS_PER_PROCESS=12 win "groups without --scale"
  [ "$(compose ps --all --quiet robot | wc -l)" = 1 ] || fail "Compose started a container per robot"
}

cluster() {
  export COMPOSE_FILE=docker-compose.yml:deploy/compose.cluster.yml HEARSAY_REDIS_PASSWORD=$PASSWORD
  win "up with the cluster override" --scale robot=3
  redis cluster info >"$log"
  grep -q cluster_size:3 "$log" || fail "the cluster does not have three primaries"
  win "second up on the same cluster" --scale robot=2
}

strict_umask() {
  step "the image builds from a clone that was made under umask 027"
  mkdir "$scratch/clone"
  git ls-files -z | tar -c --null -T - | (umask 027 && tar -x --no-same-permissions -C "$scratch/clone")
  # With their usual modes, these files let the slow npm ci come from the cache.
  chmod a+r "$scratch"/clone/package*.json
  docker build --tag hearsay-check "$scratch/clone" || fail "the image does not build"
  docker run --rm --init hearsay-check sim --robots 3 || fail "the image does not run"
  docker image rm hearsay-check
}

docker_24() {
  export DOCKER_API_VERSION=1.43 HEARSAY_ROBOTS=2
  step "the live service with the API of Docker 24"
  compose run --rm -T live 2>&1 | tee "$log"
  expect_winner
  compose down
  HEARSAY_REDIS_BIND=127.0.0.1 HEARSAY_REDIS_PASSWORD=$PASSWORD \
    COMPOSE_FILE=docker-compose.yml:deploy/compose.remote.yml win "the remote override with that API"
  compose down
  COMPOSE_FILE=docker-compose.yml:deploy/compose.cluster.yml win "the cluster override with that API"
}

two_machines() {
  step "the remote override requires a password"
  # A second project stands in for the second machine. It reaches Redis through the published port.
  HEARSAY_REDIS_BIND=$(docker network inspect bridge --format '{{(index .IPAM.Config 0).Gateway}}')
  export HEARSAY_REDIS_BIND
  local remote=(-f docker-compose.yml -f deploy/compose.remote.yml)
  if compose "${remote[@]}" config >"$log" 2>&1; then fail "Redis was published without a password"; fi
  grep -q HEARSAY_REDIS_PASSWORD "$log" || fail "the error does not name the missing variable"

  step "the second machine starts only robots"
  export HEARSAY_REDIS_PASSWORD=$PASSWORD
  HEARSAY_REDIS=redis://$HEARSAY_REDIS_BIND compose -p hearsay-second up --detach --scale robot=2 robot
  [ "$(compose -p hearsay-second ps --all --services)" = robot ] || fail "other services were started"

  step "both machines take part in a run"
  HEARSAY_ROBOTS=4 HEARSAY_COPIES=1 compose "${remote[@]}" up --scale robot=2 2>&1 | tee "$log"
  expect_winner
  grep -q "4 hosts, 1 robot each" "$log" || fail "the summary omits a host of the second machine"
  compose -p hearsay-second logs robot >"$log"
  grep -q robot-joined "$log" || fail "the second machine ran no robot"
  [ "$(compose port redis 6379)" = "$HEARSAY_REDIS_BIND:6379" ] || fail "Redis is not on the requested address"
  # This path skips the wrapper of redis-cli, which would log in.
  compose exec -T redis env PATH=/usr/local/bin:/usr/bin redis-cli ping | grep -q NOAUTH || fail "Redis accepts anonymous clients"
}

workers() {
  local options=(--protocol anti-entropy,/protocol/main.mjs --topology random-regular --robots 200 --loss 0,0.2 --seeds 250)
  experiment() { compose run --rm -T worker experiment "${options[@]}" "$@" 2>&1 | tee "$log"; }
  step "two workers give the rows of a local experiment"
  export HEARSAY_REDIS_PASSWORD=$PASSWORD
  write_protocol_directory
  HEARSAY_PROTOCOL=main.mjs compose up --detach --scale worker=2 redis worker
  experiment --out /data/local.csv
  experiment --out /data/queued.csv --queue
  [ "$(grep -c "has joined" "$log")" = 2 ] || fail "not both workers took part"
  compose cp worker:/data/. "$scratch/workers"
  cmp "$scratch"/workers/{local,queued}.csv || fail "the rows differ"
  compose --profile worker down
  [ -z "$(compose ps --all --quiet worker)" ] || fail "a worker is left"
}

simulation() {
  step "the guide's recipe runs sim.redis in a project that has installed the package"
  local guide=$PWD/docs/workbench/redis.md build run status=0
  # Prints the guide's shell block that contains $1.
  block() { awk -v text="$1" 'BEGIN { RS = "```" } sub(/^sh\n/, "") && index($0, text)' "$guide"; }
  build=$(block "docker build")
  run=$(block "docker run")
  grep -qxF "$(grep -o 'FROM .*' <<<"$build")" Dockerfile || fail "the guide has another Node image"
  npm run --silent build -- "$scratch"
  mkdir "$scratch/project"
  cd "$scratch/project"
  echo '{}' >package.json
  npm install --no-audit ../hearsay-0.3.0.tgz
  eval "$(block "npm install")"
  eval "$build"
  eval "${run/--init/--init --user $(id -u)} --no-shrink" | tee "$log" || status=$?
  [ "$status" = 1 ] && grep -q "was sent twice" "$log" || fail "the bug was not found"
  eval "${run/--init/--init --network none --env FIXED=1}" || fail "the fix does not pass offline"
}

[ $# -gt 0 ] || set -- "${SECTIONS[@]}"
for section in "$@"; do
  [[ " ${SECTIONS[*]} " == *" $section "* ]] || {
    echo "unknown section $section; choose from: ${SECTIONS[*]}" >&2
    exit 2
  }
done
scratch=$(mktemp -d)
log=$scratch/log
trap 'clean_up; rm -r "$scratch"' EXIT
trap 'exit 130' INT
[ "$1" = basics ] || [ "$*" = simulation ] || compose build
for section in "$@"; do
  clean_up
  # A subshell keeps the section's variables from affecting the next one.
  ("$section")
done
step "all checks passed"
