name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: All tests at full size, shard ${{ matrix.shard }}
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
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          cache: npm
      - name: Test
        run: npm run test:nightly -- --shard ${{ matrix.shard }}/${{ strategy.job-total }}

  sweep:
    name: Sweep ${{ matrix.system }} on new seeds
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        system: [job, secret, mesh, scores, chat, fuzz, checkers]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          cache: npm
      - run: npm run test:release -- sweep:${{ matrix.system }} --duration 30m
      - name: Upload the replay file
        if: failure() && hashFiles('runs/sim-*.json') != ''
        uses: actions/upload-artifact@v5
        with:
          name: replay-${{ matrix.system }}
          path: runs/sim-*.json
      - name: Explain how to replay the failure
        if: failure() && hashFiles('runs/sim-*.json') != ''
        env:
          SYSTEM: ${{ matrix.system }}
        run: |
          echo "git checkout $GITHUB_SHA"
          echo "gh run download $GITHUB_RUN_ID --name replay-$SYSTEM --dir runs"
          command="npm run simulate -- $SYSTEM"
          if [ "$SYSTEM" = secret ]; then command="npx hearsay sim"; fi
          for file in runs/sim-*.json; do echo "$command --replay $file"; done
