#!/bin/sh
# unpack.sh DIR: unpacks Debian's Docker into DIR, unless it is there. Installing the packages would
# start the engine, which changes the firewall of this machine.
set -eu
[ ! -e "$1" ] || exit 0
mkdir -p "$(dirname "$1")"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT
download() { (cd "$work" && apt-get -qq -o APT::Sandbox::User=root download docker.io containerd runc busybox-static); }
download || { apt-get update -qq && download; } # the lists may be missing or old
for package in "$work"/*.deb; do dpkg -x "$package" "$work/root"; done
mv "$work/root" "$1"
