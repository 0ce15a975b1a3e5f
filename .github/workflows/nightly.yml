name: nightly

on:
  schedule:
    - cron: '23 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 255
    strategy:
      fail-fast: false
      matrix:
        part:
          [
            static,
            seeds,
            mutants,
            fuzzer,
            modules,
            simulations,
            outages,
            clusters,
            releases,
            operations,
            tools,
            attacks,
          ]
    container:
      image: node:26-bookworm
      # Process 1 must reap orphans, and the tests of the manual create namespaces and mounts.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The tests of upgrades build earlier releases.
          fetch-depth: 0
      - name: Install the programs of scripts/test/tools.mjs
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends chromium chromium-sandbox firefox-esr prometheus systemd iproute2 jq etcd-server etcd-client
          npm install --global bun@1.5.0 deno@2.9.6
      - run: git config --global --add safe.directory "$PWD"
      # Each run draws new seeds, and prints how to repeat them.
      - run: npm run check -- --full --part ${{ matrix.part }}

  etcd-suites:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        flag: ['', --gateway, --sealed]
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # Debian's Go is too old for the tests of Kubernetes.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - run: apt-get update && apt-get install --yes --no-install-recommends python3-venv
      - run: npm run etcd-suites -- ${{ matrix.flag }}

  # The dependencies are pinned, so only this reports an advisory.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm audit --omit=dev
