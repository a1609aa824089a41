#!/usr/bin/env bash
# packages.sh WORK FILES: installs and removes the packages of a release in a clean Debian, and runs the demo there. check.sh calls it.
set -euo pipefail
# shellcheck source=test/release/debian.sh
. "$(dirname "$0")/debian.sh"
files=$2 arch=$(dpkg --print-architecture)
new_root debian
root=$roots/debian

# Machines without a registry load the archives, which must have the names that the YAML files ask for.
for image in $(sed -n 's/^ *image: "\?\([^"]*\).*/\1/p' "$files"/{compose,honeyant}.yaml | sort -u) localhost/honeyant; do
  archive=honeyant-image-$arch.tar
  [[ $image != *-csi:* ]] || archive=honeyant-csi.tar
  [[ ${image##*/} = *:* ]] || image+=:latest
  tar -xOf "$files/$archive" index.json | grep -qF "\"$image\""
  grep -q " $archive\$" "$files/SHA256SUMS"
done

rpm --root "$root" --install --nodeps "$files"/*."$(uname -m)".rpm
rpm --root "$root" --verify --nodeps honeyant honeyant-gateway
chroot "$root" honeyant --version
rpm --root "$root" --erase honeyant honeyant-gateway
test ! -e "$root/usr/share/doc/honeyant"

mkdir "$root/in"
cp "$files"/*_"$arch".deb "$root/in"
cat >"$root/in/run" <<'END'
set -eu
dpkg -i /in/*.deb
dpkg-query -Wf '${Homepage}\n' honeyant | grep /someone/ants
honeyant --version
honeyant gateway --version
honeyant completion bash >/dev/null
test -s /usr/lib/systemd/system/honeyant.service
test -s /usr/lib/systemd/system/honeyant-holder-.service.d/honeyant.conf
test -s /etc/needrestart/conf.d/honeyant.conf
test -s /usr/share/doc/honeyant/licences.txt
honeyant demo
apt-get purge -y honeyant honeyant-gateway >/dev/null
if find / -xdev -name '*honeyant*' -not -path '/in/*' -not -path '/proc/*' | grep .; then echo "is left of the packages" && exit 1; fi
END
ip link set lo up
mount -t tmpfs tmpfs "$root/tmp"
chroot "$root" "${as_root[@]}" sh /in/run
