name: glomers

on:
  schedule:
    - cron: "47 3 * * *"
  workflow_dispatch:

concurrency:
  group: glomers-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

permissions:
  contents: read

jobs:
  workbench:
    name: ${{ matrix.row }} on the workbench
    runs-on: ubuntu-latest
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        row:
          - "1"
          - "2"
          - "3a"
          - "3b"
          - "3c"
          - "3d"
          - "3e"
          - "4"
          - "4-crdt"
          - "5a"
          - "5b"
          - "5c"
          - "5c-all"
          - "5-raft"
          - "6a"
          - "6b"
          - "6b-total"
          - "6c"
          - "g-set"
          - "pn-counter"
          - "lin-kv"
          - "txn-list-append"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          cache: npm
      - name: Real time, official settings
        run: npm run glomers -- --only "${{ matrix.row }}"
      - name: Twenty seeds in virtual time
        run: npm run glomers -- --only "${{ matrix.row }}" --virtual --seeds 20
      - name: Twenty seeds with extra faults
        run: npm run glomers -- --only "${{ matrix.row }}" --virtual --seeds 20 --nemesis partition,one-way,kill,pause --loss 0.1 --duplicate 0.1
      - name: Upload results on failure
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: workbench-${{ matrix.row }}
          path: store

  maelstrom:
    name: ${{ matrix.row }} under Maelstrom
    runs-on: ubuntu-latest
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        row:
          - "1"
          - "2"
          - "3a"
          - "3b"
          - "3c"
          - "3d"
          - "3e"
          - "4"
          - "4-crdt"
          - "5a"
          - "5b"
          - "5c"
          - "5c-all"
          - "5-raft"
          - "6a"
          - "6b"
          - "6b-total"
          - "6c"
          - "g-set"
          - "pn-counter"
          - "lin-kv"
          - "txn-list-append"
    env:
      MAELSTROM_URL: https://github.com/jepsen-io/maelstrom/releases/download/v0.2.4/maelstrom.tar.bz2
      MAELSTROM_SHA256: 301ec71d6b12af0d765edb413f5cf5aa1046b5609bd4e31376a0b549548e5799
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          cache: npm
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "21"
      - name: Install hearsay and Maelstrom's plotting tools
        run: |
          node bin/setup.mjs --omit=dev
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends gnuplot-nox graphviz
      - name: Unpack Maelstrom
        run: |
          curl --fail --silent --show-error --location --retry 3 --output maelstrom.tar.bz2 "$MAELSTROM_URL"
          echo "$MAELSTROM_SHA256  maelstrom.tar.bz2" | sha256sum --check
          tar -xjf maelstrom.tar.bz2
      - name: Run the row under Maelstrom
        run: |
          command=$(node bin/hearsay.mjs glomers --only "${{ matrix.row }}" --print-maelstrom)
          echo "$command"
          $command
      - name: Upload results on failure
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: maelstrom-${{ matrix.row }}
          path: store
