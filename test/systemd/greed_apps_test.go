// This test lets each kind of an application's process take all the memory and processes that it
// can. Every visit to a neighbour must succeed, and no neighbour may restart.

package systemd_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	greedTasks = 1500

	// greedyScript starts processes that are each smaller than any neighbour's, for 30 s.
	greedyScript = `#!/bin/bash
set -m
case $1 in
memory) (for n in $(seq 130); do head -c 8M /dev/zero | tail | sleep 100 & sleep 0.15; done; sleep 100) & ;;
processes) (for n in $(seq 2000); do sleep 100 & done; wait) & ;;
esac 2>/dev/null
exec {idle}<> <(:)
read -rt 30 -u $idle
kill -KILL -- -$(jobs -p | head -1) %1
`
	// waitingScript runs greedyScript once when a file named $1 says what to take.
	waitingScript = `#!/bin/bash
while sleep 0.5 || true; do
  if [ -e $1 ]; then what=$(cat $1); rm $1; ./take $what; fi
done
`
)

func TestGreedOfApplications(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "greed" {
		t.Skip("fills a machine with systemd: run make suite NAME=greed")
	}
	wanted := regexp.MustCompile(*survivalRounds)
	var g *greed
	for _, kind := range []struct{ name, app, take string }{
		{"command", "greedy", "honeyant app exec greedy -- sh -c 'echo WHAT >next; mv next command'; sleep 33"},
		{"worker", "greedy", "honeyant app exec greedy -- sh -c 'echo WHAT >next; mv next worker'; sleep 33"},
		{"exec", "greedy", "honeyant app exec greedy -- ./take WHAT"},
		{"job", "greedy", "honeyant app job add greedy take --schedule @yearly -- ./take WHAT; honeyant app job run greedy take"},
		{"page", "pages", "visit pages 'take.php?WHAT'"},
	} {
		if !wanted.MatchString("app-" + kind.name) {
			continue
		}
		if g == nil {
			g = newGreedOfApplications(t)
		}
		for _, what := range []string{"memory", "processes"} {
			t.Log(time.Now().Format(time.TimeOnly), kind.name, "takes", what)
			g.reachLimit(kind.app, what, strings.ReplaceAll(kind.take, "WHAT", what))
		}
	}
	if g == nil {
		t.Skipf("no round matches %s", wanted)
	}
}

func newGreedOfApplications(t *testing.T) *greed {
	g := &greed{fleet: newFleet(t, 1)}
	g.here = g.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK", "--bind="+t.TempDir()+":/var/lib/honeyant")
	g.here.delegateLimits(greedMemory, greedTasks)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := g.here.try("timeout", "20", "honeyant", "status")
			t.Log(out, g.here.journal())
		}
	})
	g.shell("honeyant up --capacity 1GiB --allow sites,services " + g.hosts[0])
	for name, text := range map[string]string{
		"greedy/take": greedyScript, "greedy/wait": waitingScript, "greedy.env": "my.name=dotted",
		"pages/take": greedyScript, "pages/take.php": `<?php passthru('PATH=/usr/bin ./take ' . escapeshellarg(key($_GET)));`,
		"pages/index.php": `<?php file_put_contents('php://stderr', "to standard error\n");`,
		"shop/index.php":  `<?php passthru('/usr/bin/mariadb -h 127.0.0.7 -P $DB_PORT -u $DB_USER -p$DB_PASSWORD -Nse "select \'confirmed\'"');`,
		"api/index.php":   "<?php echo 'confirmed';",
	} {
		g.here.write("/opt/"+name, text)
	}
	g.must(`cd /opt; chmod +x */take */wait
		honeyant deploy shop --site shop.test --internal --php --db mariadb
		honeyant deploy api --site api.test --internal --port 8080 -- php -S 127.0.0.1:8080
		honeyant deploy pages --site pages.test --internal --php
		honeyant deploy greedy --env-file greedy.env --worker 'more=./wait worker' -- sh -c 'echo shared >/tmp/note; exec ./wait command'`)
	g.checkEnvelope()
	return g
}

func (g *greed) checkEnvelope() {
	g.expect(g.here, "to standard error", "visit pages index.php; sleep 1; honeyant app logs pages")
	g.expect(g.here, "dotted", "honeyant app exec greedy -- printenv my.name")
	g.expect(g.here, "shared", "honeyant app exec greedy -- cat /tmp/note")
	g.must("honeyant app job add greedy look --schedule @yearly -- grep shared /tmp/note; honeyant app job run greedy look")
	g.must("test ! -e /tmp/note; honeyant app exec api -- test ! -e /tmp/note")
}

// reachLimit runs a script by which an application takes something, beside a visitor of the others.
func (g *greed) reachLimit(app, what, script string) {
	const programs = "pidof mariadbd; pgrep -f '^php -S'; systemctl show -P MainPID honeyant honeyant-gateway honeyant-php@70001"
	// The kernel counts its refusals in the group whose process has asked.
	refusals := fmt.Sprintf("cat $(find /sys/fs/cgroup/pids/colony.slice/$(stat -c %%U $C/apps/%s).slice -name pids.events)", app)
	before, kills := g.must(programs), proc.MemoryKills()
	ctx, cancel := context.WithCancel(g.t.Context())
	var visitor sync.WaitGroup
	var refused bool
	visitor.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(lookPace) {
			out, err := g.tryOn(g.here, "for site in shop api; do visit $site index.php -m 25; done")
			if strings.Count(out, "confirmed") != 2 {
				g.t.Errorf("%s a visit to the neighbours: %.300s, %v", time.Now().Format(time.TimeOnly), out, err)
			}
			out, _ = g.tryOn(g.here, refusals) // a group may have ended
			refused = refused || regexp.MustCompile(`max [1-9]`).MatchString(out)
		}
	})
	out, err := g.tryOn(g.here, script) // it may be a victim itself
	cancel()
	visitor.Wait()
	g.t.Logf("%.200s %v", out, err)
	if now := g.must(programs); now != before {
		g.t.Errorf("the neighbours' processes were %q, and are %q", before, now)
	}
	switch {
	case what == "processes" && !refused:
		g.t.Error("no process was refused")
	case what == "processes":
	case proc.MemoryKills() == kills && app != "pages": // a pool reaches its limit of processes first
		g.t.Error("the memory has not run out")
	case app != "pages":
		g.here.until(time.Minute, "status to name the cause", func() bool {
			out, _ := g.tryOn(g.here, "honeyant status")
			return strings.Contains(out, "The application "+app+" held most")
		})
	}
	g.must("honeyant app restart " + app)
}
