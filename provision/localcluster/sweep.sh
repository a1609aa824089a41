# shellcheck shell=sh
# Removes the colony in $1 after a line or the end of standard input. With $2, its files stay.
dir=$1 keep=$2 prefix=${1##*/}
trap '' PIPE # nobody may be left to read an error
mounts() { awk -v d="$dir/" -v type="$1" 'index($2, d) == 1 && $3 ~ type { print $2 }' /proc/mounts | sort -r; }
namespaces() { find /run/netns -name "$prefix-*" -printf '%f\n' 2>/dev/null; }

# If the test died, so did the file systems that it served. A forced umount fails their requests.
read -r _ || for at in $(mounts '^fuse'); do umount -c -f "$at" 2>/dev/null; done
for at in $(mounts '^ext4'); do fsfreeze --unfreeze "$at" 2>/dev/null; done

for _ in 1 2 3; do
  [ ! -e "$dir/groups" ] || while read -r pid born; do
    now=$(sed 's/.*) //' "/proc/$pid/stat" 2>/dev/null | cut -d' ' -f20)
    [ "${now:-$born}" != "$born" ] || kill -9 "-$pid" 2>/dev/null
  done <"$dir/groups"
  for ns in $(namespaces); do ip netns pids "$ns" | xargs -r sh -c 'kill -9 "$@"' kill 2>/dev/null; done
  grep -lszx hold /proc/[0-9]*/cmdline | while read -r line; do
    grep -qszF "$dir/" "$line" && kill -9 "$(echo "$line" | cut -d/ -f3)" 2>/dev/null
  done
  sleep 0.1
done

for type in '^ext4' .; do
  for at in $(mounts "$type"); do timeout 10 umount -c "$at" 2>/dev/null || umount -c -l "$at"; done
done
for ns in $(namespaces); do ip netns del "$ns"; done
find /sys/fs/cgroup -depth -type d -name "$prefix-*" -delete 2>/dev/null
chattr -i "$dir"/* "$dir"/*-srv/* 2>/dev/null # mount points stay guarded until honeyant umount
[ -n "$keep" ] || rm -rf --one-file-system "$dir"
