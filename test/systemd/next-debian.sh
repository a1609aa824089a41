#!/bin/sh
# Makes a Debian 13 with the database servers in DIR, for TestDatabasesTakeTheNextVersion.
# It needs root and debootstrap, and keeps a DIR that is complete.
set -eu
root=${1:?usage: next-debian.sh DIR}
[ ! -e "$root/complete" ] || exit 0
debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,openssh-server,iproute2,curl,procps,fuse3 trixie "$root"
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d" # no package starts its server
chmod +x "$root/usr/sbin/policy-rc.d"
DEBIAN_FRONTEND=noninteractive chroot "$root" sh -ec 'apt-get update
  apt-get install -y --no-install-recommends postgresql postgresql-17-pgvector mariadb-server redis-server'
touch "$root/complete"
