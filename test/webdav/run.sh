#!/usr/bin/env bash
# run.sh: what WebDAV clients do with the files of a colony. test/on-colony.sh runs it, `make suite NAME=webdav` both.
# Needs: litmus rclone restic cadaver davfs2 curl python3.
set -euo pipefail
trap 'echo "FAILED: line $LINENO" >&2' ERR
top=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d /tmp/honeyant-webdav-XXXXXX)
port=$((30000 + RANDOM % 10000))
url=https://localhost:$port
export HONEYANT_GATEWAY_DIR=$work/control XDG_DATA_HOME=$work/data XDG_CONFIG_HOME=$work/config HOME=$work
gateway=
end() {
  umount -l "$work/drive" 2>/dev/null || true
  [ -z "$gateway" ] || { kill "$gateway" 2>/dev/null && wait "$gateway" || true; }
  rm -rf "$work"
}
trap end EXIT
say() { printf '%s  %s\n' "$(date +%T)" "$*"; }
must() { "$@" >"$work/out" 2>&1 || { say "FAILED: $*"; tail -40 "$work/out"; tail -5 "$work/log" | cut -c1-700; exit 1; }; }

mkdir "$work/control" "$COLONY/m1/files"
"$top/bin/honeyant-gateway" run --site "localhost:$port" --internal --dav "$COLONY/m1/files" --users "$work/users" --user anna 2>"$work/log" &
gateway=$!
until curl -ks -o /dev/null "$url"; do sleep 0.2; done
password=$(grep -o 'anna is  [^ ]*' "$work/log" | cut -c10-)
ca=$work/data/caddy/pki/authorities/local/root.crt
dav() { curl -sf --cacert "$ca" -u "anna:$password" "$@"; }

say "nobody gets in without a password"
for method in GET PUT DELETE PROPFIND MKCOL; do
  [ "$(curl -s --cacert "$ca" -o /dev/null -w '%{http_code}' -X "$method" "$url/x")" = 401 ] || { say "FAILED: $method"; exit 1; }
done

say "what an attacker would try first"
printf '<script>fetch("/x", {method: "DELETE"})</script>' >"$work/index.html"
dav -T "$work/index.html" "$url/index.html" -o /dev/null
dav "$url/" | grep -q fetch && { say "FAILED: an uploaded page is the site's own"; exit 1; }
dav -I "$url/index.html" | grep -qi '^content-security-policy: sandbox'
for path in /../files/ /%2e%2e/files/ /..%2ffiles/; do
  [ "$(curl -s --path-as-is --cacert "$ca" -u "anna:$password" -o /dev/null -w '%{http_code}' "$url$path")" = 404 ] || { say "FAILED: $path"; exit 1; }
done
[ "$(curl -s --cacert "$ca" -u "anna:$password" -o /dev/null -w '%{http_code}' -X PROPFIND -H 'Depth: infinity' "$url/")" = 403 ]
guess() { curl -s --cacert "$ca" -u "otto:$1" -o /dev/null -w '%{http_code}' "$url/"; }
for i in $(seq 10); do [ "$(guess "$i")" = 401 ]; done
[ "$(guess 11)" = 429 ]

say "litmus: all but what package webdav does not have (shared locks, one wrong namespace)"
(cd "$work" && litmus -k "$url/" anna "$password" >"$work/litmus" 2>&1) || true
fails=$(grep -o '^ *[0-9]*\. [a-z_0-9]*\.* FAIL\|\. [a-z_0-9]*\.* FAIL' "$work/litmus" | grep -o '[a-z][a-z_0-9]*' | sort -u | tr '\n' ' ')
[ "$fails" = "lock_shared propfind_invalid2 " ] || { say "FAILED: $fails"; grep -v 'pass$' "$work/litmus"; exit 1; }

say "rclone: 200 files there and back, with their times, and one of 100 MB"
python3 - "$work/tree" <<'P'
import os, random, sys
r = random.Random(7)
for i in range(200):
    d = f"{sys.argv[1]}/d {i % 20}/ä{i % 7}"
    os.makedirs(d, exist_ok=True)
    with open(f"{d}/f#{i}%20 é.bin", "wb") as f: f.write(r.randbytes(r.choice([0, 10, 5000, 70000])))
    os.utime(f.name, (0, 1_000_000_000 + i * 1000))
with open(f"{sys.argv[1]}/large", "wb") as f:
    for _ in range(100): f.write(r.randbytes(1_000_000))
