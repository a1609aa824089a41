# What a fleet's machines are asked to do, as root: sh -c THIS honeyant WORD [ARGUMENT...]. Only what busybox has, too.
set -u
dir=/var/lib/honeyant
added=$dir/added-by-up # lines for `remove`, beside the program and its units
before=$dir/before     # the program from before an upgrade, its unit, and the formats in force then
pid=/run/honeyant.pid  # without a service manager

fail() {
  echo "$*" >&2
  exit 1
}

has() { command -v "$1" >/dev/null 2>&1; }

manager() {
  if [ -d /run/systemd/system ]; then
    echo systemd
  elif [ -d /run/openrc ] && has rc-service; then
    echo openrc
  else
    echo none
  fi
}

# unit prints the file by which the manager starts honeyant.
unit() {
  for file in /etc/systemd/system /usr/local/lib/systemd/system /usr/lib/systemd/system /lib/systemd/system; do
    [ "$(manager)" = systemd ] && [ -e "$file/honeyant.service" ] && echo "$file/honeyant.service" && return
  done
  [ "$(manager)" = openrc ] && [ -e /etc/init.d/honeyant ] && echo /etc/init.d/honeyant
}

# program prints where honeyant is, or belongs.
program() {
  file=$(unit)
  [ -n "$file" ] && file=$(sed -n -e 's/^ExecStart=\([^ ]*\) serve.*/\1/p' -e 's/^command=\(.*\)/\1/p' "$file" | head -n 1)
  [ -n "$file" ] || file=$(command -v honeyant)
  echo "${file:-/usr/local/bin/honeyant}"
}

# owner prints the package to which a file belongs. dpkg -S would read the lists of all packages.
owner() {
  if has dpkg; then
    grep -lFx "$1" /var/lib/dpkg/info/honeyant*.list 2>/dev/null | sed 's|.*/\(.*\)\.list|\1|'
  elif has rpm; then
    rpm -qf --qf '%{NAME}' "$1" 2>/dev/null | grep -v ' '
  elif has apk; then
    apk info -qW "$1" 2>/dev/null
  fi
}

sum() { sha256sum <"$1" | cut -d ' ' -f 1; }

# colony prints what is the same on all members of a colony, and on no other machine.
colony() { [ ! -e $dir/identity/ca.crt ] || sum $dir/identity/ca.crt; }

