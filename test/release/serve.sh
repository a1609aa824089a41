#!/usr/bin/env bash
# serve.sh DIRECTORY COMMAND...: while the command runs, serves DIRECTORY/www at 127.0.0.1:8000 and the images
# in DIRECTORY/registry at 127.0.0.1:5000. Run it in a network namespace of its own.
set -euo pipefail
ip link set lo up
busybox httpd -f -p 127.0.0.1:8000 -h "$1/www" &
servers=($!)
# It logs an error whenever a client asks whether it has a layer already.
docker-registry serve /dev/stdin 2> >(grep -v 'blob unknown' >&2) <<END &
version: 0.1
log: {level: error, accesslog: {disabled: true}}
http: {addr: "127.0.0.1:5000"}
storage: {filesystem: {rootdirectory: "$1/registry"}}
END
servers+=($!)
trap 'kill "${servers[@]}"' EXIT
for port in 8000 5000; do
  curl -s --retry 120 --retry-delay 1 --retry-connrefused -o /dev/null "http://127.0.0.1:$port/"
done
"${@:2}"
