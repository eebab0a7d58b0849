name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: 1,000 new seeds
            command: npm run simulate -- --seeds ${{ github.run_number }}000000..${{ github.run_number }}000999 --keep-going
          - name: Canaries
            command: npm run canaries
          - name: Properties with a new seed
            command: FAST_CHECK_SEED=${{ github.run_number }}000 npm test
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: ${{ matrix.command }}
