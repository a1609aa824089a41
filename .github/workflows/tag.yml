name: tag
on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']
permissions:
  contents: read
concurrency: release
jobs:
  test:
    uses: ./.github/workflows/night.yml
  release:
    needs: test
    environment: release # it has the secrets
    permissions: {contents: write}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container: golang:1.26-bookworm # the newest patch of Go
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - run: git config --system --add safe.directory "$PWD"
      - run: apt-get update && apt-get install -y --no-install-recommends gh skopeo
      - run: make suite NAME=vulncheck
      - name: Build and sign
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          (umask 077 && printenv RELEASE_KEY >/tmp/key)
          env -u RELEASE_KEY make release KEY=/tmp/key
          rm /tmp/key
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          host=$(sed -n 's|^REGISTRY = \([^/]*\).*|\1|p' Makefile)
          printenv REGISTRY_PASSWORD | skopeo login --username "$REGISTRY_USER" --password-stdin "$host"
          make publish
