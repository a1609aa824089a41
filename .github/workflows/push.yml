name: push
on:
  push:
    branches: ['**']
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --cgroupns=host --volume /dev:/dev # the tests mount, and make namespaces, loop devices and cgroups
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false} # the tests build the previous release
      - run: git config --system --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: .ci/run
