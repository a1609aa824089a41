package restore

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/objects"
)

// programsEnv names the directory of both programs, for the test's process inside its namespaces.
const programsEnv = "HONEYANT_DISASTER_PROGRAMS"

// bare makes the namespaces a machine without Honeyant, whose address is $1. It has no way out.
const bare = `
for dir in /etc /run /srv /var/lib /var/log /usr/local/bin; do mount -t tmpfs -o mode=755 none $dir; done
cp -a "$HOME"/etc/. /etc
ip link set lo up
ip addr flush dev lo scope global
ip addr add $1/32 dev lo
ip route replace default dev lo src $1
`

// standIns replace what the page needs of other machines and of systemd.
var standIns = map[string]string{
	"make": `ln -s programs bin`,
	"scp":  `to=${2#*:}; [ -z "$to" ] || cp "$1" "$to"`,
	"ssh":  `for line; do :; done; case " $* " in *" -G "*) echo hostname 10.0.0.1; exit;; *" -O "*) exit;; esac; exec sh -c "$line"`,
	"systemctl": `[ "$*" = "enable --now honeyant" ]
honeyant serve >>"$HOME/daemon.log" 2>&1 </dev/null &
echo $! >"$HOME/pid"
until honeyant node ls >/dev/null 2>&1; do kill -0 $!; sleep 0.2; done`,
}

// served sets up all that lies outside the files, and prints it.
const (
	served = `
mkdir "/srv/colony/it's here" /srv/colony/db /etc/samba
head -c 300000 /dev/urandom >/srv/colony/photo
sync /srv/colony/photo
honeyant export "/srv/colony/it's here" --to 10.0.0.0/24 --read-only
honeyant export /srv/colony --smb --name all
honeyant gateway add --site files.example.org --internal --dav "/srv/colony/it's here" --admin anna
honeyant alerts set webhook=http://127.0.0.1:9/hook
honeyant snapshot schedule /srv/colony daily
honeyant owner take /srv/colony/db
mkdir -p /etc/systemd/system
echo 'ExecStart=honeyant run --one /srv/colony/db -- true' >/etc/systemd/system/db.service`
	describeServed = `
sha256sum /srv/colony/photo /etc/honeyant/gateway-users
honeyant gateway list
honeyant export ls | sed 's/10\.0\.0\.[19]\b/HOST/g'
honeyant alerts --json | grep -c webhook
honeyant snapshot schedule --json | grep daily`
)

const (
	trial = `programs/honeyant backup restore --dir "$HOME/trial" --trial --from s3://archive/colony --endpoint s3.example.com --recovery-key @key.txt || echo exit code $?`
	login = `
honeyant-gateway run --config /etc/honeyant/Caddyfile >gateway.log 2>&1 </dev/null &
trap "kill $!" EXIT
ask() { curl -sk -o /dev/null -w '%{http_code}' --resolve files.example.org:443:127.0.0.1 -X PROPFIND -H 'Depth: 0' -u "anna:$1" https://files.example.org/; }
until ask "$1" >/dev/null; do kill -0 $!; sleep 0.2; done
echo -n "$(ask wrong) $(ask "$1")"`
)

// withoutChunks takes the file data out of a bucket, until restore is called.
func withoutChunks(s3 *buckettest.Server) (restore func()) {
	taken := map[string][]byte{}
	for _, key := range s3.Keys("colony/" + objects.Chunks) {
		taken[key], _ = s3.Get(key)
		s3.Delete(key)
	}
	return func() {
		for key, data := range taken {
			s3.Put(key, data)
		}
	}
}

// pageShell sets up the stand-ins, and returns what runs a script and fails the test with it.
func pageShell(t *testing.T) func(script string, args ...string) string {
	home := os.Getenv("HOME")
	sh := func(script string, args ...string) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "sh", append([]string{"-ec", script, "sh"}, args...)...)
		cmd.Dir, cmd.WaitDelay = home, time.Minute
		out, err := cmd.CombinedOutput()
		if t.Logf("$ %s\n%s", script, out); err != nil {
			log, _ := os.ReadFile(filepath.Join(home, "daemon.log"))
			t.Fatalf("%v\n%s", err, log)
		}
		return string(out)
	}
	sh(`mkdir programs; mount --bind "$` + programsEnv + `" programs`) // bare may hide their place
	sh(`mkdir etc path; for f in passwd group hosts os-release alternatives ld.so.cache; do [ ! -e /etc/$f ] || cp -a /etc/$f etc; done`)
	for name, script := range standIns {
		sh(`printf '#!/bin/sh -e\n%s\n' "$2" >"path/$1"; chmod +x "path/$1"`, name, script)
	}
	return sh
}

