#!/usr/bin/env bash
# Follows docs/mesh/three_servers.md on a real engine, in a temporary directory. Runs the commands
# of the tutorial, and compares the output of curl with what the tutorial shows.
set -euo pipefail
cd "$(dirname "$0")/../.."

page=$PWD/docs/mesh/three_servers.md
directory=$(mktemp -d)
export COMPOSE_PROJECT_NAME=hearsay-three-servers-test
trap 'docker compose down --timeout 0 || true; rm -r "$directory"' EXIT

# Prints the code blocks of one language, up to the section on PM2, which has a test of its own.
blocks() { sed -n "/^## .*PM2/q; /^\`\`\`$1\$/,/^\`\`\`\$/p" "$page" | grep -v '^```'; }

blocks js >"$directory/server.mjs"
curl() { command curl --max-time 30 "$@" | tee -a "$directory/output"; }
commands=$(blocks sh | sed "s|\.\./three-servers|$directory/app|g; s|^npm init.*|&; cp ../server.mjs .|")
eval "$commands"
diff <(blocks text | grep -v import) "$directory/output"
echo "== all checks passed"
