#!/usr/bin/env bash
# Publishes bin/release: first the images, then the files that name them. After a failure, run it again.
# make says VERSION, REPOSITORY, REGISTRY and WEBROOT.
set -euo pipefail
cd "$(dirname "$0")/../.."
files=bin/release tag=v$VERSION
fail() { echo "make publish: $*" >&2 && exit 1; }

# Installers and Compose files follow "latest", which must never go back.
newest=$(git tag --list 'v[0-9]*' --sort=-version:refname | sed -n 1p)
[ "$tag" = "$newest" ] || fail "$VERSION is not the highest tag: check that out, without changes"
[ -e $files/SHA256SUMS.sig ] || fail "$files is missing or not signed: run make release KEY=FILE"
(cd $files && sha256sum --check --quiet SHA256SUMS) || fail "$files has changed: run make release again"
if ! grep -qF "'$REPOSITORY/releases/download/$tag'" $files/install.sh || ! grep -qF "\"$REGISTRY/honeyant:$VERSION\"" $files/honeyant.yaml; then
  fail "$files was made for another version, REPOSITORY or REGISTRY: run make release again"
fi

published() {
  if [ -n "$WEBROOT" ]; then
    [ -e "$WEBROOT/releases/download/$tag" ]
  else
    gh release view "$tag" --repo "$REPOSITORY" &>/dev/null
  fi
}
! published || fail "$tag is published already, and a release never changes: make a new one"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# push ARCHIVE NAME:TAG
push() {
  skopeo copy --quiet --all --preserve-digests --retry-times 3 "oci-archive:$1" "docker://$REGISTRY/$2"
  echo "Pushed $REGISTRY/$2"
}
go run ./dist/tools/ociimage join "$work/image.tar" "$REGISTRY/honeyant:$VERSION" $files/honeyant-image-*.tar
push $files/honeyant-csi.tar "honeyant-csi:$VERSION"
push "$work/image.tar" "honeyant:$VERSION"
push "$work/image.tar" honeyant:latest

if [ -n "$WEBROOT" ]; then # the same paths as on GitHub
  mkdir -p "$WEBROOT"/releases/{download,latest}
  rm -rf "$WEBROOT/releases/download/.new"
  cp -r $files "$WEBROOT/releases/download/.new"
  ln -sfn "../download/$tag" "$WEBROOT/releases/latest/download"
  mv "$WEBROOT/releases/download/.new" "$WEBROOT/releases/download/$tag"
else
  {
    printf 'Read the [changelog](%s) before you upgrade.\n\n' "$REPOSITORY/blob/$tag/CHANGELOG.md"
    sed "s|@FILES@|$REPOSITORY/releases/download/$tag|" dist/packaging/ways-in.md
  } >"$work/notes.md"
  gh release create "$tag" --repo "$REPOSITORY" --verify-tag --title "Honeyant $VERSION" --notes-file "$work/notes.md" $files/*
fi
echo "Published $REPOSITORY/releases/download/$tag"
