#!/usr/bin/env bash
# lint-scripts.sh: checks the shell, Python and JavaScript files that were added after 0.2.0.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
status=0

new_files() { git diff -z --name-only --diff-filter=A 0854be5dac1f -- "$@"; }

eslint=10.17.0
[[ $(node --version) != v18.* ]] || eslint=9.39.1 # Debian 12's Node.js is too old for 10
# There is no rule on unused or undefined names, because a page joins its scripts into one.
rules='{eqeqeq: [2, smart], no-var: 2, prefer-const: 2, no-eval: 2, no-unreachable: 2,
  no-fallthrough: 2, no-dupe-keys: 2, no-const-assign: 2, no-cond-assign: 2}'

new_files '*.sh' | xargs -0 shellcheck .ci/run .ci/tools || status=1
new_files '*.py' | xargs -0r ruff check --no-cache --extend-select ANN || status=1
# words.js is as old as 0.2.0, but git cannot follow its move.
new_files '*.js' ':!*.min.js' ':!drive/web/words.js' |
  xargs -0r npx --yes "eslint@$eslint" --no-config-lookup --rule "${rules//$'\n'/}" || status=1
exit "$status"
