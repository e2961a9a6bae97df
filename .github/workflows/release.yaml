# This workflow has never run. "make verify-workflows" checks it with actionlint.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: write
  packages: write
concurrency: release-${{ github.ref_name }}
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
      with: {go-version: "1.26", check-latest: true, cache: false}
    - run: make release-github
      env:
        GH_TOKEN: ${{ github.token }}
        COSIGN_PRIVATE_KEY: ${{ secrets.COSIGN_PRIVATE_KEY }}
        COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}