# look [brief]: with the second word, it does not read the whole program for its sum.
look() {
  file=$(program)
  echo "system $(uname -s)"
  echo "processor $(uname -m)"
  # shellcheck source=/dev/null
  echo "distribution $(. /etc/os-release 2>/dev/null && echo "${PRETTY_NAME:-}")"
  echo "host $(uname -n)"
  echo "machine $(cat /proc/sys/kernel/random/boot_id)-$(stat -c %d-%i /var/lib)"
  echo "manager $(manager)"
  echo "unit $(unit)"
  echo "program $file"
  if [ -x "$file" ] && [ $# = 0 ]; then
    echo "sum $(sum "$file")"
    echo "package $(owner "$file")"
  fi
  [ -e $dir/identity/node.crt ] && [ ! -e $dir/identity/ca.key ] && echo "member yes"
  echo "colony $(colony)"
  [ -e $dir/removed ] && echo "removed yes"
  [ -e $dir/identity/drained ] && echo "drained yes"
  ls -d $dir/removed-* >/dev/null 2>&1 && echo "aside yes"
  echo "port $(sed -n 's/^listen *=.*:\([0-9]*\)".*/\1/p' $dir/honeyant.toml 2>/dev/null | head -n 1)"
  echo "key $(sed -n 's/^key_file *= *"\(.*\)".*/\1/p' $dir/honeyant.toml 2>/dev/null | head -n 1)"
  grep -q '^advertise *= *"[^"]' $dir/honeyant.toml 2>/dev/null && echo "pinned yes"
  grep -qi '^advertise *= *"nat"' $dir/honeyant.toml 2>/dev/null && echo "nat yes"
  [ -e "$before/honeyant" ] && echo "before $(cat "$before/level")"
  return 0
}

# stage SUM: takes the new program, which lies beside the present one until `install`.
stage() {
  to=$(program).new
  mkdir -p "$(dirname "$to")" || exit 1
  if ! gzip -dc >"$to" || [ "$(sum "$to")" != "$1" ]; then
    rm -f "$to"
    fail "the program did not arrive whole; is there room for it in $(dirname "$to")?"
  fi
  chmod 755 "$to"
}

unstage() { rm -f "$(program).new"; }

install() { mv -f "$(program).new" "$(program)"; }

# file PATH MODE: writes a file.
file() { mkdir -p "$(dirname "$1")" && cat >"$1.new" && chmod "$2" "$1.new" && mv -f "$1.new" "$1"; }

note() { (umask 077 && mkdir -p $dir && echo "$*" >>$added); }

# key PATH: writes the disk key. It never replaces another one, which may be the only copy.
key() {
  if [ -s "$1" ]; then
    [ "$(tr -d ' \r\n' <"$1")" = "$(tr -d ' \r\n')" ] || fail "$1 holds another key; move it away"
  else
    note "key $1" && (umask 077 && file "$1" 600)
  fi
}

# fits checks a key. The pipe is for /dev/stdin, which cannot be opened if sshd passes a socket.
fits() { cat | "$(program)" key check -; }

there() { [ -e "$1" ]; }

mounts() { cat $dir/mounts.json; }

addresses() { ip -o addr show scope global; }

# advertise ADDRESS: sets it, already quoted for TOML. Keys must stand before the first table.
advertise() {
  to=$dir/honeyant.toml
  rest=$(grep -v '^advertise *=' "$to") && printf 'advertise = %s\n%s\n' "$1" "$rest" | file "$to" "$(stat -c %a "$to")"
}

# reach PORT: opens it in the firewalls that have a list of open ports. Others are for their owners.
reach() {
  if has ufw && LC_ALL=C ufw status | grep -q '^Status: active'; then
    LC_ALL=C ufw status | grep -q "^$1/tcp .*ALLOW" && return
    ufw allow "$1/tcp" >&2 && note "ufw $1/tcp" && echo "ufw lets $1/tcp in"
  elif has firewall-cmd && firewall-cmd --quiet --state 2>/dev/null; then
    firewall-cmd --quiet --query-port="$1/tcp" && return
    firewall-cmd --quiet --permanent --add-port="$1/tcp" && firewall-cmd --quiet --add-port="$1/tcp" && note "firewalld $1/tcp" && echo "firewalld lets $1/tcp in"
  fi
}

# start [restart]: with the second word programs on the mounts wait for the next daemon.
start() {
  case $(manager) in
  systemd) systemctl daemon-reload && systemctl --quiet enable honeyant && systemctl --no-block "${1:-start}" honeyant ;;
  openrc)
    rc-update -q add honeyant default
    if [ "${1:-start}" = restart ] && rc-service -q honeyant status; then rc-service -q honeyant reload; else rc-service -q honeyant start; fi
    ;;
  none)
    [ "${1:-start}" = start ] || stop HUP
    [ -z "$(daemon)" ] || return 0
    [ -c /dev/fuse ] || modprobe fuse 2>/dev/null
    setsid "$(program)" serve </dev/null >>/var/log/honeyant.log 2>&1 &
    echo $! >$pid
    ;;
  esac
}

# daemon prints the process of this machine's daemon, also if somebody has started it by hand.
daemon() {
  one=$(cat $pid 2>/dev/null) # under an emulator, exe is not the program
  tr '\0' ' ' 2>/dev/null <"/proc/${one:-0}/cmdline" | grep -qF "$(program) serve" && echo "$one" && return
  ls -l /proc/[0-9]*/exe 2>/dev/null | sed -n "s|.*/proc/\([0-9]*\)/exe -> $(program)\( (deleted)\)*\$|\1|p" | while read -r one; do
    case " $(tr '\0' ' ' <"/proc/$one/cmdline")" in
    *" --dir $dir "*' serve '* | *' serve '*"--dir $dir "*) ;;
    *' --dir'*) continue ;;
    *' serve '*) ;;
    *) continue ;;
    esac
    echo "$one"
    break
  done
}

