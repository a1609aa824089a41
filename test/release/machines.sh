#!/usr/bin/env bash
# machines.sh WORK: runs the README's commands on a Debian that reaches three others by ssh. None has a service manager.
# check.sh calls it, in namespaces of its own.
set -euo pipefail
# shellcheck source=test/release/debian.sh
. "$(dirname "$0")/debian.sh"
mount -t tmpfs tmpfs /run # for ip netns
ip link add lan type bridge
ip address add 10.0.0.254/24 dev lan
ip link set lan up

new_root desk
echo "127.0.0.1 $(hostname)" >>"$roots/desk/etc/hosts" # for sudo
install -d -m 0700 "$roots/desk/root/.ssh"
ssh-keygen -q -t ed25519 -N '' -f "$roots/desk/root/.ssh/id_ed25519"
printf 'StrictHostKeyChecking accept-new\nConnectionAttempts 60\n' >"$roots/desk/root/.ssh/config"

for n in 1 2 3; do
  new_root n$n
  install -D -m 0600 "$roots/desk/root/.ssh/id_ed25519.pub" "$roots/n$n/root/.ssh/authorized_keys"
  mkdir -p "$roots/n$n/run/sshd"
  ip netns add n$n
  ip link add n$n type veth peer eth0 netns n$n
  ip link set n$n master lan up
  printf '%s\n' 'link set lo up' 'link set eth0 up' "address add 10.0.0.$n/24 dev eth0" 'route add default via 10.0.0.254' | ip -n n$n -batch -
  ip netns exec n$n unshare --uts --pid --fork --root="$roots/n$n" --mount-proc \
    "${as_root[@]}" sh -c "hostname n$n && /usr/sbin/sshd -D" &>/dev/null &
done

desk() { chroot "$roots/desk" "${as_root[@]}" bash -euo pipefail -c "$1"; }
desk "$(cat "$work/machines.sh")"
test "$(desk 'ssh root@10.0.0.3 cat /srv/colony/hello')" = hello
echo "Another machine reads the file."
