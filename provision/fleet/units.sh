# This script stops and starts the units that use a machine's mounts. It runs as machine.sh does.
# shellcheck shell=sh
set -u
paused=/var/lib/honeyant/paused-units

# pause stops the units that use the mounts, and notes them.
pause() {
  [ -d /run/systemd/system ] || return 0
  systemctl list-units --plain --no-legend 'honeyant-mount@*' honeyant.service | cut -d ' ' -f 1 | tr '\n' '\0' |
    xargs -0rn 1 systemctl list-dependencies --reverse --all --plain -- | grep -o '[^ ]*\.service$' | while read -r one; do
    ! systemctl --quiet is-active -- "$one" || printf '%s\n' "$one" >>$paused
  done
  systemctl stop 'honeyant-mount@*.service'
}

# start ignores transient units, which are gone.
start() { tr '\n' '\0' | xargs -0rn 1 systemctl --no-block start --; }

# resume leaves the colony's own services to the new daemon.
resume() {
  [ ! -e $paused ] || grep -v ^honeyant-service- $paused | start
  rm -f $paused
}

# undo starts those too, since a daemon does that only once.
undo() {
  [ ! -e $paused ] || start <$paused
  rm -f $paused
}

echo honeyant-answers # what a login prints comes before
"$@"
