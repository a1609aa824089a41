#!/bin/sh
# Installs honeyant from the files of a release, after checking their signature and checksum. Starts nothing.
#
#   sh install.sh                         into /usr/local/bin, as root
#   INSTALL_DIR=~/bin sh install.sh       where you may write
#   FROM=https://example.org/0.2.0 sh install.sh
#   sh install.sh compose                 for Docker: writes compose.yaml, and .env with a new password, into this directory
#
# FROM is a directory or a URL with the files of the release; else they are looked for beside this script, then at the project's page.
# PROGRAMS="honeyant honeyant-gateway" installs the gateway as well.
set -eu
release=''
key=''

fail() {
  echo "install.sh: $*" >&2
  exit 1
}

has() { command -v "$1" >/dev/null 2>&1; }

# get FILE: brings a file of the release here.
get() {
  case $from in
  http://* | https://*)
    if has curl; then
      curl -fsSL --retry 3 -o "$1" "$from/$1"
    elif has wget; then
      wget -q -O "$1" "$from/$1"
    else
      fail "curl or wget is needed"
    fi
    ;;
  *) cp "$from/$1" "$1" ;;
  esac || fail "$from/$1 cannot be had"
}

# fetch FILE...: brings files of the release into a temporary directory, verifies them, and stays there.
fetch() {
  from=${FROM:-$release}
  # In a pipe, $0 is the shell, and nothing lies beside the script.
  if [ -z "${FROM:-}" ] && [ "${0%.sh}" != "$0" ] && [ -e "$(dirname "$0")/SHA256SUMS" ]; then from=$(dirname "$0"); fi
  [ -n "$from" ] || fail "this copy belongs to no release: take the one that make release writes, or say FROM=DIRECTORY"
  case $from in /* | http://* | https://*) ;; *) from=$PWD/$from ;; esac
  [ -n "$key" ] || [ "${UNSIGNED:-}" = yes ] || fail "this release is not signed; to install it by its checksums alone: UNSIGNED=yes"
  [ -z "$key" ] || has ssh-keygen || fail "ssh-keygen is needed to check the signature: install the openssh client"

  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  get SHA256SUMS
  if [ -n "$key" ]; then
    get SHA256SUMS.sig
    echo "honeyant $key" >signers
    ssh-keygen -q -Y verify -f signers -I honeyant -n honeyant-release -s SHA256SUMS.sig <SHA256SUMS >/dev/null ||
      fail "the signature of SHA256SUMS is wrong: nothing was installed"
  fi
  for file in "$@"; do
    get "$file"
    want=$(grep "  $file\$" SHA256SUMS) || fail "SHA256SUMS has no $file"
    [ "$(sha256sum "$file")" = "$want" ] || fail "$file has another checksum than SHA256SUMS says: nothing was installed"
  done
}

install_programs() {
  to=${INSTALL_DIR:-/usr/local/bin}
  case $to in /*) ;; *) to=$PWD/$to ;; esac
  case $(uname -m) in
  x86_64) arch=amd64 ;;
  aarch64) arch=arm64 ;;
  *) fail "there is no honeyant for $(uname -m)" ;;
  esac
  mkdir -p "$to" 2>/dev/null || true
  [ -w "$to" ] || fail "you may not write to $to: run this with sudo, or say INSTALL_DIR=\$HOME/bin"
  for program in ${PROGRAMS:-honeyant}; do set -- "$@" "$program-linux-$arch"; done
  fetch "$@"
  for program in ${PROGRAMS:-honeyant}; do
    cp "$program-linux-$arch" "$to/$program.new"
    chmod 755 "$to/$program.new"
    mv "$to/$program.new" "$to/$program"
    "$to/$program" --version
    echo "installed $to/$program"
  done
  if [ "$(id -u)" = 0 ] && [ -z "${INSTALL_DIR:-}" ] && [ -e honeyant-linux-$arch ]; then
    "$to/honeyant" refresh-service || echo "install.sh: the files of the service were not updated" >&2
  fi
  echo "Next: honeyant demo (everything on this machine), honeyant init, or honeyant up"
}

install_compose() {
  to=$PWD
  # Compose prefers compose.yaml, so that would hide another application's file.
  for file in compose.yaml compose.yml docker-compose.yaml docker-compose.yml .env; do
    [ ! -e "$file" ] || fail "$to has $file already: run this in an empty directory"
  done
  [ -w "$to" ] || fail "you may not write to $to: run this in a directory of your own"
  fetch compose.yaml
  password=$(od -An -N12 -tx1 /dev/urandom)
  (umask 077 && echo "HONEYANT_PASSWORD=$password" | tr -d ' ' >"$to/.env")
  cp compose.yaml "$to"
  echo "wrote $to/compose.yaml, and the password of the user admin to $to/.env"
  echo "Next: docker compose up -d --wait"
}

main() {
  [ "$(uname -s)" = Linux ] || fail "honeyant runs on Linux"
  case $* in
  '') install_programs ;;
  compose) install_compose ;;
  *) fail "unknown argument $*: give none, or compose" ;;
  esac
}

main "$@"
