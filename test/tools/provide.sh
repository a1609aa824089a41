#!/usr/bin/env bash
# provide.sh bin/NAME: builds or fetches something that a suite needs. What comes from this checkout
# is built each time, and the rest only once.
set -euo pipefail
cd "$(dirname "$0")/../.."
top=$PWD target=$PWD/$1

case $1 in
  bin/honeyant*) exec make --no-print-directory "$1" ;;
  bin/image) exec make --no-print-directory image ;;
  bin/csi) exec make --no-print-directory kubernetes-images ;;
esac
[ ! -e "$target" ] || exit 0

conda() { micromamba create -qy -p "$target" --override-channels -c conda-forge "$@"; }

# Other projects' tools are built apart from this module.
leave_module() {
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cd "$work"
}

case $1 in
  bin/docker) test/docker/unpack.sh "$target" ;;
  bin/kernels/6.1) CACHE='' test/kernels/boot.sh 6.1 true ;;
  bin/compose) conda docker-compose=5 ;; # Debian has only version 1
  bin/kubernetes) conda kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd ;;
  bin/csi-sanity) GOBIN=$top/bin go install github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@v5.6.0 ;;
  bin/h2spec) # its modules are newer than its go.mod says
    leave_module
    GOFLAGS=-mod=mod GOBIN=$top/bin go install github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible
    ;;
  bin/snapshot-controller)
    leave_module
    module=github.com/kubernetes-csi/external-snapshotter
    go mod init tool
    go get $module/client/v8@v8.7.0 $module/v8/cmd/snapshot-controller@v8.7.1
    install -D -m 0644 -t "$top/bin/snapshot-crds" "$(go list -m -f '{{.Dir}}' $module/client/v8)"/config/crd/snapshot.*
    GOGC=400 go build -gcflags 'all=-N -l -dwarf=false' -o "$target" $module/v8/cmd/snapshot-controller
    ;;
  bin/csi-0.8.0)
    leave_module
    git -C "$top" archive 71cccc87 | tar -x
    ARCHS=$(go env GOHOSTARCH)
    export ARCHS VERSION=0.8.0 LDFLAGS='-s -w -X github.com/honeyant/honeyant/internal/util/version.linked=0.8.0'
    go build -ldflags "$LDFLAGS" -o bin/ ./cmd/honeyant
    dist/kubernetes/build.sh out
    dist/container/build.sh out "$ARCHS" bin/honeyant
    mv out "$target"
    ;;
  *) echo "Nothing provides $1." >&2 && exit 1 ;;
esac
