#!/bin/bash
# Checks the models with spin: each protocol has no fault, and has one without any of its safeguards.
# Usage: check.sh [MODEL...], by default all in this directory.
set -euo pipefail

if ! command -v spin >/dev/null || ! command -v gcc >/dev/null; then
  echo 'This needs spin and gcc: apt-get install spin gcc' >&2
  exit 1
fi
[ $# -gt 0 ] || set -- "$(dirname "$0")"/*.pml
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$@" "$work"
cd "$work"

# search [OPTION] searches depth first, which needs less memory than breadth first.
search() {
  rm -f "$model.trail"
  spin "$@" -a "$model"
  gcc -w -O1 -DSAFETY -DNOREDUCE -DMEMLIM=1024 -o pan pan.c
  ./pan -w22 -m1000000 >result
}

fail() {
  cat result
  echo "FAIL: $model: $1" >&2
  exit 1
}

for model in *.pml; do
  search
  if [ -e "$model.trail" ]; then
    spin -t -p -g "$model"
    fail 'an assertion fails'
  fi
  if ! grep -q 'errors: 0$' result || grep -qiE 'not completed|too small|out of memory|MEMLIM' result; then
    fail 'the search is not complete'
  fi
  echo "ok: $model: no fault in $(awk '/states, stored/ {print $1}' result) states"

  while read -r safeguard; do
    search "-D$safeguard"
    grep -q '^pan:.*assertion violated' result || fail "no fault is found with $safeguard"
    echo "ok: $model: a fault with $safeguard"
  done < <(awk '/^#ifn?def NO_/ && !seen[$2]++ {print $2}' "$model")
done
