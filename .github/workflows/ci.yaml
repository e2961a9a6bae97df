# This workflow has never run. "make verify-workflows" checks it with actionlint.
name: CI
on:
  push:
    branches: [main]
    tags: ["v[0-9]*"]
  pull_request:
  schedule:
  - cron: "17 3 * * 1"
permissions:
  contents: read
jobs:
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
      with: {go-version: "1.26", check-latest: true}
    - run: make verify
    - run: make test

  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
    - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      with: {persist-credentials: false}
    - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
      with: {go-version: "1.26", check-latest: true, cache: false}
    - run: make verify-vulnerabilities

  # These tests need root on Debian, micromamba, cgroup v1 beside v2, and no Docker, so the runners
  # of GitHub do not suit them. The variable TEST_RUNNER is the label of your own runner. It runs
  # "make test-ci" for each push to main, and "make test-all" weekly and for tags.
  own-runner:
    if: github.event_name != 'pull_request' && vars.TEST_RUNNER != ''
    runs-on: ${{ vars.TEST_RUNNER }}
    timeout-minutes: 180
    steps:
    - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
      with: {go-version: "1.26", check-latest: true}
    - if: github.event_name == 'push' && github.ref_type == 'branch'
      run: make test-ci
    - if: github.event_name == 'schedule' || github.ref_type == 'tag'
      run: make test-all
