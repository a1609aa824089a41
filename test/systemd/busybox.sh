#!/usr/bin/env bash
# busybox.sh DIR ARCH: makes a small system like Alpine from Debian's packages: BusyBox for ARCH, OpenRC and Dropbear.
set -euo pipefail
root=$1 arch=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{lists,cache/archives}/partial "$root"/{usr/{bin,sbin,lib,lib64},root,tmp,run,srv,var/{lib,log},proc,sys,dev}
cd "$work"
: >status
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${DEBIAN:-http://deb.debian.org/debian} bookworm main" >sources
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$work/sources" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$work/lists"
  -o "Dir::State::status=$work/status" -o "Dir::Cache=$work/cache" -o APT::Sandbox::User=root -o "APT::Architectures::=$arch")
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends openrc dropbear-bin
"${apt[@]}" download "busybox-static:$arch"
ln -s usr/{bin,sbin,lib,lib64} "$root"
for deb in ./*.deb cache/archives/{lib,zlib,openrc,dropbear}*.deb; do
  dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C "$root"
done
cd "$root"
for applet in $(bin/busybox --list | grep -vE '^(busybox|dpkg.*|rpm.*)$'); do ln -sf busybox "bin/$applet"; done
ln -s ../run var/run
rm -rf etc/init.d/* etc/runlevels/*
mkdir -p etc/dropbear etc/insserv.conf.d etc/runlevels/{sysinit,boot,default}
echo 'root:*:0:0::/root:/bin/sh' >etc/passwd
printf 'root:x:0:\nuucp:x:10:\n' >etc/group
: >etc/insserv.conf
echo 'PRETTY_NAME="BusyBox"' >etc/os-release
