#!/usr/bin/env bash
# build.sh DIRECTORY [LICENCES]: writes the CSI driver's image, both manifests and the manual's example there.
# make says VERSION, REGISTRY, LDFLAGS and ARCHS.
# LICENCES is the program of dist/packaging: a release has the licences of all modules in its image.
set -euo pipefail
mkdir -p "$1"
out=$(realpath "$1") licences=${2:-}
cd "$(dirname "$0")/../.."
image=$REGISTRY/honeyant-csi:${VERSION//+/_} # a tag cannot have a plus
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
layers=()
for arch in $ARCHS; do
  echo "Building honeyant-csi for $arch"
  CGO_ENABLED=0 GOARCH=$arch go build -ldflags "$LDFLAGS" -o "$work/$arch/honeyant-csi" ./cmd/honeyant-csi
  cp LICENSE "$work/$arch"
  [ -z "$licences" ] || "$licences" licences "$work/$arch/honeyant-csi" "$work/$arch/licences.txt"
  layers+=("$arch=$work/$arch")
done
go run ./dist/tools/ociimage "$out/honeyant-csi.tar" "$image" /honeyant-csi "${layers[@]}"
sed "s|@IMAGE@|$image|" dist/kubernetes/honeyant-csi.yaml >"$out/honeyant-csi.yaml"
# The other manifest is the daemons' opening comment, the driver with its namespace, and the daemons.
{
  sed '/^---/,$d' dist/kubernetes/daemons.yaml
  sed '/^#/d' "$out/honeyant-csi.yaml"
  sed -n '/^---/,$p' dist/kubernetes/daemons.yaml
} | sed "s|@DAEMON@|${image/-csi:/:}|" >"$out/honeyant.yaml"
dist/packaging/block.sh yaml 1 doc/access/kubernetes.md >"$out/example.yaml"
