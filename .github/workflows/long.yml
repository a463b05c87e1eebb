name: Long checks

on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        # All parts of .ci/long. Those in one line share a build.
        parts:
          - lints manual macos providers
          - packages machines
          - arm
          - audit containers
          - windows
          - upgrade
          - simulation
          - outbreak soak load
          - fuzz
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:1.95-bookworm
      # The tests make namespaces and mounts, and boot machines.
      options: --privileged --init
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
          # The part `upgrade` builds the released commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      - run: .ci/prepare
      - run: .ci/long ${{ matrix.parts }}