# stop [SIGNAL]
stop() {
  case $(manager) in
  systemd) systemctl stop honeyant ;;
  openrc) rc-service -q honeyant stop ;;
  none)
    one=$(daemon)
    [ -n "$one" ] || return 0
    kill -s "${1:-TERM}" "$one"
    tries=300
    while readlink "/proc/$one/exe" >/dev/null; do
      tries=$((tries - 1))
      [ $tries -gt 0 ] || fail "the daemon does not stop"
      sleep 0.2
    done
    rm -f $pid
    ;;
  esac
}

# rests says yes if the daemon has ended and nobody starts it again.
rests() {
  case $(manager) in
  systemd) ! systemctl --quiet is-failed honeyant || echo yes ;; # the machine is in no colony, or was removed
  openrc) ! rc-service honeyant status 2>&1 | grep -q stopped || echo yes ;;
  none) kill -0 "$(cat $pid)" 2>/dev/null || echo yes ;;
  esac
}

# why prints what the daemon said last.
why() {
  case $(manager) in
  systemd) systemctl show --value -p StatusText honeyant | grep . || journalctl -u honeyant -n 3 -o cat --no-pager ;;
  *) tail -n 3 /var/log/honeyant.log ;;
  esac
}

# keep LEVEL: remembers the present program for `back`.
keep() {
  rm -rf "$before" "$before.new"
  if ! mkdir -m 700 "$before.new" || ! cp -p "$(program)" "$before.new/honeyant"; then
    fail "there is no room to keep the present program"
  fi
  file=$(unit)
  [ -n "$file" ] && [ -z "$(owner "$file")" ] && cp -p "$file" "$before.new/unit"
  echo "$1" >"$before.new/level"
  mv "$before.new" "$before"
}

# back puts the program from before the upgrade in its place again.
back() {
  [ -e "$before/honeyant" ] || fail "there is no older program here"
  to=$(program)
  [ -e "$before/unit" ] && cp -p "$before/unit" "$(unit)"
  cp -p "$before/honeyant" "$to.new" && mv -f "$to.new" "$to" && rm -r "$before"
}

# place PATH: tells that the directory of a mount was not there before.
place() { [ -e "$1" ] || note "directory $1"; }

remove() {
  to=$(program)
  file=$(unit)
  stop
  case $(manager) in
  systemd) systemctl --quiet disable honeyant ;;
  openrc) rc-update -q delete honeyant default ;;
  esac
  [ -e $added ] && while read -r kind what; do
    case $kind in
    ufw) echo "$what" | xargs ufw delete allow >&2 ;;
    firewalld) firewall-cmd --quiet --permanent --remove-port="$what" && firewall-cmd --quiet --remove-port="$what" ;;
    key) rm -f "$what" ;;
    directory) rmdir "$what" 2>/dev/null ;;
    esac
  done <$added
  package=$(owner "$to")
  if [ -n "$package" ]; then
    echo "package $package"
  else
    rm -f "$to"
    if [ -n "$file" ] && [ -z "$(owner "$file")" ]; then
      rm -rf "$file" "${file%/*}/honeyant-mount@.service" "${file%/*}/honeyant-holder-.service.d" /etc/needrestart/conf.d/honeyant.conf
      [ -e /etc/needrestart/needrestart.conf ] || rmdir /etc/needrestart/conf.d /etc/needrestart 2>/dev/null
    fi
    [ "$(manager)" = systemd ] && systemctl daemon-reload
  fi
  rm -rf $dir.sock /var/log/honeyant.log
  rm -rf $dir 2>/dev/null || find $dir -mindepth 1 -delete # it may be a mount point
}

# present and staged run the program, and the one that waits beside it.
present() { exec "$(program)" "$@"; }
staged() { exec "$(program).new" "$@"; }

echo honeyant-answers # what a login prints comes before
"$@"
