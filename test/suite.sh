#!/usr/bin/env bash
# suite.sh [OPTION] NAME...: runs entries of test/suites.txt, and sums up their results.
# The name "nightly" stands for all tests, and "all" adds those before a release.
# It starts only if this machine has all that they need, or with ANYWAY=yes.
# An entry ends at its first command that fails, unless KEEP_GOING is set.
#
#   --list    prints the names and what they do
#   --names   prints the names alone
#   --show    prints the entries, and what this machine lacks for them
#   --lacks   prints only what it lacks, as the table spells it
#   --check   fails if it lacks something
set -euo pipefail
cd "$(dirname "$0")/.."
table=${SUITE_TABLE:-test/suites.txt}

PROGRAM=$(realpath -ms -- "${PROGRAM:-bin/honeyant}")
PJDFSTEST=$(realpath -ms -- "${PJDFSTEST:-/usr/local/lib/pjdfstest}")
export PROGRAM PJDFSTEST TEST=${TEST:-go test} TESTFLAGS=${TESTFLAGS-}
[ -z "${SEED-}" ] || export HONEYANT_SEED=$SEED

# The head of the table describes these words.
# shellcheck disable=SC2086 # each variable holds several arguments
gotest() { env -u within ${within-} $TEST -count=1 "$@" $TESTFLAGS; }
with_program() { HONEYANT_BIN=$PROGRAM gotest "$@"; }
on_systemd() { HONEYANT_SYSTEMD=$1 gotest -v ./test/systemd "${@:2}"; }
suite() { test/suite.sh "$@"; }
flags() {
  local flag name variable value
  for flag in "$@"; do
    name=${flag%%=*}
    variable=${name^^}
    value=${!variable:-${flag:${#name}+1}}
    [ -z "$value" ] || printf -- '-%s=%s ' "$name" "$value"
  done
}
words=$(declare -f gotest with_program on_systemd suite flags)

fail() { echo "$*" >&2 && exit 1; }

# headings PATTERN prints the title and the entries' first lines of each group that matches.
headings() { awk -v title="^## ($1)" '/^## / { wanted = $0 ~ title } wanted && /^(## |[a-z])/' "$table"; }
names_in() { headings "$1" | sed -n 's/^\([a-z][^:]*\):.*/\1/p'; }
entry() { awk -v name="$1" -F : '/^[^ ]/ { wanted = $1 == name } wanted && NF' "$table"; }

# commands NAME prints each command on one line.
commands() { entry "$1" | sed -z 's/\n    */ /g' | sed -n 's/^  \$ //p'; }

needs() {
  local name need
  for name in "$@"; do
    entry "$name" | sed -n 's/^  needs //p' | tr ' ' '\n'
  done | while read -r need; do
    if [[ $need = @* ]]; then needs "${need#@}"; else echo "$need"; fi
  done | awk '!seen[$0]++'
}

has() {
  case $1 in
    root) [ "$(id -u)" = 0 ] ;;
    git-history) git cat-file -e a257747 ;; # the first release
    bin/*) true ;;
    /*) [ -e "$1" ] ;;
    +*) PATH=$PATH:$PJDFSTEST command -v "${1#+}" ;;
    *) command -v "$1" || [ "$(dpkg-query -Wf '${db:Status-Status}' "$1")" = installed ] ;;
  esac &>/dev/null
}

lacks() { needs "$@" | while read -r need; do has "$need" || echo "$need"; done; }

check() {
  local need packages=() others=()
  for need in $(lacks "$@"); do
    case $need in
      root | git-history | /*) others+=("$need") ;;
      +*) others+=("the program ${need#+}") ;;
      *) packages+=("$need") ;;
    esac
  done
  [ ${#packages[@]} = 0 ] || others+=("apt-get install ${packages[*]}")
  [ ${#others[@]} != 0 ] || return 0
  echo "This machine lacks:"
  printf '  %s\n' "${others[@]}"
  echo "On Debian, .ci/tools NAME installs packages and programs. ANYWAY=yes starts without them."
  return 1
}

run() (
  local need command status=0
  for need in $(needs "$1" | grep '^bin/'); do
    test/tools/provide.sh "$need" || exit
    [ "$need" != bin/docker ] || export HONEYANT_TEST_DOCKER=$PWD/bin/docker
  done
  while read -r -u 3 command; do
    echo "\$ $command"
    bash -o pipefail -ec "$words; $command" 3<&- && continue
    status=1
    [ -n "${KEEP_GOING-}" ] || break
  done 3< <(commands "$1")
  exit "$status"
)

run_all() {
  local name began outcome summary=() status=0
  [ -n "${ANYWAY-}" ] || check "$@" >&2
  for name in "$@"; do
    began=$SECONDS outcome=passed
    run "$name" || outcome=FAILED status=1
    summary+=("$(printf '%s %6d s  %s' "$outcome" $((SECONDS - began)) "$name")")
  done
  printf '%s\n' "${summary[@]}"
  return "$status"
}

option=--run
[[ ${1-} != --* ]] || { option=$1 && shift; }
if [ "$option" = --list ] || [ $# = 0 ]; then
  headings . | awk '/^## Shared/ { next } sub(/^## /, "") { printf "%s%s\n", gap, $0; gap = "\n"; next }
    gap { name = $1; sub(/:$/, "", name); sub(/^[^:]*: /, ""); printf "  %-18s %s\n", name, $0 }'
  exit
fi

names=()
for name in "$@"; do
  case $name in
    nightly) mapfile -t -O ${#names[@]} names < <(names_in Tests) ;;
    all) mapfile -t -O ${#names[@]} names < <(names_in 'Tests|Before a release') ;;
    *)
      [ -n "$(entry "$name")" ] || fail "There is no suite $name: make suite lists them."
      [[ $option != --run || -n $(commands "$name") ]] || fail "$name only lists needs."
      names+=("$name")
      ;;
  esac
done

case $option in
  --run) run_all "${names[@]}" ;;
  --names) printf '%s\n' "${names[@]}" ;;
  --lacks) lacks "${names[@]}" ;;
  --check) check "${names[@]}" >&2 ;;
  --show)
    for name in "${names[@]}"; do entry "$name"; done
    check "${names[@]}" || true
    ;;
  *) fail "There is no option $option." ;;
esac
