name: night
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/push.yml
  list:
    runs-on: ubuntu-latest
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - id: list
        run: echo "suites=$(test/suite.sh --names nightly | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"
  test:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --cgroupns=host --volume /dev:/dev # the tests mount, and make namespaces, loop devices and cgroups
    env:
      SUITE_NAME: ${{ matrix.suite }}
      MEMORY: ${{ matrix.suite == 'tutorial' && '0' || '' }} # its limit needs cgroup v1
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - run: git config --system --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: .ci/tools "$SUITE_NAME"
      - run: make suite NAME="$SUITE_NAME"
