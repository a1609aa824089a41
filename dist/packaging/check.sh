#!/usr/bin/env bash
# Makes a signed release for this machine's processor and uses it as people do: install.sh, and the .deb in a Debian where nothing else
# is installed, with the demo. Needs root, /dev/fuse and debootstrap.
set -euo pipefail
cd "$(dirname "$0")/../.."
suite=${SUITE:-bookworm}
arch=$(go env GOHOSTARCH)
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
debootstrap --variant=minbase "$suite" "$work/root" >"$work/log" 2>&1 & # mostly waits for the network
ssh-keygen -q -t ed25519 -N '' -C "the publisher's key" -f "$work/key"
make release ARCHS="$arch" KEY="$(realpath --relative-to=. "$work/key")"

echo "=== install.sh"
export INSTALL_DIR=$work/bin
sh bin/release/install.sh
cp -r bin/release "$work/bad"
echo >>"$work/bad/honeyant-linux-$arch"
if sh "$work/bad/install.sh"; then echo "a changed program is installed" && exit 1; fi
(cd "$work/bad" && sha256sum "honeyant-linux-$arch" >SHA256SUMS)
if sh "$work/bad/install.sh"; then echo "changed checksums are believed" && exit 1; fi

echo "=== the image"
tar -xOf "bin/release/honeyant-image-$arch.tar" manifest.json | grep -qF "$(sed -n 's/^ *image: //p' bin/release/compose.yaml):latest"
grep -q " honeyant-image-$arch.tar\$" bin/release/SHA256SUMS

echo "=== the CSI driver"
image=$(sed -n 's/^ *image: "\(.*\)"/\1/p' bin/release/honeyant-csi.yaml | sort -u)
tar -xOf bin/release/honeyant-csi.tar index.json | grep -qF "\"$image\""
grep -q ' honeyant-csi.tar$' bin/release/SHA256SUMS
image=$(sed -n 's/^ *image: "\(.*\)"/\1/p' bin/release/honeyant.yaml | grep -vF "$image" | sort -u)
tar -xOf "bin/release/honeyant-image-$arch.tar" index.json | grep -qF "\"$image\""

echo "=== packages in a clean Debian $suite"
wait $! || { tail -n 20 "$work/log" && exit 1; }
mkdir "$work/root/in"
if command -v rpm >/dev/null; then
  rpm --root "$work/root" --install --nodeps bin/release/*.rpm
  rpm --root "$work/root" --verify --nodeps honeyant honeyant-gateway
  chroot "$work/root" honeyant --version
  rpm --root "$work/root" --erase honeyant honeyant-gateway
  test ! -e "$work/root/usr/share/doc/honeyant"
fi
cp bin/release/*.deb "$work/root/in"
cat >"$work/root/in/run" <<'END'
set -eu
dpkg -i /in/*.deb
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
# Mounts, processes and the network of its own end with it.
unshare --mount --pid --net --fork --kill-child --propagation private sh -euc '
  ip link set lo up
  mount -t proc proc "$1/proc"
  mount --bind /dev "$1/dev"
  mount -t tmpfs tmpfs "$1/tmp"
  exec chroot "$1" env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root sh /in/run' sh "$work/root"
