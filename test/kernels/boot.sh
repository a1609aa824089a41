#!/usr/bin/env bash
# boot.sh VERSION COMMAND: runs a shell command as root on another Linux, 5.10 or 6.1, and ends with its status.
#
# The kernel is Debian's build for user-mode-linux, a process that sees the files of this machine and has /tmp to itself. It has one
# processor and is some ten times slower. Needs root on x86-64, apt-get, mkfs.ext4, ip and insmod (e2fsprogs iproute2 kmod). The kernel is fetched once, into
# CACHE (default: bin/kernels), from the mirror DEBIAN. LIMIT is how many seconds it may run (default: 900), MEMORY what it has.
# DEVICES is one more argument for the kernel, such as a network device.
# Some sandboxes let no kernel run as a process: with OPTIONAL=yes that is no failure.
set -euo pipefail
version=$1 command=$2
case $version in
5.10) suite=bullseye ;;
6.1) suite=bookworm ;;
*) echo "boot.sh: no Linux $version here: say 5.10 or 6.1" >&2; exit 2 ;;
esac
for tool in apt-get mkfs.ext4 ip insmod taskset; do
  command -v $tool >/dev/null || { echo "boot.sh: $tool is missing: apt-get install e2fsprogs iproute2 kmod util-linux" >&2; exit 2; }
done
kernels=${CACHE:-$(cd "$(dirname "$0")/../.." && pwd)/bin/kernels}
home=$kernels/$version
work=$(mktemp -d /var/tmp/honeyant-kernel-XXXXXX)
trap 'rm -rf --one-file-system "$work"' EXIT

if [ ! -x "$home/usr/bin/linux.uml" ]; then
  mkdir -p "$work/apt/lists/partial" "$work/apt/cache/archives/partial" "$work/package"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${DEBIAN:-http://deb.debian.org/debian} $suite main" >"$work/apt/sources"
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$work/apt/sources" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$work/apt/lists"
    -o "Dir::State::status=$work/apt/status" -o "Dir::Cache=$work/apt/cache" -o APT::Sandbox::User=root)
  : >"$work/apt/status" # else apt-get looks for the version that is installed here
  "${apt[@]}" update
  (cd "$work/apt" && "${apt[@]}" download user-mode-linux)
  dpkg -x "$work"/apt/user-mode-linux_*.deb "$work/package"
  mkdir -p "$kernels"
  rm -rf "$home"
  cp -a "$work/package" "$home"
fi

truncate -s 8G "$work/disk"
mkfs.ext4 -q -F "$work/disk"
printf '%s\n' "$command" >"$work/command"
cat >"$work/init" <<END
#!/bin/bash
export PATH=$PATH HOME=/root HONEYANT_SEED=${HONEYANT_SEED-}
touch "$work/begun"
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev 2>/dev/null # it may be there already
mkdir -p /dev/shm /dev/pts
mount -t tmpfs shm /dev/shm
mount -t tmpfs run /run
ip link set lo up
insmod "\$(echo "$home"/usr/lib/uml/modules/*/kernel/fs/fuse/fuse.ko)" || echo "boot.sh: no FUSE"
[ -e /dev/fuse ] || mknod /dev/fuse c 10 229
mkdir /run/here && mount --bind "$PWD" /run/here # it may lie in /tmp
mount /dev/ubda /tmp && chmod 1777 /tmp
mkdir -p "$PWD" && mount --bind /run/here "$PWD"
cd "$PWD" && bash "$work/command"
echo \$? >"$work/status"
sync
echo o >/proc/sysrq-trigger
sleep 10
END
chmod +x "$work/init"
# The kernel and its programs wake each other at each system call. On one processor that is four times quicker.
processor=$(cut -d' ' -f39 /proc/self/stat)
timeout "${LIMIT:-900}" taskset -c "$processor" "$home/usr/bin/linux.uml" mem="${MEMORY:-2G}" ubd0="$work/disk" root=/dev/root rootfstype=hostfs rootflags=/ rw \
  init="$work/init" ${DEVICES:+"$DEVICES"} quiet con=null con0=fd:0,fd:1 </dev/null 2>/dev/null || true # its own status says nothing
if [ ! -e "$work/begun" ]; then
  echo "boot.sh: Linux $version does not start here" >&2
  [ "${OPTIONAL:-}" = yes ] && exit 0 || exit 1
fi
[ -e "$work/status" ] || { echo "boot.sh: Linux $version did not come to an end within ${LIMIT:-900} s" >&2; exit 1; }
exit "$(cat "$work/status")"