P
export RCLONE_CONFIG=$work/rclone.conf RCLONE_CA_CERT=$ca RESTIC_PASSWORD=x RESTIC_CACHE_DIR=$work/restic
must rclone config create colony webdav url="$url" vendor=owncloud user=anna pass="$password" --obscure
must rclone copy --transfers 8 "$work/tree" colony:tree
must diff -r "$work/tree" "$COLONY/m2/files/tree"
must rclone copy colony:tree "$work/back"
must diff -r "$work/tree" "$work/back"
must rclone sync -v "$work/tree" colony:tree
grep -q 'Copied' "$work/out" && { say "FAILED: times were not kept"; exit 1; }
must rclone move colony:tree colony:moved
[ ! -e "$COLONY/m3/files/tree" ] || rmdir "$COLONY/m3/files/tree"
must diff -r "$work/tree" "$COLONY/m3/files/moved"

say "restic through rclone: back up, check all bytes, restore"
must restic -q -r rclone:colony:backup init
must restic -q -r rclone:colony:backup backup "$work/tree"
must restic -q -r rclone:colony:backup check --read-data
must restic -q -r rclone:colony:backup restore latest --target "$work/restored"
must diff -r "$work/tree" "$work/restored$work/tree"

say "cadaver: put, copy, lock, get"
printf 'machine localhost\nlogin anna\npassword %s\n' "$password" >"$work/.netrc"
printf 'y\nput %s/tree/large a\ncopy a b\nlock b\nunlock b\nget b %s/b\nquit\n' "$work" "$work" >"$work/cadaver"
script -qc "cadaver $url/" /dev/null <"$work/cadaver" >"$work/out" # it asks a terminal about the certificate
must cmp "$work/tree/large" "$work/b"
must cmp "$work/tree/large" "$COLONY/m2/files/a"

say "davfs2: a drive like any other"
mkdir "$work/drive"
printf '%s/ anna %s\n' "$url" "$password" >"$work/secrets" && chmod 600 "$work/secrets"
printf 'trust_ca_cert %s\nask_auth 0\ndelay_upload 0\nsecrets %s\n' "$work/ca.pem" "$work/secrets" >"$work/davfs2.conf"
chmod 755 "$work"
install -m 644 "$ca" "$work/ca.pem" # davfs2 reads it as a user of its own
must mount -t davfs -o "conf=$work/davfs2.conf" "$url/" "$work/drive"
must cp -r "$work/tree/d 3" "$work/drive/copied"
echo one >"$work/drive/note"; echo two >>"$work/drive/note"
mv "$work/drive/note" "$work/drive/renamed"
must umount "$work/drive"
must diff -r "$work/tree/d 3" "$COLONY/m2/files/copied"
[ "$(cat "$COLONY/m2/files/renamed")" = "$(printf 'one\ntwo')" ] || { say "FAILED: renamed"; exit 1; }

# With HTTP/2 curl 7.88 does not see an answer that comes before the end of an upload.
put() { curl -s --http1.1 --cacert "$ca" -u "anna:$password" -o /dev/null -w '%{http_code}' -T "$@"; }
say "ranges, conditions, and an upload that breaks off"
etag=$(dav -I "$url/a" | tr -d '\r' | sed -n 's/^[Ee][Tt][Aa][Gg]: //p')
[ "$(dav -r 1000000-1000009 "$url/a" | cksum)" = "$(tail -c +1000001 "$work/tree/large" | head -c 10 | cksum)" ]
[ "$(dav -o /dev/null -w '%{http_code}' -H "If-None-Match: $etag" "$url/a")" = 304 ]
[ "$(put "$work/b" -H 'If-Match: "old"' "$url/a")" = 412 ]
put "$work/b" --limit-rate 20M --max-time 2 "$url/a" >"$work/out" && exit 1
must cmp "$work/tree/large" "$COLONY/m2/files/a"
until [ -z "$(find "$COLONY/m2/files" -name '.honeyant-dav-*')" ]; do sleep 0.1; done

say "a colony that is not mounted any more is not written below its mount point"
"$top/bin/honeyant" umount "$COLONY/m1" --dir "$COLONY/n1"
[ "$(put "$work/.netrc" "$url/lost")" = 503 ]
[ -z "$(ls "$COLONY/m1")" ]
say "all well; the gateway's memory at most: $(awk '/VmHWM/ {print int($2/1024)}' "/proc/$gateway/status") MiB"
