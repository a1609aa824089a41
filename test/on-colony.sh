#!/usr/bin/env bash
# on-colony.sh COMMAND...: runs COMMAND with a colony of three daemons on loopback, mounted at
# $COLONY/m1, m2 and m3, and removes it afterwards. $DAEMONS has their process IDs. Needs root and /dev/fuse.
# HONEYANT_BIN names the program (default: bin/honeyant), HONEYANT_NODES the number of daemons and
# HONEYANT_MEMORY their memory. HONEYANT_SETTING adds a line to their honeyant.toml.
# HONEYANT_MOUNT_FLAGS adds flags to `honeyant mount`.
set -euo pipefail
top=$(cd "$(dirname "$0")/.." && pwd)
go build -C "$top" -o bin/on-colony ./test/on-colony
HONEYANT_BIN=${HONEYANT_BIN:-$top/bin/honeyant} exec "$top/bin/on-colony" "$@"
