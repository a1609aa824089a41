#!/bin/sh
# block.sh LANGUAGE NUMBER PAGE: prints a fenced block of a Markdown page, counted from 1 among those of its language.
set -eu
awk -v fence="\`\`\`$1" -v number="$2" '
  inside && /^```/ { exit }
  inside { print }
  $0 == fence && ++seen == number { inside = 1 }
  END { if (!inside) { print FILENAME " has no block " number " that begins with " fence >"/dev/stderr"; exit 1 } }' "$3"
