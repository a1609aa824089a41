# What a fleet's machines are asked to do for the gateway. It runs as machine.sh does, which has no room for it.
# shellcheck shell=sh
set -u
before=/var/lib/honeyant/before/honeyant-gateway # goes with the daemon's older program
added=/etc/honeyant/Caddyfile.added

fail() {
  echo "$*" >&2
  exit 1
}

# look DIRECTORY: that of honeyant.
look() {
  for file in "$1/honeyant-gateway" /usr/local/bin/honeyant-gateway /usr/bin/honeyant-gateway; do
    [ -x "$file" ] || continue
    echo "program $file"
    [ -e "$file.old" ] || echo "sum $(sha256sum <"$file" | cut -d ' ' -f 1)" # else an exchange was cut short
    break
  done
  sed -n 's/^gateway /ours /p' /var/lib/honeyant/added-by-up 2>/dev/null
  for dir in /etc/systemd/system /usr/local/lib/systemd/system /usr/lib/systemd/system /lib/systemd/system; do
    [ ! -e "$dir/honeyant-gateway.service" ] || echo "unit yes"
  done
  [ ! -e /etc/init.d/honeyant-gateway ] || echo "unit yes"
  [ ! -e $before ] || echo "before yes"
}

# stage PATH SUM: takes the new program, and prints its version.
stage() {
  mkdir -p "${1%/*}" || exit 1
  if ! gzip -dc >"$1.new" || [ "$(sha256sum <"$1.new" | cut -d ' ' -f 1)" != "$2" ]; then
    rm -f "$1.new"
    fail "the gateway did not arrive whole; is there room for it in ${1%/*}?"
  fi
  chmod 755 "$1.new" && "$1.new" version --json
}

version() { "$1" version --json; }

noted() { [ ! -e "$1" ] || cat "$1"; }

authority() { ! grep -qs '^[[:space:]]*acme_ca[[:space:]]' "$1" || echo own; }

unstage() { rm -f "$1.new"; }

install() { mv -f "$1.new" "$1"; }

# swap PATH: a running gateway hands its sockets to the staged program, or keeps its own.
swap() {
  [ -e "$1.old" ] || ln "$1" "$1.old" || exit 1
  mv -f "$1.new" "$1" || exit 1
  said=$("$1" upgrade 2>&1)
  case $? in
  0 | 3) ;; # 3: none runs
  *) mv -f "$1.old" "$1" && fail "$said" ;;
  esac
}

exchange() {
  swap "$1" || exit 1
  [ -e $before ] || { mkdir -p "${before%/*}" && cp -p "$1.old" $before.new && mv $before.new $before; }
  rm -f "$1.old" $before.new
}

# back PATH: prints "stays" if the older program would drop what was added.
back() {
  cp -p $before "$1.new" || exit 1
  if grep -qs '{' $added && ! "$1.new" list >/dev/null 2>&1; then
    rm "$1.new" && echo stays
  else
    swap "$1" && rm -f "$1.old" $before
  fi
}

# stop PATH MANAGER
stop() {
  case $2 in
  systemd) systemctl stop honeyant-gateway.socket honeyant-gateway.service 2>/dev/null ;;
  openrc) rc-service -q honeyant-gateway stop ;;
  esac
  [ ! -x "$1" ] || "$1" stop >/dev/null 2>&1 # one that was started by hand
  return 0
}

# withdraw PROGRAM MANAGER: ends the machine's part in the colony's sites and services.
withdraw() {
  "$1" node deny sites services >/dev/null || exit 1
  [ "$2" = systemd ] || return 0
  systemctl stop 'honeyant-service-*.service' 'honeyant-php@*.service' || exit 1
  rm -rf /run/systemd/system/honeyant-service-*.service /run/honeyant-service-* /run/systemd/system/honeyant-php@.service /run/honeyant-php /run/systemd/system/colony-.slice.d
  systemctl daemon-reload
  systemctl reset-failed 'honeyant-service-*.service'
  ip route del local 198.51.100.77 dev lo 2>/dev/null # of forwarded connections
  return 0
}

# remove PATH MANAGER: prints what was added, and the files of people that stay.
remove() {
  stop "$@"
  ! grep -qs '{' $added || "$1" list | sed -e '/^The gateway also/d' -e 's/^/served: /'
  case $2 in
  systemd)
    units=/etc/systemd/system/honeyant-gateway
    systemctl --quiet disable honeyant-gateway.service honeyant-gateway.socket 2>/dev/null
    rm -f $units.service $units.socket $units.service.d/added.conf $units.service.d/colony.conf
    rmdir $units.service.d 2>/dev/null
    systemctl daemon-reload
    ;;
  openrc)
    rc-update -q delete honeyant-gateway default 2>/dev/null
    rm -f /etc/init.d/honeyant-gateway
    ;;
  esac
  rm -rf $added $added.changing /etc/honeyant/Caddyfile.proposed /var/lib/honeyant-gateway /run/honeyant-gateway /var/log/honeyant-gateway.log "$1.new" "$1.old" "$1" || exit 1
  rmdir /etc/honeyant 2>/dev/null
  for file in /etc/honeyant/* /etc/systemd/system/honeyant-gateway.service.d; do
    [ ! -e "$file" ] || echo "left in place: $file"
  done
}

echo honeyant-answers # what a login prints comes before
"$@"
