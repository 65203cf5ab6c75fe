# Runs .ci/run for each change, and one part of the soak every two hours. Both need root, for mounts and loop devices.
name: verify

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 */2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  gate:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      # The rolling upgrade builds the last release from the history.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: sudo env "JAVA_HOME=$JAVA_HOME" "PATH=$PATH" .ci/run

  soak:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Some parts get Kubernetes or an S3 server from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: sudo env "JAVA_HOME=$JAVA_HOME" "PATH=$PATH" ./verify --soak next
