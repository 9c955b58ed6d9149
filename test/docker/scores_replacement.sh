#!/usr/bin/env bash
# Tests the Compose recipe of docs/mesh/deployment.md on a real engine. Five replicas find each other
# through one service name, each is replaced twice during continuous writes, and every final replica
# must have every acknowledged score. Replicas have no disk, so scores survive only by replication.
set -euo pipefail
cd "$(dirname "$0")/../.."

image=hearsay:0.2.0
project=hearsay-replacement-test
client=$project-client
directory=$(mktemp -d)

# The timeout only guards against hangs.
compose() {
  timeout 300 docker compose --progress quiet --project-name $project \
    --project-directory "$directory" --file docs/examples/deployment/compose.yml "$@"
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
scale() { compose up --wait --no-recreate --scale "scores=$1" || fail "a replica is unhealthy"; }
remove() {
  docker stop "$1" >/dev/null
  docker logs "$1"
  [ "$(docker wait "$1")" = 0 ] || fail "a replica did not shut down cleanly"
  docker rm --volumes "$1" >/dev/null
}
trap clean_up EXIT

docker build --quiet --tag $image .
mkdir "$directory/secrets"
for secret in key token; do docker run --rm $image mesh keygen >"$directory/secrets/$secret"; done
chmod 644 "$directory"/secrets/*

echo "== start five replicas and a client"
scale 5
docker run --detach --init --name $client --network ${project}_default --entrypoint node \
  --env "TOKEN=$(cat "$directory/secrets/token")" \
  --volume "$PWD/test/docker/scores_client.ts:/client.mts:ro" $image /client.mts >/dev/null
until docker logs $client | grep "^writing"; do
  [ "$(docker inspect --format '{{.State.Running}}' $client)" = true ] || fail "no cluster formed"
  sleep 1
done

echo "== replace each replica, starting its successor first"
for replica in $(compose ps --quiet); do
  scale 6
  remove "$replica"
done

echo "== replace each replica, stopping it first, so that its address can be reused at once"
for replica in $(compose ps --quiet); do
  remove "$replica"
  scale 5
done

echo "== compare every replica with the acknowledged writes"
docker kill --signal TERM $client >/dev/null
[ "$(timeout 300 docker wait $client)" = 0 ] || fail "the client's checks failed"
docker logs --tail 1 $client
echo "== all checks passed"
