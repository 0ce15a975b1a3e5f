name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    # .ci/run installs Debian's Chromium. Ubuntu offers only a snap.
    container:
      image: node:26-bookworm
      # Tests kill parent processes, so process 1 must reap the orphans.
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/run

  static:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm run check -- --part static
