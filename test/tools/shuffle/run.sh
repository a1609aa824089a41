#!/usr/bin/env bash
# run.sh COUNT FLAG...: runs the short tests of meta/raft COUNT times under the shuffling scheduler,
# with the seeds from SEED on, or from a new one.
set -euo pipefail
cd "$(dirname "$0")/../../.."
plain='-l -dwarf=false -c=1'
preempted="$plain -d=maymorestack=runtime.shufflePreempt"

go run ./test/tools/shuffle bin/shuffle
go test -c -o bin/shuffle/consensus -overlay bin/shuffle/overlay.json -ldflags=-s -gcflags "all=$plain" \
  -gcflags "github.com/hashicorp/raft=$preempted" -gcflags "./meta/raft=$preempted" ./meta/raft

cd meta/raft
first=${SEED:-$((RANDOM * 32768 + RANDOM))}
for ((seed = first; seed < first + $1; seed++)); do
  echo "seed $seed"
  if ! GOMAXPROCS=1 HONEYANT_SEED=$seed ../../bin/shuffle/consensus -test.short -test.timeout 45m "${@:2}"; then
    echo "Seed $seed has failed. doc/internals/testing.md says how to repeat that." >&2
    exit 1
  fi
done
