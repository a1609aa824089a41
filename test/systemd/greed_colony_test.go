// This file builds the colony of TestGreed: two small machines with a drive, a careless site, two
// careless services, and a bystander's site with MariaDB. All requests go to these machines'
// loopback addresses.

package systemd_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	greedMemory = 1 << 30
	// greedLimit ends each script, whatever happens to the test.
	greedLimit = 5 * time.Minute
)

// greedTools begins each script. visit takes a site, a path and curl's flags.
const greedTools = `C=/srv/colony
visit() { local site=$1.test path=$2; shift 2; curl -ksS -m 90 --resolve $site:443:127.0.0.1 "$@" "https://$site/$path"; }
drive() { local user=$1 path=$2; shift 2; visit files "$user/$path" -u $user:a-long-password -o /dev/null -w '%{http_code}' "$@"; }
`

// bystanderPage commits a row, and counts all rows.
const bystanderPage = `<?php
$sql = 'insert into visits values (random_bytes(500)); select count(*) from visits';
passthru("/usr/bin/mariadb -h 127.0.0.7 -P 13306 -u app -p%s app -Nse '$sql' 2>&1", $failed);
echo $failed ? 'failed' : 'confirmed';
`

// obedient is a service that runs each script that appears in its directory.
const obedient = `cd /srv/colony/careless
while sleep 1; do
  if [ -e order ]; then timeout 280 bash order >said 2>&1; rm order; fi
done
`

type greed struct {
	*fleet
	here   *container // runs all services
	server string     // the process of the bystander's database
}

func newGreed(t *testing.T) *greed {
	g := &greed{fleet: newFleet(t, 2)}
	for range 2 {
		c := g.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK", "--bind="+t.TempDir()+":/var/lib/honeyant")
		c.limitMemory(greedMemory)
	}
	g.here = g.machines[0]
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := g.here.try("timeout", "20", "honeyant", "status")
			t.Log(out, g.here.journal())
		}
	})
	g.shell("honeyant up --capacity 400MiB --allow sites " + strings.Join(g.hosts, " "))
	g.here.write("/opt/obedient", obedient)
	g.must(`honeyant node allow services
		honeyant service add $C/db --recipe mariadb
		honeyant service add $C/cache --recipe redis
		honeyant service add $C/careless --user root -- sh /opt/obedient
		for user in anna otto paul; do honeyant user add $user --password-stdin <<<a-long-password; done
		honeyant site add files.test --dav $C/files --admin anna --user otto,paul --internal
		honeyant user folder everybody "$C/files/{user}"
		honeyant quota set "$C/files/{user}" 60MB
		mkdir -m 700 $C/files/paul
		honeyant quota set $C/files/paul 10GB
		for size in 1 4 20; do head -c ${size}M /dev/urandom >/opt/$size; done`)
	password := g.must("honeyant service password $C/db")
	g.must("mariadb -h 127.0.0.7 -P 13306 -u app -p" + password + " app -e 'create table visits (note blob)'")
	g.addSite("shop", map[string]string{"visit": fmt.Sprintf(bystanderPage, password), "store": storingPage})
	g.addSite("blog", carelessPages)
	g.server = g.must("pidof mariadbd")
	return g
}

func (g *greed) addSite(name string, pages map[string]string) {
	g.here.write("/srv/colony/"+name+"/index.php", "<?php echo 'hello';")
	for page, text := range pages {
		g.here.write("/srv/colony/"+name+"/"+page+".php", text)
	}
	g.must(fmt.Sprintf("honeyant site add %s.test --php $C/%[1]s --internal", name))
}

func (g *greed) tryOn(c *container, script string) (string, error) {
	out, err := c.typed(fmt.Sprintf("exec timeout %.0f bash -e /dev/fd/3 3<<'SCRIPT'\n%s%s\nSCRIPT", greedLimit.Seconds(), greedTools, script))
	return strings.TrimSpace(out), err
}

func (g *greed) must(script string) string {
	g.t.Helper()
	out, err := g.tryOn(g.here, script)
	if err != nil {
		g.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return out
}

// expect runs a script, which may fail but must say a text.
func (g *greed) expect(c *container, text, script string) {
	g.t.Helper()
	out, err := g.tryOn(c, script)
	if !strings.Contains(out, text) {
		g.t.Errorf("%s: want %q, got %q, %v", script, text, out, err)
	}
	g.t.Logf("%s %.200s", time.Now().Format(time.TimeOnly), out)
}

// asService returns a script that lets the careless service run a command.
func asService(command string) string {
	return "cd $C/careless; cat >next <<'END'\n" + command + "\nEND\nmv next order; while [ -e order ]; do sleep 1; done; cat said"
}

// watch visits the bystander until stop is called, and once more then. No visit may fail.
func (g *greed) watch() (stop func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	visits := 0
	visit := func() {
		visits++
		out, err := g.tryOn(g.here, "visit shop visit.php -m 25")
		if !strings.HasSuffix(out, "confirmed") {
			g.t.Errorf("%s the bystander's visit %d: %.300s, %v", time.Now().Format(time.TimeOnly), visits, out, err)
		}
	}
	var visitor sync.WaitGroup
	visitor.Go(func() {
		for ctx.Err() == nil {
			visit()
			time.Sleep(lookPace)
		}
	})
	return func() {
		cancel()
		visitor.Wait()
		visit()
		if now, _ := g.tryOn(g.here, "pidof mariadbd"); now != g.server {
			g.t.Errorf("the bystander's database was process %s, and is %q", g.server, now)
		}
		g.t.Logf("%d visits", visits)
	}
}
