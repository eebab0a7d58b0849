name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    # A login shell activates the environment with the compiler and Python.
    shell: bash -eo pipefail -l {0}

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
            command: FAST_CHECK_SEED=${{ github.run_number }}000 npm run test:all
          - name: Without the tuning of Node
            command: FLOTILLA_NO_TUNING=1 npx vitest run --project smoke --project cluster
          - name: arm64
            os: ubuntu-24.04-arm
            command: npm run test:all
          - name: Vulnerabilities in the bundled libraries
            command: npm audit --include=dev
    runs-on: ${{ matrix.os || 'ubuntu-latest' }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - uses: mamba-org/setup-micromamba@v2
        with:
          environment-name: tools
          create-args: gcc=16 python=3.15
      - run: npm ci
      - run: ${{ matrix.command }}

  checks:
    name: List the checks
    runs-on: ubuntu-latest
    outputs:
      commands: ${{ steps.list.outputs.commands }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - id: list
        shell: bash
        run: |
          # Karapace has no package to install.
          commands=$(npm run --silent verify -- --list | grep -v '^karapace ' | jq -Rnc '[inputs | "npm run verify -- " + split(" ")[0]][1:]')
          echo "commands=$commands" >> "$GITHUB_OUTPUT"

  # These run as root on Debian, because they install its packages and create network namespaces.
  real-brokers:
    name: ${{ matrix.command }}
    needs: checks
    strategy:
      fail-fast: false
      matrix:
        command: ${{ fromJSON(needs.checks.outputs.commands) }}
        include:
          # These two checks install the bucket and the catalog.
          - command: npm run verify -- s3 iceberg && npm run chaos -- --all | tee chaos.log && ! grep ' not run,' chaos.log
          - command: npm run chaos -- --cascade
    runs-on: ubuntu-latest
    container:
      image: node:26-trixie
      options: --privileged --init --shm-size=4g
    timeout-minutes: 300
    steps:
      - run: >-
          apt-get update && apt-get install -y --no-install-recommends
          iproute2 maven openjdk-25-jdk-headless python3-venv systemd
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          environment-name: tools
          create-args: gcc=16 python=3.15
      - run: npm ci
      - run: ${{ matrix.command }}
