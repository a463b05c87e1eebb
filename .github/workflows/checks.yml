name: Checks

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: rust:1.95-bookworm
      # The tests make namespaces and mounts, and wait until ended processes are reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/prepare
      - uses: actions/cache@v4
        with:
          path: |
            /var/cache/cordon-ci
            /usr/local/cargo/registry
          key: rust-1.95-${{ hashFiles('Cargo.lock', 'Cargo.toml', '.cargo/config.toml') }}
          restore-keys: rust-1.95-
      - run: .ci/run
      - name: Keep only the dependencies
        run: cargo clean --workspace --locked --target-dir /var/cache/cordon-ci/target
