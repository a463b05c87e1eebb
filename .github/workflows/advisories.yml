name: Advisories

on:
  push:
    branches: [main]
  pull_request:
  # An advisory can appear while the code stays the same.
  schedule:
    - cron: "17 5 * * *"
  workflow_call:

permissions:
  contents: read

jobs:
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - run: cargo install --locked cargo-deny@0.22.3
      - run: cargo deny --locked --workspace check advisories
