#!/usr/bin/env bash
# Tests the manifests on the cluster of the current kubectl context, in a new namespace that it
# deletes afterward. Runs the sections named as arguments, by default all:
#
#   IMAGE=registry.example.com/hearsay:0.3.0 test/kubernetes/check.sh disruptions scores
#
# The cluster must be able to run IMAGE, by default the one in deploy/kubernetes/kustomization.yml.
# `disruptions` briefly cordons two nodes, one at a time, and evicts only its own pods.
# It requests 7 GiB of memory. `scores` needs a default storage class.
# `udp` runs an init container with NET_ADMIN from FIREWALL_IMAGE, which must contain iptables.
set -euo pipefail
cd "$(dirname "$0")/../.."

SECTIONS=(basics own_secret disruptions groups protocol experiment workers own_redis scores udp)
IMAGE=${IMAGE:-$(sed -n 's/.*newName: \(.*\), newTag: \(.*\) }/\1:\2/p' deploy/kubernetes/kustomization.yml)}
FIREWALL_IMAGE=${FIREWALL_IMAGE:-registry.k8s.io/kube-proxy:v1.34.3}
# Guards against hangs only. Pulling an image can take minutes.
TIMEOUT_SECONDS=600
# Contains every character that is special in a URL, a shell or redis.conf.
PASSWORD=$'Zx9%41k @:/#?"\'$HOME\\'
# Makes every claim of the winner key fail, so that a run lasts until its faults are cleared.
HOLD='HEARSAY_FAULTS={"rules":[{"kind":"store-outage","everyMs":100,"forMs":100}]}'
JOB=job/hearsay-coordinator
HOSTS=deployment/hearsay-host
WORKERS=deployment/hearsay-worker
# How long a rollout must stay stalled: six times the default seed timeout.
STALL_SECONDS=30

# The context is fixed, in case the user switches it in another terminal.
kubectl() { command kubectl --context "$context" --namespace "$namespace" "$@"; }
hearsay() { kubectl exec $HOSTS -- hearsay "$@"; }
redis() { kubectl exec deployment/hearsay-redis -c redis -- redis-cli "$@"; }
step() { echo "== [$SECONDS s] $*"; }
fail() {
  echo "FAILED: $*" >&2
  exit 1
}
eventually() { # Retries a command until it succeeds.
  local end=$((SECONDS + TIMEOUT_SECONDS))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || fail "timed out: $*"
    sleep 2
  done
}
expect() { [ "$2" = "$3" ] || fail "$1: expected $3, got $2"; }
prints() { [[ $("${@:2}" 2>&1) =~ $1 ]]; } # Matches a command's output with a regular expression.
count() { awk 'NF { n++ } END { print n + 0 }'; }
pods() { kubectl get pods -l "app=$1" -o "jsonpath={range .items[*]}{$2}{'\n'}{end}" "${@:3}"; }
coordinator() { pods hearsay-coordinator "$1" --field-selector status.phase=Running; }
roll_out() { kubectl rollout status "$1" --timeout ${TIMEOUT_SECONDS}s >/dev/null; }
edit() { sed "${@:2}" "$1" >"$1.new" && mv "$1.new" "$1"; } # `sed -i` is not portable.

