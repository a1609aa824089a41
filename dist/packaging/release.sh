#!/usr/bin/env bash
# Makes the files of a release in bin/release: static programs, packages, images, the CSI driver, install.sh, checksums and their signature.
# `make release` says VERSION (such as 0.2.0 or 0.1.0+12.gabcdef), REPOSITORY, REGISTRY, LDFLAGS, ARCHS and KEY, a private key of ssh.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=$PWD/dist/packaging out=$PWD/bin/release work=$PWD/bin/packaging
number=${VERSION%%+*} metadata=
[ "$number" = "$VERSION" ] || metadata=${VERSION#*+}
[ -z "$metadata" ] || export REGISTRY=localhost # only a tag is published, so no registry has these images
export CGO_ENABLED=0
time=$(git log -1 --format=%cI 2>/dev/null || date -Iseconds)
# The public key goes into install.sh, without its comment. A bad KEY fails before the long build.
public=
if [ -n "${KEY:-}" ]; then
  KEY=$(realpath "$KEY")
  public=$(ssh-keygen -y -f "$KEY" | cut -d ' ' -f 1,2)
fi
rm -rf "$out" "$work"
mkdir -p "$out" "$work/tools"
echo "Building the tools for packages"
(cd "$here" && go build -o "$work/tools/packaging" . && go build -o "$work/tools/nfpm" github.com/goreleaser/nfpm/v2/cmd/nfpm)
native=$(go env GOHOSTARCH)

# texts PROGRAM: what is the same for all processors, as a program that runs here tells it.
texts() {
  local run=$out/$1-linux-$native to=$work/$1
  [ -e "$run" ] || { run=$work/tools/$1 && go build -o "$run" "./cmd/$1"; }
  mkdir -p "$to"/{bin,man,doc,bash,fish,zsh,systemd,openrc}
  "$work/tools/packaging" man "$run" "$to/man"
  [ "$1" != honeyant ] || rm "$to/man/honeyant-gateway.1.gz" # the gateway's package has the page of that program
  "$run" completion bash >"$to/bash/$1"
  "$run" completion fish >"$to/fish/$1.fish"
  "$run" completion zsh >"$to/zsh/_$1"
  cp LICENSE README.md CHANGELOG.md "$to/doc"
  "$work/tools/packaging" licences "$run" "$to/doc/licences.txt"
  if [ "$1" = honeyant-gateway ]; then
    { printf '\nxterm.js\n\n'; cat gateway/terminal/xterm/LICENSE; } >>"$to/doc/licences.txt"
  fi
}

# fill FILE NAME DESCRIPTION RESTART ARCH KIND: a template of this directory.
fill() {
  local version_metadata=$metadata prerelease=
  if [ "$6" = apk ] && [ -n "$metadata" ]; then # Alpine counts commits only so
    version_metadata='' prerelease=git${metadata%%.*}
  fi
  sed -e "s|^#$2 | |" -e "s|@NAME@|$2|g" -e "s|@DESCRIPTION@|$3|" -e "s|@RESTART@|$4|" -e "s|@ARCH@|$5|" -e "s|@VERSION@|$number|" \
    -e "s|@METADATA@|$version_metadata|" -e "s|@PRERELEASE@|$prerelease|" -e "s|@TIME@|$time|" \
    -e "s|@REPOSITORY@|$REPOSITORY|" "$here/$1"
}

# pack PROGRAM DESCRIPTION RESTART UNIT...
pack() {
  local name=$1 about=$2 restart=$3 arch kind file
  shift 3
  texts "$name"
  for file in "$@"; do sed 's|/usr/local/bin/|/usr/bin/|' "dist/$file" >"$work/$name/systemd/$file"; done
  install -m 0644 dist/honeyant-holder.conf dist/needrestart.conf "$work/$name"
  [ ! -e "dist/$name.openrc" ] || sed 's|/usr/local/bin/|/usr/bin/|' "dist/$name.openrc" >"$work/$name/openrc/$name"
  for arch in $ARCHS; do
    cp "$out/$name-linux-$arch" "$work/$name/bin/$name"
    for kind in deb rpm apk; do
      for file in nfpm.yaml after-install.sh before-remove.sh; do fill $file "$name" "$about" "$restart" "$arch" $kind >"$work/$name/$file"; done
      (cd "$work/$name" && "$work/tools/nfpm" package -f nfpm.yaml -p $kind -t "$out") >/dev/null
    done
  done
}

for arch in $ARCHS; do
  for program in honeyant honeyant-gateway; do
    echo "Building $program for $arch"
    GOARCH=$arch go build -ldflags "$LDFLAGS" -o "$out/$program-linux-$arch" "./cmd/$program"
  done
done
pack honeyant "One POSIX file system on a handful of machines" "systemctl restart honeyant, when honeyant status finds nothing wrong" \
  honeyant.service honeyant-mount@.service
pack honeyant-gateway "Serves sites and applications over HTTPS" "honeyant-gateway upgrade" honeyant-gateway.service honeyant-gateway.socket
for arch in $ARCHS; do
  echo "Packing the image for $arch"
  LICENCES=$work/tools/packaging dist/container/build.sh "$out" "$arch" "$out"/honeyant{,-gateway}-linux-"$arch"
done
dist/kubernetes/build.sh "$out" "$work/tools/packaging"

sed -e "s|^key=.*|key='$public'|" -e "s|^release=.*|release='$REPOSITORY/releases/download/v$VERSION'|" "$here/install.sh" >"$out/install.sh"
chmod 755 "$out/install.sh"
cd "$out"
sha256sum -- * >"$work/SHA256SUMS"
mv "$work/SHA256SUMS" .
if [ -n "$public" ]; then
  ssh-keygen -q -Y sign -f "$KEY" -n honeyant-release SHA256SUMS
else
  echo "Not signed: say make release KEY=FILE, a private key of ssh-keygen"
fi
rm -rf "$work"
ls -l