// The commands of the page lose a colony and bring it back, on one machine.
func TestThePageOnDisasters(t *testing.T) {
	if os.Getenv(programsEnv) == "" {
		runInNamespaces(t)
		return
	}
	sh := pageShell(t)
	anna := regexp.MustCompile(`password of anna is +(\S+)`).FindStringSubmatch(sh(bare+`cp programs/honeyant programs/honeyant-gateway /usr/local/bin
honeyant init --name old; systemctl enable --now honeyant; honeyant mount /srv/colony`+served, "10.0.0.9"))
	want := sh(describeServed)

	s3 := buckettest.New()
	here := strings.NewReplacer("s3://archive", "s3://"+buckettest.Name, "far=archive", "far="+buckettest.Name, "s3.example.com", s3.Listen(t),
		"https://chat.example.com", "http://127.0.0.1:9", " root@10.0.0.2 root@10.0.0.3", "", "@key.txt", "@key.txt --yes",
		"honeyant daemon start", "systemctl enable --now honeyant", // what it runs where there is a systemd
		"--confirm-incarnation", "--confirm-incarnation --yes")
	said := ""
	for i, block := range blocksOf(t, "disaster.md") {
		if i == 1 { // the first block has prepared for this
			sh(`kill $(cat pid); while flock -n /var/lib/honeyant/lock true; [ $? != 0 ]; do sleep 0.1; done`)
			sh(bare+"mkdir /etc/samba", "10.0.0.1")
			restore := withoutChunks(s3)
			if out := sh(here.Replace(trial)); !strings.Contains(out, "/photo") || !strings.HasSuffix(out, "exit code 1\n") {
				t.Error("a restore without the photo's data does not say so")
			}
			restore()
		}
		if i > 0 {
			said += follow(t, sh, here, block)
			continue
		}
		for line := range strings.Lines(block.Script()) {
			if said += sh(here.Replace(line)); strings.Contains(line, "far=") {
				awaitFarCopy(t)
			}
		}
	}
	if got := sh(describeServed); got != want {
		t.Errorf("the colony has\n%s\nand had\n%s", got, want)
	}
	if out := sh(login, anna[1]); !strings.HasSuffix(out, "401 207") {
		t.Errorf("the restored gateway answers a wrong and the old password with %s", out)
	}
	for _, text := range []string{"The data of every file was found", "honeyant node restore n1\n", "honeyant owner take /srv/colony/db\n", "restored/n1/services/db.service", "smbpasswd"} {
		if !strings.Contains(said, text) {
			t.Errorf("no command has said %q", text)
		}
	}
	var kept []struct{ Removed bool }
	if err := json.Unmarshal([]byte(sh("honeyant node restore --json")), &kept); err != nil || len(kept) != 1 || kept[0].Removed {
		t.Errorf("the colony should keep only the new machine's files: %+v, %v", kept, err)
	}
	sh(`kill $(cat pid)`)
}

func awaitFarCopy(t *testing.T) {
	for began := time.Now(); time.Since(began) < 4*time.Minute; time.Sleep(200 * time.Millisecond) {
		var s struct {
			Far []struct {
				Lag *float64 `json:"lag_seconds"`
			} `json:"far_copies"`
		}
		if api.NewClient("/var/lib/honeyant").Call(t.Context(), "status", nil, &s) == nil && len(s.Far) == 1 && s.Far[0].Lag != nil {
			return
		}
	}
	t.Fatal("the bucket got no recovery point")
}

// runInNamespaces runs the test again where it can have the page's paths, ports and addresses. All
// its processes and mounts end with it.
func runInNamespaces(t *testing.T) {
	notShort(t)
	t.Parallel()
	if err := (localcluster.Options{Namespaces: true}).Check(); err != nil {
		t.Skip(err)
	}
	programs := filepath.Dir(os.Getenv(localcluster.ProgramEnv))
	if _, err := os.Stat(filepath.Join(programs, "honeyant-gateway")); err != nil {
		programs = t.TempDir()
		if err := localcluster.Run("go", "build", "-o", programs, "../../cmd/honeyant", "../../cmd/honeyant-gateway"); err != nil {
			t.Fatal(err)
		}
	}
	home := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = []string{
		programsEnv + "=" + programs, "HOME=" + home, "PATH=" + home + "/path:/usr/local/bin:/usr/bin:/usr/sbin:/bin:/sbin", "HONEYANT_DOCKER=off",
		"AWS_ACCESS_KEY_ID=" + buckettest.Credentials.AccessKey, "AWS_SECRET_ACCESS_KEY=" + buckettest.Credentials.SecretKey,
	}
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
}
