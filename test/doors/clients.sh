#!/usr/bin/env bash
# What S3 and SFTP clients do with a colony; `make suite NAME=doors` runs it. Results are read on another node.
# A client gets an address, a key and the certificate's authority. Other settings only add cases.
# Needs: aws boto3 rclone restic s3cmd sftp scp sshfs git curl chromium.
. "$(dirname "$0")/common.sh"
aws() { command aws --endpoint-url "$url" --ca-bundle "$ca" "$@"; }
s3cmd() { command s3cmd -q --host="127.0.0.1:$port" --host-bucket="127.0.0.1:$port" --ca-certs="$ca" --access_key="$AWS_ACCESS_KEY_ID" --secret_key="$AWS_SECRET_ACCESS_KEY" "$@"; }
sftp() { printf '%s\n' "$@" | command sftp -q -F ssh_config ${limit:+-l $limit} -b - colony >/dev/null; }
rclone() { command rclone -q --retries 1 --low-level-retries 1 "$@"; }
signed() { curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"; }

mkdir -p tree/写真
cp -r "$top/doc" tree/
head -c 40000000 /dev/urandom >tree/big
echo honey >'tree/写真/a b+c%d&e.txt'
: >tree/empty

say "AWS CLI"
aws s3 mb s3://pot >/dev/null
aws s3 sync --only-show-errors tree s3://pot/aws
aws s3 mv --only-show-errors --recursive s3://pot/aws s3://pot/moved
diff -r tree "$elsewhere/pot/moved"
test ! -e "$elsewhere/pot/aws"
aws s3 sync --only-show-errors --page-size 7 s3://pot/moved back
diff -r tree back
curl -sf --cacert "$ca" "$(aws s3 presign s3://pot/moved/big)" | cmp - tree/big
curl -sf --cacert "$ca" -u "anna:$password" "$url/pot/moved/big" | cmp - tree/big

say "boto3"
for python in python3 /usr/bin/python3; do "$python" -c 'import boto3' 2>/dev/null && break; done
AWS_CA_BUNDLE=$ca "$python" "$top/test/doors/boto.py" "$url" "$elsewhere"
"$python" "$top/test/doors/boto.py" "$plain" "$elsewhere"

say "s3cmd"
s3cmd sync tree/ s3://pot/s3cmd/
s3cmd info s3://pot/s3cmd/big >/dev/null
s3cmd sync s3://pot/s3cmd/ again/
diff -r tree again
s3cmd del -r s3://pot/s3cmd/
test ! -e "$elsewhere/pot/s3cmd"

say "rclone, by S3 and SFTP"
rclone config create s3 s3 provider=Other endpoint="$url" env_auth=true >/dev/null
rclone config create sftp sftp host=127.0.0.1 port="$sftp_port" user=anna pass="$password" --obscure >/dev/null
for remote in s3 sftp; do
  rclone sync tree "$remote:pot/$remote"
  diff -r tree "$elsewhere/pot/$remote"
done
rclone check --download s3:pot/sftp sftp:pot/s3
[ "$(rclone md5sum s3:pot/s3 | sort)" = "$(rclone md5sum tree | sort)" ]
rclone copy --s3-upload-cutoff 10M tree/big s3:pot/in-parts
cmp tree/big "$elsewhere/pot/in-parts/big"
[ "$(rclone md5sum s3:pot/in-parts)" = "$(rclone md5sum tree/big)" ]

say "restic, which signs each chunk over plain HTTP"
export RESTIC_PASSWORD=secret RESTIC_REPOSITORY=s3:$plain/backup
restic -q init >/dev/null
restic -q backup tree
restic -q -r "s3:$url/backup" check --read-data
restic -q restore latest --target restored
diff -r tree restored/tree
aws s3 rb --force s3://backup >/dev/null

say "sftp and scp"
sftp 'put -fpr tree up' 'rename up down' 'df' 'ls -l' 'get -r down'
diff -r tree down
scp -q -F ssh_config -r tree colony:scp
diff -r tree "$elsewhere/scp"

say "sshfs, across a reload"
mkdir sshfs
sshfs -F "$work/ssh_config" -o idmap=user colony: sshfs
cp -a tree/doc sshfs/
sed -i 's/^\ts3 /\theader X-Changed yes\n&/' Caddyfile
gw reload >/dev/null
(cd sshfs/doc && git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm all && git gc -q)
umount sshfs
git -C "$elsewhere/doc" fsck --no-progress

say "a browser"
HONEYANT_DRIVE=127.0.0.1:$port "$top/bin/doors.test" -test.v

say "the gateway is killed during uploads"
upload=(--bucket pot --key parts --output text)
upload+=(--upload-id "$(aws s3api create-multipart-upload "${upload[@]}" --query UploadId)")
etag=$(aws s3api upload-part "${upload[@]}" --part-number 1 --body tree/big --query ETag)
signed -T id.pub "$plain/pot/kept"
signed --limit-rate 2M -T tree/big "$plain/pot/kept" || true &
limit=16000 sftp 'put tree/big broken' 2>/dev/null || true &
await test -s "$files/broken"
await sh -c "test -s $files/pot/.honeyant-dav-*"
piece() { curl -sf -u "anna:$password" -H 'X-Drive: 1' -d "$2" "$plain/pieces?drive=upload&size=8&time=0&offset=$1" >/dev/null; }
piece 0 honey
kill -9 "$gateway"
wait 2>/dev/null
start
cmp id.pub "$elsewhere/pot/kept"

say "the gateway is upgraded during an upload"
limit=100000 sftp 'put tree/big during' &
client=$!
await test -s "$files/during"
gw upgrade >/dev/null
wait "$client"
cmp tree/big "$elsewhere/during"

say "the uploads go on"
aws s3api complete-multipart-upload "${upload[@]}" --multipart-upload "Parts=[{PartNumber=1,ETag=$etag}]" >/dev/null
sftp 'reput tree/big broken'
signed -T tree/big "$plain/pot/new/last"
piece 5 ant
say "their node is killed"
kill -9 "${DAEMONS%% *}"
[ "$(cat "$elsewhere/pieces")" = honeyant ]
for name in pot/parts broken pot/new/last; do cmp tree/big "$elsewhere/$name"; done
say "all passed"
