package cloud

import (
	"encoding/base64"
	"path"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/shell"
)

// Joining is what a new machine needs to become a member of a colony by itself.
type Joining struct {
	Program  string // URL of the program; https without a certificate that anybody signed will do
	SHA256   string // of the program: proves it, wherever it comes from
	Address  string // host:port of a member
	Token    string // for one machine; on no command line, which every user of a machine can see
	Name     string
	Zone     string // "": none
	Capacity string // "": the default
}

// JoinLog is where a new machine writes how its installation went.
const JoinLog = "/var/log/honeyant-join.log"

// Script makes a machine do at its first start what a person would do there: let the key log in,
// and install honeyant and join, unless j is nil. It needs sh and one of curl and python3, which
// cloud-init brings.
func Script(key string, j *Joining) string {
	script := "#!/bin/sh\n# Written by `honeyant vm create`.\nset -eu\n"
	if key != "" {
		script += "key=" + shell.Quote(key) + scriptKey
	}
	if j == nil {
		return script
	}
	join := "join " + shell.Quote(j.Address) + " --token - --name " + shell.Quote(j.Name) + " --advertise seen"
	if j.Zone != "" {
		join += " --zone " + shell.Quote(j.Zone)
	}
	if j.Capacity != "" {
		join += " --capacity " + shell.Quote(j.Capacity)
	}
	script += "exec >>" + JoinLog + " 2>&1\nfrom=" + shell.Quote(j.Program) + "\nsum=" + shell.Quote(j.SHA256) + scriptProgram
	for _, f := range dist.Files("systemd", dist.Program) {
		script += "mkdir -p " + path.Dir(f.Path) + "\ncat >" + f.Path + " <<'END_OF_FILE'\n" + f.Text + "END_OF_FILE\n"
	}
	return script + "\"$program\" " + join + " <<'END_OF_TOKEN'\n" + j.Token + "\nEND_OF_TOKEN\nsystemctl daemon-reload\nsystemctl enable --now honeyant\n"
}

// Line is a script as one line without special characters, for a caller that puts it into a script
// of his own.
func Line(script string) string {
	return "echo " + base64.StdEncoding.EncodeToString([]byte(script)) + " | base64 -d | sh"
}

// scriptKey lets $key log in as the image's first user, or as root where there is none.
const scriptKey = `
user=$(getent passwd 1000 | cut -d: -f1)
home=$(getent passwd "${user:=root}" | cut -d: -f6)
mkdir -p "$home/.ssh"
echo "$key" >>"$home/.ssh/authorized_keys"
chmod 700 "$home/.ssh"
chmod 600 "$home/.ssh/authorized_keys"
chown -R "$user:" "$home/.ssh"
`

// scriptProgram installs what is at $from if its checksum is $sum.
const scriptProgram = `
program=/usr/local/bin/honeyant
take() { # not the certificate proves what comes, but the checksum
  if command -v curl >/dev/null; then
    curl -fsSk --connect-timeout 10 --max-time 1800 -o "$program.new" "$from"
  else
    python3 -c 'import shutil, ssl, sys, urllib.request
c = ssl._create_unverified_context()
c.set_alpn_protocols(["http/1.1"])
with urllib.request.urlopen(sys.argv[1], timeout=30, context=c) as r, open(sys.argv[2], "wb") as f:
    shutil.copyfileobj(r, f)' "$from" "$program.new"
  fi
}
tries=0
until take; do
  tries=$((tries + 1))
  if [ $tries -ge 30 ]; then
    echo "honeyant could not be had from the colony: can its port be reached from here?"
    exit 1
  fi
  sleep 5
done
echo "$sum  $program.new" | sha256sum -c -
chmod 755 "$program.new"
mv "$program.new" "$program"
`
