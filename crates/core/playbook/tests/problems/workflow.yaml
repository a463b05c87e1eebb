name: CI
on: [push]
jobs:
  build:
    runs-on: ubuntu-latest
    steps: [{run: make}]
