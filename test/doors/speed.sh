#!/usr/bin/env bash
# Compares S3 with versitygw and SFTP with OpenSSH; `make suite NAME=doors-speed` runs it. Prints the medians of
# three interleaved rounds: seconds, and processor seconds of the servers.
# Needs: rclone versitygw sftp sshd.
. "$(dirname "$0")/common.sh"
mkdir -p local/pot other/pot "$files/pot" small control2 /run/sshd
head -c 128M /dev/urandom >big
head -c 8000K /dev/urandom | split -b 16K - small/

sed -e "s|$files|$work/local|; s|:$sftp_port|:$((port + 4))|; s|^$url.*|http://127.0.0.1:$((port + 3)) {|" Caddyfile >Caddyfile2
"$top/bin/honeyant-gateway" --control "$work/control2" run --config Caddyfile2 >log2 2>&1 &
declare -A pids=([colony]="$gateway $DAEMONS" [local]=$!) ports=([colony]=$((port + 1)) [local]=$((port + 3)) [other]=$((port + 5)))
versitygw --access "$AWS_ACCESS_KEY_ID" --secret "$AWS_SECRET_ACCESS_KEY" --port "127.0.0.1:$((port + 5))" posix other >log3 2>&1 &
pids[other]=$!
/usr/sbin/sshd -D -f /dev/null -h "$work/id" -o "ListenAddress 127.0.0.1:$((port + 6))" -o "AuthorizedKeysFile $work/id.pub" \
  -o StrictModes=no -o PidFile=none -o AuthenticationMethods=publickey -o "Subsystem sftp internal-sftp -d $work/other" &
pids[other]+=" $!"
for server in local other; do await curl -s "http://127.0.0.1:${ports[$server]}"; done

s3() {
  rclone -q --s3-provider Other --s3-endpoint "http://127.0.0.1:${ports[$server]}" --s3-access-key-id "$AWS_ACCESS_KEY_ID" --s3-secret-access-key "$AWS_SECRET_ACCESS_KEY" \
    --s3-no-check-bucket --s3-no-head --s3-disable-checksum --ignore-checksum --use-server-modtime --s3-upload-cutoff 16M --transfers 8 "$@"
}
batch() {
  local user=anna
  [ "$server" != other ] || user=$(id -un)
  sftp -q -F ssh_config -c aes128-gcm@openssh.com -P $((ports[$server] + 1)) -b - "$user@server" <<<"$*"
}
ticks() { for pid in ${pids[$server]}; do cat "/proc/$pid/stat"; done | awk '{n += $14 + $15 + $16 + $17} END {print n}'; }
measure() {
  for server in colony local other; do
    local before=$(ticks) began=$(date +%s%3N)
    "${@:2}" >/dev/null
    local took=$(($(date +%s%3N) - began))
    sleep 0.1 # sshd counts a child when it has ended
    echo "$took $((10 * ($(ticks) - before)))" | tee -a "result $1, $server" | sed "s/^/$1, $server, ms: /" >&2
    rm -rf back
  done
}

for round in 1 2 3; do
  if [ "${ONLY:-s3}" = s3 ]; then
    measure "S3 put big" s3 copyto big ":s3:pot/big$round"
    measure "S3 get big" s3 cat ":s3:pot/big$round"
    measure "S3 copy big" s3 copyto ":s3:pot/big$round" ":s3:pot/copy$round"
    measure "S3 put small" s3 copy small ":s3:pot/small$round"
    measure "S3 get small" s3 copy ":s3:pot/small$round" back
  fi
  if [ "${ONLY:-sftp}" = sftp ]; then
    measure "SFTP put big" batch put -f big "big$round"
    measure "SFTP get big" batch get "big$round" back
    measure "SFTP put small" batch put -fr small "small$round"
    measure "SFTP get small" batch get -r "small$round" back
  fi
done
median() { cut -d' ' -f"$1" "$2" | sort -n | awk 'NR == 2 {printf "%.2f", $1 / 1000}'; }
printf '| seconds (processor seconds) | %s | %s | %s |\n|---|---|---|---|\n' 'versitygw or OpenSSH' 'gateway, local directory' 'gateway, colony of three'
for f in result*other; do
  row=${f%, other}
  printf '| %s |' "${row#result }"
  for server in other local colony; do printf ' %s (%s) |' "$(median 1 "$row, $server")" "$(median 2 "$row, $server")"; done
  echo
done
grep VmHWM "/proc/$gateway/status"
