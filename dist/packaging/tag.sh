#!/usr/bin/env bash
# tag.sh VERSION: folds the changelog, closes the open format level, points the README to the release, commits and tags.
# make says REPOSITORY.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=$1
fail() { echo "make prepare-release: $*" >&2 && exit 1; }

[[ $version =~ ^(0|[1-9][0-9]*)(\.(0|[1-9][0-9]*)){2}$ ]] || fail "say the new version as three numbers, such as NEXT=1.2.0"
if tagged=$(git rev-parse -q --verify "refs/tags/v$version^{commit}"); then
  [ "$tagged" = "$(git rev-parse HEAD)" ] || fail "v$version exists already: choose a higher version"
  exit 0 # an earlier run came this far
fi
last=$(awk '/^## / { print $2; exit }' CHANGELOG.md)
printf '%s\n' "$last" "$version" | sort -CuV || fail "$version is not higher than the last release, $last"
[ -z "$(git status --porcelain)" ] || fail "the checkout has changes: commit or remove them"
compgen -G 'changelog/unreleased/*.md' >/dev/null || fail "changelog/unreleased is empty, so there is nothing to release"
level=$(sed -n 's/^| \([0-9]*\) | open: .*/\1/p' doc/format/README.md)
[ -z "$level" ] || [ "${version%.*}" != "${last%.*}" ] || fail "format level $level is new, so raise the second number"

# The checkout was clean, so this undoes only the edits below.
trap 'git reset -q --hard' EXIT

# edit FILE ARGUMENT...: runs sed on a file, which must change.
edit() {
  sed -i "${@:2}" "$1"
  ! git diff --quiet -- "$1" || fail "$1 lacks the line for: ${*:2}"
}

# section KIND TITLE
section() {
  local files
  mapfile -t files < <(git ls-files "changelog/unreleased/$1-*.md")
  [ ${#files[@]} -gt 0 ] || return 0
  printf '### %s\n\n' "$2"
  awk 'NF { print (FNR == 1 ? "* " : "  ") $0 }' "${files[@]}"
  echo
  git rm -q "${files[@]}"
}

notes=$(
  printf '## %s (%s)\n\n' "$version" "$(LC_ALL=C date -u '+%-d %B %Y')"
  section upgrade 'Upgrade notes'
  section safety 'Data-safety fixes'
  section new New
  section fixed Fixed
)
left=$(git ls-files changelog/unreleased)
[ -z "$left" ] || fail "$left: begin the name with upgrade-, safety-, new- or fixed-"
above=$(awk '/^## / { print NR - 1; exit }' CHANGELOG.md)
edit CHANGELOG.md "${above}r /dev/stdin" <<<"$notes"$'\n'

if [ -n "$level" ]; then
  edit doc/format/README.md "s/^| $level | open: /| $level | what release $version reads and writes: /"
  edit doc/reference/older-releases.md "s/^| $level | the next |/| $level | $version |/"
  edit internal/rpc/wire/level.go "s|// open: no release has it yet|// what release $version reads and writes|"
fi

ways=$(sed "s|@FILES@|$REPOSITORY/releases/latest/download|" dist/packaging/ways-in.md)
edit README.md -e '/^<!-- release -->/r /dev/stdin' -e '/^<!-- release -->/,/^<!-- end of release -->/{/^<!--/!d}' \
  <<<"The newest release is [$version]($REPOSITORY/releases)."$'\n\n'"$ways"
sed -i '/^No release is published yet\.$/d' doc/guides/install.md

git commit -qam "release: $version"
git tag -a "v$version" -m "Honeyant $version"
echo "Tagged v$version."
