#!/usr/bin/env bash
# build.sh DIRECTORY ARCH HONEYANT [GATEWAY]: packs programs that were built for ARCH into an image there,
# and adds the manual's Compose file. make says VERSION and REGISTRY. LICENCES may name the program of dist/packaging.
set -euo pipefail
mkdir -p "$1"
out=$(realpath "$1") arch=$2
root=$(mktemp -d)
trap 'rm -r "$root"' EXIT
mkdir -p "$root"/{usr/local/bin,usr/share/doc/honeyant,etc/ssl/certs,var/lib/honeyant,run,tmp}
shift 2
for name in honeyant honeyant-gateway; do
  [ $# -gt 0 ] || break
  install "$1" "$root/usr/local/bin/$name"
  [ -z "${LICENCES:-}" ] || "$LICENCES" licences "$1" "$root/usr/share/doc/honeyant/$name-licences.txt"
  shift
done
cd "$(dirname "$0")/../.."
cp LICENSE "$root/usr/share/doc/honeyant"
cp gateway/terminal/xterm/LICENSE "$root/usr/share/doc/honeyant/xterm-licence.txt"
ln -s ../var/lib/honeyant/gateway "$root/etc/honeyant" # sites and users stay in the volume
go run ./dist/tools/roots >"$root/etc/ssl/certs/ca-certificates.crt"
image=$REGISTRY/honeyant tag=${VERSION//+/_} # a tag cannot have a plus
names=$image:$tag,$image:latest
edits=(-e "s|localhost/honeyant|$image|" -e "s/honeyant:VERSION/honeyant:$tag/")
if [ "$REGISTRY" != localhost ]; then
  names+=,localhost/honeyant:latest # for a Compose file from a clone or an older release
  edits+=(-e '/pull_policy: never/d')
fi
# The host's engine would not find a volume driver in here.
go run ./dist/tools/ociimage -cmd container -env 'PATH=/usr/local/bin HONEYANT_IMAGE=yes HONEYANT_DOCKER=off' \
  "$out/honeyant-image-$arch.tar" "$names" /usr/local/bin/honeyant "$arch=$root"
dist/packaging/block.sh yaml 1 doc/guides/containers.md | sed "${edits[@]}" >"$out/compose.yaml"