configure() { # Copies the manifests. The arguments replace or add settings.
  local setting
  rm -rf "$manifests"
  cp -R deploy/kubernetes "$manifests"
  edit "$manifests/kustomization.yml" "s|newName: .* }|newName: \"${IMAGE%:*}\", newTag: \"${IMAGE##*:}\" }|"
  for setting in "$@"; do
    edit "$manifests/settings.env" "/^${setting%%=*}=/d"
    echo "$setting" >>"$manifests/settings.env"
  done
}
# Pod Security only warns about a workload, and rejects its pods later.
apply() { kubectl apply -k "$manifests" --warnings-as-errors >/dev/null; }
run_again() {
  kubectl delete $JOB --cascade=foreground
  configure "$@"
  apply
}
remove() {
  kubectl delete -k "$manifests" --cascade=foreground >/dev/null
  kubectl delete secret hearsay-input --ignore-not-found
  kubectl delete configmap,secret -l app=hearsay >/dev/null
}
job_conditions() { kubectl get $JOB -o 'jsonpath={.status.conditions[*].type}'; }
await_job() { # Expects the Job to end as Complete or as Failed.
  kubectl wait $JOB --for 'jsonpath={.status.conditions[0].status}=True' --timeout ${TIMEOUT_SECONDS}s
  eventually prints 'Complete|Failed' job_conditions
  prints "$1" job_conditions || fail "the Job is not $1"
}
fetch() {
  rm -rf "$scratch"/demo-*
  hearsay export demo | tar -xvf - -C "$scratch"
  results=$(echo "$scratch"/demo-*)
  grep -q '</html>' "$results/report.html" || fail "the report is incomplete"
}
expect_default_secret() {
  await_job Complete
  fetch
  grep -q "gossip is enough to reconstruct" "$results/secret.txt" || fail "wrong secret"
}
identity() { echo "$(redis hget 'hearsay:{demo}:run' id) $(redis hget 'hearsay:{demo}:run' config | sed 's/.*"seed":"\([^"]*\)".*/\1/')"; }
count_starts() { redis hvals 'hearsay:{demo}:generations' | awk '{ n += $1 } END { print n }'; }
is_balanced() { # Checks that all robot processes run, spread evenly over exactly $1 host pods.
  local roster loads
  roster=$(redis hvals 'hearsay:{demo}:roster')
  loads=$(sed 's/.*"host":"\([^"]*\)".*/\1/' <<<"$roster" | sort | uniq -c)
  ! grep -qv '"state":"running"' <<<"$roster" &&
    [ "$(count <<<"$loads")" = "$1" ] &&
    [ "$(awk '{ print $2 }' <<<"$loads")" = "$(pods hearsay-host .metadata.name | sort)" ] &&
    sort -n <<<"$loads" | awk 'NR == 1 { least = $1 } $1 > least + 1 { exit 1 }'
}
scale() {
  step "scale to $1 hosts"
  kubectl scale $HOSTS --replicas "$1"
  eventually is_balanced "$1"
}
is_replaced() { # Checks that a coordinator other than pod $1 holds the run and is ready.
  local pod
  pod=$(coordinator .metadata.name)
  [ "$pod" != "$1" ] && prints "^$pod/" redis get 'hearsay:demo:lease:{coordinator}' &&
    prints true coordinator '.status.containerStatuses[0].ready'
}
cordon() {
  expect "$1 is already cordoned" "$(kubectl get node "$1" -o 'jsonpath={.spec.unschedulable}')" ""
  cordoned=$1
  kubectl cordon "$1"
}
uncordon() {
  [ -z "$cordoned" ] || kubectl uncordon "$cordoned"
  cordoned=
}
request() { # Prints the response of pod $1 to method $2 on port and path $3.
  kubectl exec "$1" -c "${1%%-*}" -- node --eval \
    "fetch('http://127.0.0.1:$3', { method: '$2' }).then((r) => r.text()).then(console.log)"
}
mesh_pods() { pods "mesh,release=$1" "${2:-.metadata.name}"; }
pod_security() { kubectl label namespace "$namespace" --overwrite pod-security.kubernetes.io/{enforce,warn}="$1"; }

section_basics() {
  local password run
  step "one apply runs the job"
  configure
  apply
  expect_default_secret
  grep -q '"robotsAbsentAtStart": 0' "$results/run.json" || fail "the robots did not start together"
  kubectl logs $JOB --tail 30

  step "Redis requires a password that no log or command line shows"
  password=$(kubectl exec $HOSTS -- printenv HEARSAY_REDIS_PASSWORD)
  prints NOAUTH kubectl exec deployment/hearsay-redis -c redis -- env -u REDISCLI_AUTH redis-cli ping ||
    fail "Redis has no password"
  kubectl logs -l app --all-containers --tail=-1 >"$scratch/visible"
  kubectl get pods -o yaml >>"$scratch/visible"
  if grep -rqF "$password" "$scratch/visible" "$results"; then fail "the password is visible"; fi

  step "a second apply changes nothing"
  run=$(identity)
  kubectl scale $HOSTS --replicas 2
  apply
  expect replicas "$(kubectl get $HOSTS -o 'jsonpath={.spec.replicas}')" 2
  expect "run ID and seed" "$(identity)" "$run"

  step "an invalid setting is not retried"
  run_again HEARSAY_LOSS=2
  await_job Failed
  expect "exit codes" "$(pods hearsay-coordinator '..state.terminated.exitCode')" 2

  step "a failed run is not retried, and has a report"
  run_again HEARSAY_LOSS=1 HEARSAY_TIMEOUT=5s
  await_job Failed
  expect "exit codes" "$(pods hearsay-coordinator '..state.terminated.exitCode')" 1
  fetch
  [ ! -e "$results/secret.txt" ] || fail "the secret of the earlier run was exported"

  step "without Redis, hosts are not ready but stay alive, and a new attempt follows"
  head -c 300000 /dev/urandom >"$scratch/input"
  kubectl create secret generic hearsay-input --from-file "secret=$scratch/input"
  run_again "$HOLD" HEARSAY_SECRET_FILE=/input/secret
  eventually prints running redis hget 'hearsay:{demo}:run' state
  eventually is_balanced 2
  run=$(identity)
  kubectl scale deployment/hearsay-redis --replicas 0
  kubectl wait pods -l app=hearsay-host --for condition=Ready=false --timeout ${TIMEOUT_SECONDS}s
  kubectl scale deployment/hearsay-redis --replicas 1
  roll_out $HOSTS
  eventually prints running redis hget 'hearsay:{demo}:run' state
  expect seed "$(identity | cut -d ' ' -f 2)" "${run#* }"
  hearsay faults demo clear
  await_job Complete
  kubectl logs $JOB --tail 30
  fetch
  cmp "$scratch/input" "$results/secret.txt"
  grep -q '"attempts": 2' "$results/run.json" || fail "the result does not report two attempts"
  expect "host restarts" "$(pods hearsay-host ..restartCount | sort -u)" 0
  remove
}

section_own_secret() {
  local secret="door code 4711" digest
  digest=$(printf %s "$secret" | openssl dgst -sha256 -r | cut -c 1-12)
  step "after the export, neither a hidden secret nor its digest is anywhere but in secret.txt"
  kubectl create secret generic hearsay-input --from-literal "secret=$secret"
  configure HEARSAY_SECRET_FILE=/input/secret HEARSAY_LOG_LEVEL=debug
  apply
  await_job Complete
  fetch
  expect secret "$(cat "$results/secret.txt")" "$secret"
  redis config set rdbcompression no
  {
    kubectl logs $JOB
    kubectl logs $HOSTS
    hearsay status demo --json
    redis eval "local all = {}
      for i, key in ipairs(redis.call('KEYS', '*')) do all[i] = redis.call('DUMP', key) end
      return all" 0
  } >"$results/everything"
  grep -q '</html>' "$results/everything" || fail "the search misses the kept files"
  ! grep -rE "$digest|door" --exclude secret.txt "$results" || fail "the secret has leaked"
  fetch
  [ ! -e "$results/secret.txt" ] || fail "the second export has the secret"
  remove
}

section_disruptions() {
  local run pod redis_node other_nodes starts
  step "start a run with a binary secret"
  head -c 300000 /dev/urandom >"$scratch/input"
  kubectl create secret generic hearsay-input --from-file "secret=$scratch/input"
  configure "$HOLD" HEARSAY_SECRET_FILE=/input/secret
  apply
  scale 3
  run=$(identity)
  scale 6
  redis_node=$(pods hearsay-redis .spec.nodeName)
  other_nodes=$(pods hearsay-host .spec.nodeName | grep -vxF "$redis_node" || true)
  scale 2

  step "delete the coordinator's pod"
  # Keep the replacement away from Redis, so that the drain evicts it too.
  [ -z "$other_nodes" ] || cordon "$redis_node"
  pod=$(coordinator .metadata.name)
  kubectl delete pod "$pod"
  eventually is_replaced "$pod"
  uncordon
  expect "run ID and seed" "$(identity)" "$run"

  if [ -n "$other_nodes" ]; then
    step "drain the coordinator's node"
    pod=$(coordinator .metadata.name)
    cordon "$(coordinator .spec.nodeName)"
    # A drain covers all namespaces, so select the pods by a label that no others have.
    kubectl label pods --all "check=$namespace" >/dev/null
    kubectl drain "$cordoned" --pod-selector "check=$namespace" --delete-emptydir-data --timeout ${TIMEOUT_SECONDS}s
    eventually is_replaced "$pod"
    eventually is_balanced 2
    uncordon
  else
    skipped=", except for the drain, which needs a second node"
  fi

  step "restart all hosts"
  starts=$(count_starts)
  kubectl rollout restart $HOSTS
  roll_out $HOSTS
  eventually is_balanced 2
  starts=$(($(count_starts) - starts))
  echo "10 robots moved $starts times"
  [ $starts -lt 20 ] || fail "every robot moved twice"

  step "let a robot win"
  hearsay faults demo clear
  await_job Complete
  kubectl logs $JOB --tail 30
  fetch
  cmp "$scratch/input" "$results/secret.txt"
  expect "run ID and seed" "$(sed -En 's/^  "(id|seed)": "(.*)",/\2/p' "$results/run.json" | xargs)" "$run"
  expect "failures that count toward backoffLimit" "$(kubectl get $JOB -o 'jsonpath={.status.failed}')" ""
  echo "the file is identical, and the run kept its ID and seed: $run"
  remove
}

section_groups() {
  step "new hosts take over groups of 100,000 robots"
  configure "$HOLD" HEARSAY_ROBOTS=100000 HEARSAY_WAIT_FOR_ALL=1
  apply
  scale 1
  scale 3
  # If the run converged before the groups moved, --wait-for-all does not wait for them again.
  eventually prints '^100000$' redis hget 'hearsay:{demo}:complete' '*'
  hearsay faults demo clear
  expect_default_secret
  kubectl logs $JOB --tail 30
  grep -q '"robotsComplete": 100000' "$results/run.json" || fail "not all robots are complete"
  expect "host restarts" "$(pods hearsay-host ..restartCount | sort -u)" 0
  remove
}

section_protocol() {
  step "a protocol that imports a file, JSON and flood, on a ring"
  configure HEARSAY_ROBOTS=4 HEARSAY_LOSS=0 HEARSAY_TOPOLOGY=ring HEARSAY_PROTOCOL=/protocol/main.mjs
  kubectl create configmap hearsay-protocol --from-file test/e2e/protocols/renamed
  apply
  kubectl set env $HOSTS HEARSAY_PROTOCOL=/protocol/main.mjs
  roll_out $HOSTS
  expect_default_secret
  grep -q '"renamed"' "$results/run.json" || fail "the robots did not run the imports"
  remove
  kubectl delete configmap hearsay-protocol
}

section_experiment() {
  local pod
  step "two hosts carry the real runs of an experiment"
  configure
  apply
  await_job Complete
  kubectl scale $HOSTS --replicas 2
  roll_out $HOSTS
  pod=$(kubectl get pods -l app=hearsay-host -o name | sed -n 1p)
  kubectl exec "$pod" -- hearsay experiment --robots 200,1000 --robots-per-process 100 --gossip-interval 500ms \
    --real --real-seeds 2 --run demo --hosted 0 --jobs 1 --out /data/size.csv
  kubectl exec "$pod" -- tar -cf - -C /data size.csv size.html | tar -xvf - -C "$scratch"
  expect "real runs that converged" "$(grep -c ',real,[0-9]*,converged,' "$scratch/size.csv")" 4
  remove
}

section_workers() {
  local pod experiment
  local options=(--protocol anti-entropy,/protocol/forward.mjs --robots 500 --loss 0,0.2 --seeds 250)
  step "workers give the rows of a local experiment, although they and Redis are replaced"
  configure
  edit "$manifests/kustomization.yml" 's/# - workers.yml/- workers.yml/'
  kubectl create configmap hearsay-protocol --from-file docs/examples/forward.mjs
  apply
  await_job Complete
  kubectl set env $WORKERS HEARSAY_PROTOCOL=/protocol/forward.mjs
  kubectl scale $WORKERS --replicas 2
  roll_out $WORKERS
  pod=$(kubectl get pods -l app=hearsay-host -o name | sed -n 1p)
  kubectl exec "$pod" -- timeout $TIMEOUT_SECONDS hearsay experiment "${options[@]}" --queue --out /data/queued.csv &
  experiment=$!
  eventually kubectl exec "$pod" -- grep -q converged /data/queued.jsonl
  kubectl rollout restart $WORKERS deployment/hearsay-redis
  wait $experiment || fail "the queued experiment failed"
  kubectl exec "$pod" -- hearsay experiment "${options[@]}" --out /data/local.csv
  kubectl exec "$pod" -- cmp /data/local.csv /data/queued.csv || fail "the rows differ"
  kubectl delete configmap hearsay-protocol
  remove
}

section_own_redis() {
  local nodes
  step "start a Redis Cluster of three shards"
  configure
  printf 'HEARSAY_REDIS=redis://own-redis?cluster\nHEARSAY_REDIS_PASSWORD=%s\n' "$PASSWORD" >"$manifests/redis.env"
  kubectl create secret generic own-redis --from-env-file "$manifests/redis.env"
  sed -e 's/hearsay-redis/own-redis/g' -e "s|image: hearsay|image: $IMAGE|" \
    -e 's/save ""/cluster-enabled yes/' deploy/kubernetes/redis.yml >"$scratch/cluster.yml"
  kubectl apply --server-side -f "$scratch/cluster.yml" >/dev/null
  kubectl scale deployment/own-redis --replicas 3
  roll_out deployment/own-redis
  expect password "$(kubectl exec deployment/own-redis -c redis -- printenv REDISCLI_AUTH)" "$PASSWORD"
  nodes=$(pods own-redis .status.podIP | sed 's/$/:6379/')
  kubectl exec deployment/own-redis -c redis -- redis-cli --cluster create $nodes --cluster-yes >/dev/null

  step "run the job on it"
  edit "$manifests/kustomization.yml" -e '/- redis.yml/d' -e 's/^# secretGenerator/secretGenerator/'
  apply
  expect_default_secret
  kubectl logs $JOB --tail 30
  remove
  kubectl delete -f "$scratch/cluster.yml" >/dev/null
}

section_scores() {
  local pod players
  step "start three scores replicas and a client"
  mkdir -p "$scratch/secrets"
  head -c 32 /dev/urandom | base64 >"$scratch/secrets/key"
  head -c 32 /dev/urandom | base64 >"$scratch/secrets/token"
  kubectl create secret generic scores --from-file "$scratch/secrets"
  sed "s|image: .*|image: $IMAGE|" docs/examples/deployment/kubernetes.yml >"$scratch/scores.yml"
  kubectl apply -f "$scratch/scores.yml" --warnings-as-errors >/dev/null
  roll_out statefulset/scores
  kubectl logs -l app=scores --prefix
  kubectl create configmap scores-client --from-file test/kubernetes/scores_client.ts
  kubectl create -f - <<END
apiVersion: v1
kind: Pod
metadata: { name: client, labels: { app: client } }
spec:
  restartPolicy: Never
  securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: client
      image: $IMAGE
      command: [node, /client/scores_client.ts, $namespace]
      env: [{ name: TOKEN, valueFrom: { secretKeyRef: { name: scores, key: token } } }]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      volumeMounts: [{ name: client, mountPath: /client }]
  volumes: [{ name: client, configMap: { name: scores-client } }]
END
  eventually prints writing kubectl logs client

  step "restart all replicas under keep-alive traffic"
  kubectl rollout restart statefulset/scores
  roll_out statefulset/scores
  kubectl exec client -- sh -c 'kill 1'
  eventually prints 'Succeeded|Failed' pods client .status.phase
  kubectl logs -l app=scores --prefix
  kubectl logs client
  expect client "$(pods client .status.phase)" Succeeded

  step "stop all replicas, and start them again from their volumes"
  players=$(request scores-0 GET 8081/health | grep -o '"players":[0-9]*')
  kubectl scale statefulset/scores --replicas 0
  eventually prints '^$' pods scores .metadata.name
  kubectl scale statefulset/scores --replicas 3
  roll_out statefulset/scores
  kubectl logs -l app=scores --prefix
  for pod in scores-{0,1,2}; do
    prints "\"status\":\"ok\".*$players," request $pod GET 8081/health || fail "$pod does not have $players"
  done
  echo "every replica has $players"
  kubectl delete -f "$scratch/scores.yml" >/dev/null
}

section_udp() {
  local old new pod
  step "start three in-memory UDP nodes, and write 100 keys"
  pod_security privileged
  kubectl create configmap mesh-server --from-file test/kubernetes/mesh_server.ts
  sed "s|image: .*|image: $IMAGE|" test/kubernetes/mesh.yml >"$scratch/mesh.yml"
  kubectl apply -f "$scratch/mesh.yml" >/dev/null
  roll_out deployment/mesh
  old=$(mesh_pods first)
  request "$(head -n 1 <<<"$old")" POST 8080/keys
  for pod in $old; do eventually prints '^100$' request "$pod" GET 8080/keys; done

  step "a rollout stalls if a firewall drops the new pods' UDP traffic"
  kubectl patch deployment/mesh --patch "
spec:
  template:
    metadata: { labels: { release: blocked } }
    spec:
      initContainers:
        - name: firewall
          image: $FIREWALL_IMAGE
          command: [iptables, -A, INPUT, -p, udp, --dport, '5001', -j, DROP]
          securityContext: { runAsUser: 0, capabilities: { add: [NET_ADMIN] } }"
  eventually prints Running mesh_pods blocked .status.phase
  new=$(mesh_pods blocked | head -n 1)
  eventually prints '"state"' request "$new" GET 8080/ready
  sleep $STALL_SECONDS
  kubectl get pods -l app=mesh -L release
  expect "readiness of the new pods" "$(mesh_pods blocked '.status.containerStatuses[0].ready')" false
  expect "old pods" "$(mesh_pods first)" "$old"
  expect "readiness of the old pods" "$(mesh_pods first '.status.containerStatuses[0].ready' | xargs)" "true true true"
  for pod in $old; do expect "keys of $pod" "$(request "$pod" GET 8080/keys)" 100; done
  kubectl logs "$new" -c mesh
  prints '"reason":"seed-silent"' request "$new" GET 8080/ready || fail "the status does not say why the pod waits"
  prints bootstrapExpect kubectl logs "$new" -c mesh || fail "the log does not say why the pod waits"

  step "the rollout completes without the firewall"
  kubectl patch deployment/mesh --patch '
spec:
  template:
    metadata: { labels: { release: fixed } }
    spec: { initContainers: null }'
  roll_out deployment/mesh
  eventually prints '^$' pods 'mesh,release!=fixed' .metadata.name
  kubectl logs -l app=mesh --prefix
  expect "new pods" "$(mesh_pods fixed | count)" 3
  for pod in $(mesh_pods fixed); do expect "keys of $pod" "$(request "$pod" GET 8080/keys)" 100; done
  kubectl delete -f "$scratch/mesh.yml" --cascade=foreground >/dev/null
  pod_security restricted
}

clean_up() {
  local code=$?
  set +e
  # A second Ctrl-C or a closed pipe must not leave a node cordoned.
  trap '' INT TERM HUP PIPE
  uncordon
  if [ $code != 0 ] && [ $code -lt 128 ]; then
    kubectl get pods -o wide
    kubectl get events --field-selector type=Warning | tail -n 20
    kubectl logs -l app --all-containers --prefix --tail 20 --ignore-errors
  fi >&2
  rm -rf "$scratch"
  command kubectl --context "$context" delete namespace "$namespace" --timeout 2m
}

[ $# -gt 0 ] || set -- "${SECTIONS[@]}"
for section in "$@"; do
  if ! declare -F "section_$section" >/dev/null; then
    echo "unknown section $section; choose from: ${SECTIONS[*]}" >&2
    exit 2
  fi
done
if [[ ${IMAGE##*/} != *:* ]]; then
  echo "IMAGE must have a tag, got $IMAGE" >&2
  exit 2
fi

context=$(command kubectl config current-context)
namespace=hearsay-check-$$-$RANDOM
# A kubectl from a snap or in a container cannot read the system's temporary directory.
scratch=.cache/$namespace
manifests=$scratch/kubernetes
cordoned=
skipped=
step "testing $IMAGE in context $context"
kubectl create namespace "$namespace"
trap clean_up EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
mkdir -p "$scratch"
pod_security restricted
for section in "$@"; do "section_$section"; done
step "passed: $*$skipped"
