#!/usr/bin/env bash
# Builds the files beside this script from npm's packages. With --check it only compares them.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
for package in xterm@6.0.0 addon-fit@0.11.0; do
  mkdir "${package%@*}"
  tar -xzf "$(npm pack --loglevel=error --ignore-scripts "@xterm/$package")" -C "${package%@*}" --strip-components=1
done
cat xterm/LICENSE addon-fit/LICENSE >LICENSE
{
  echo '/*' && cat LICENSE && echo '*/'
  grep -hv '^//# sourceMappingURL' xterm/lib/xterm.js addon-fit/lib/addon-fit.js
} >xterm.min.js
cp xterm/css/xterm.css .
for file in LICENSE xterm.min.js xterm.css; do
  if [ "${1:-}" != --check ]; then
    cp "$file" "$here/"
  elif ! cmp "$file" "$here/$file"; then
    echo "$file differs from npm's; run: make suite NAME=xterm" >&2
    exit 1
  fi
done
