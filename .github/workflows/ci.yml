name: ci

on:
  push:
  pull_request:
  workflow_dispatch:

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

permissions:
  contents: read

jobs:
  gate:
    name: ${{ matrix.os }}, Node ${{ matrix.node }}${{ matrix.redis == 'none' && ', no Redis' || '' }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
        node: ["26"]
        redis: [package]
        include:
          # Fresh machines: setup must provide Redis, and on Node 20 a newer Node.
          - os: ubuntu-latest
            node: "20"
            redis: none
          - os: ubuntu-latest
            node: "26"
            redis: none
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
          check-latest: true
          cache: npm
      - name: Install Redis (Linux)
        if: runner.os == 'Linux' && matrix.redis == 'package'
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends redis-server
          sudo systemctl stop redis-server || true
      - name: Install Redis (macOS)
        if: runner.os == 'macOS'
        run: brew install redis
      - name: Gate
        run: .ci/run

  windows:
    name: Windows
    runs-on: windows-latest
    timeout-minutes: 20
    defaults:
      run:
        shell: cmd
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          check-latest: true
          cache: npm
      - name: Run the mesh, lab, workbench and apps
        run: npm test -- test/smoke/systems_test.ts
      - name: Test paths, processes, the journal and refusals
        run: npm run test:e2e -- test/e2e/windows_test.ts
      - name: Run a Gossip Glomers challenge
        run: npm run glomers -- --only 1
      # Redis has no Windows build, and the runner has no Linux containers. Memurai is a port of
      # Redis whose installer starts it on port 6379.
      - name: Install Redis
        run: choco install memurai-developer --yes --no-progress
      - name: Run the robots
        run: npm start -- --redis redis://127.0.0.1:6379 --robots 5 --loss 0.3 --secret-file LICENSE --out secret.txt
      - name: Compare the secret
        run: git diff --no-index --exit-code LICENSE secret.txt

  compose:
    name: docker compose up
    runs-on: ubuntu-latest
    timeout-minutes: 25
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Test the Compose setup
        run: test/docker/check.sh
      - name: Replace scores replicas during writes
        run: test/docker/scores_replacement.sh
      - name: Follow the three-server tutorial
        run: test/docker/three_servers.sh
