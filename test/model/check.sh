#!/bin/bash
# Checks owner.pml with spin: the protocol has no fault, and has one without any of its safeguards.
set -euo pipefail

model=$(realpath "$(dirname "$0")/owner.pml")
if ! command -v spin >/dev/null || ! command -v gcc >/dev/null; then
  echo 'This needs spin and gcc: apt-get install spin gcc' >&2
  exit 1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cp "$model" .

# search [OPTION] searches breadth first, so that a fault comes with its shortest trace.
search() {
  rm -f owner.pml.trail
  spin "$@" -a owner.pml
  gcc -w -DSAFETY -DBFS -DNOREDUCE -DMEMLIM=1024 -o pan pan.c
  ./pan -w22 >result
}

fail() {
  cat result
  echo "FAIL: $1" >&2
  exit 1
}

search
if [ -e owner.pml.trail ]; then
  spin -t -p -g owner.pml
  fail 'a change of an old owner reaches the tree'
fi
if ! grep -q 'errors: 0$' result || grep -qiE 'not completed|too small|out of memory|MEMLIM' result; then
  fail 'the search is not complete'
fi
echo "ok: no fault in $(awk '/states, stored/ {print $1}' result) states"

for safeguard in EPOCH_CHECK OWNER_CHECK KEEPING_OUT SESSION_END FENCE TERM_CHECK; do
  search "-DNO_$safeguard"
  grep -q '^pan:.*assertion violated' result || fail "no fault is found with NO_$safeguard"
  echo "ok: a fault with NO_$safeguard"
done
