name: long

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: All tests with full seed ranges, shard ${{ matrix.shard }}
    runs-on: ubuntu-latest
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # The upgrade tests run earlier commits.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          cache: npm
      - name: Test
        run: npm run test:long -- --shard ${{ matrix.shard }}/${{ strategy.job-total }}

  simulate:
    name: Simulate ${{ matrix.system }} on new seeds
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        system: [secret, mesh, scores, chat]
        include:
          - system: scores
            file: test/apps/scores/simulation/cluster.ts
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          cache: npm
      - name: Install
        run: npm ci
      - name: Simulate for 30 minutes
        env:
          TARGET: ${{ matrix.file || format('--system {0} --swarm', matrix.system) }}
        # The first seed grows faster with the date than any run can use seeds, so none is repeated.
        run: |
          first=$(($(date +%s) * 1000000))
          node bin/hearsay.mjs sim $TARGET --seeds "$first..$((first + 999999999))" --duration 30m
      - name: Upload the replay file
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: replay-${{ matrix.system }}
          path: runs/sim-*.json
      - name: Explain how to replay the failure
        if: failure()
        env:
          SYSTEM: ${{ matrix.system }}
        run: |
          echo "git checkout $GITHUB_SHA"
          echo "gh run download $GITHUB_RUN_ID --name replay-$SYSTEM --dir runs"
          for file in runs/sim-*.json; do echo "npx hearsay sim --replay $file"; done
