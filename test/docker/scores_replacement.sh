#!/usr/bin/env bash
# Tests the Compose recipe of docs/mesh/deployment.md on a real engine. During continuous writes, the
# nodes are replaced in every way that Compose offers. In the end, every node must have every
# acknowledged score.
set -euo pipefail
cd "$(dirname "$0")/../.."

image=hearsay:0.3.0
project=hearsay-replacement-test
client=$project-client
network=${project}_default
directory=$(mktemp -d)

# The timeout only guards against hangs.
compose() {
  timeout 300 docker compose --progress quiet --project-name $project \
    --project-directory "$directory" "$@"
}
fail() {
  echo "FAILED: $*" >&2
  docker logs $client >&2 || true
  compose logs --tail 20 >&2
  exit 1
}
clean_up() {
  docker rm --force --volumes $client >/dev/null 2>&1 || true
  compose down --volumes --timeout 0
  rm -r "$directory"
}
up() { compose up --wait "$@" || fail "a node is unhealthy"; }
# Adds a variable to the environment of every node.
change() { sed -i "/^x-environment:/a\\  $1: changed" "$directory/compose.yml"; }
# Waits for new acknowledged writes, so that the next step has some to lose.
await_writes() {
  local before
  before=$(docker logs --tail 1 $client)
  for _ in {1..120}; do
    sleep 1
    [ "$(docker logs --tail 1 $client)" = "$before" ] || return 0
  done
  fail "no write was acknowledged"
}
# Runs a command that must replace the container of every node.
replace_all() {
  local old
  await_writes
  old=$(compose ps --quiet)
  "$@"
  if compose ps --quiet | grep -F "$old"; then fail "a node was not replaced"; fi
}
one_at_a_time() {
  for node in $(compose config --services); do up "$node"; done
}
down_and_up() {
  # Compose cannot remove a network that another container uses.
  docker network disconnect $network $client
  compose down
  up
  docker network connect $network $client
}
trap clean_up EXIT

cp docs/examples/deployment/compose.yml "$directory"
docker build --quiet --tag $image .
mkdir "$directory/secrets"
for secret in key token; do docker run --rm $image mesh keygen >"$directory/secrets/$secret"; done
chmod 644 "$directory"/secrets/*

echo "== start the nodes and a client"
up
# While no node runs, Docker would otherwise ask the host's DNS server for their name.
docker run --detach --init --name $client --network $network --dns 127.0.0.1 --entrypoint node \
  --env "TOKEN=$(cat "$directory/secrets/token")" \
  --volume "$PWD/test/docker/scores_client.ts:/client.mts:ro" $image /client.mts >/dev/null

echo "== apply a change to one node at a time"
change FIRST
replace_all one_at_a_time

echo "== apply a change to all nodes at once"
change SECOND
replace_all up

echo "== recreate all nodes"
replace_all up --force-recreate

echo "== take all nodes down and up"
replace_all down_and_up

echo "== kill all nodes"
await_writes
compose kill
up

echo "== replace a node and its volume"
await_writes
compose stop scores1
[ "$(docker wait "$(compose ps --all --quiet scores1)")" = 0 ] || fail "a node did not shut down cleanly"
compose rm --force scores1
docker volume rm ${project}_scores1 >/dev/null
up

echo "== compare every node with the acknowledged writes"
await_writes
docker kill --signal TERM $client >/dev/null
[ "$(timeout 300 docker wait $client)" = 0 ] || fail "the client's checks failed"
docker logs --tail 1 $client
echo "== all checks passed"
