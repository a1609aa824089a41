#!/usr/bin/env bash
# record.sh VERSION: records the release that HEAD is, so that tests hold later versions to its stored data.
# This is a commit after the tag, because it names the tagged one.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=$1 commit=$(git rev-parse HEAD) list=test/internal/released/released.go

level=$(sed -n "s/^| \([0-9]*\) | what release $version reads and writes.*/\1/p" doc/format/README.md)
if [ -n "$level" ]; then
  grep -qF "$commit" $list || sed -i "/^var All = /,/^}/ s/^}/\t{\"$version\", $level, \"$commit\"},\n}/" $list
  make --no-print-directory suite NAME=stored STORED="$level=$commit"
fi
git add test/upgrade/testdata test/systemd/testdata $list
git diff --cached --quiet || git commit -qm "test: hold later versions to release $version"
echo "Nothing is pushed. To publish it: git push --atomic origin HEAD v$version"
