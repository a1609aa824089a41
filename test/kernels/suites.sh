#!/usr/bin/env bash
# suites.sh [OPS [CASES...]]: one node with two mounts in /tmp, on them the POSIX suite, or the cases whose names begin so, and then OPS steps of random I/O with
# mappings (default: 2000). boot.sh runs it on other kernels; on this one it needs root and /dev/fuse, too.
set -euo pipefail
bin=$(cd "$(dirname "$0")/../.." && pwd)/bin
if [ -z "${COLONY-}" ]; then
  uname -sr
  HONEYANT_BIN=$bin/honeyant HONEYANT_NODES=1 exec "$bin/on-colony" "$0" "$@"
fi
top=$COLONY
"$bin/honeyant" doctor --dir "$top/n1" || true # tells of this machine, which may be small
mkdir "$top/m2"
"$bin/honeyant" mount "$top/m2" --dir "$top/n1"
trap '"$bin/honeyant" umount "$top/m2" --dir "$top/n1"' EXIT
mkdir "$top/m1/p" "$top/m1/x"

ops=${1:-2000}
shift || true
[ $# -gt 0 ] || set -- '' # all
export HONEYANT_POSIX_DIR=$top/m1/p HONEYANT_POSIX_MOUNT=yes HONEYANT_FSX_DIRS=$top/m1/x:$top/m2/x HONEYANT_FSX_OPS=$ops
for only; do
  HONEYANT_POSIX_ONLY=$only "$bin/posix.test" -test.timeout 30m
done
"$bin/fsx.test" -test.run 'TestFSX$' -test.timeout 10m
