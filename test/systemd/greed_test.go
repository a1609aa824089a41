// This test lets visitors, users, a PHP page, a service and local users each take all that they
// can, and checks that they reach the limit. Meanwhile each visit to a bystander's site must commit
// a row, without a restart of its server.

package systemd_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

const storingPage = `<?php echo file_put_contents('photo', random_bytes(2000000)), ' bytes';`

var carelessPages = map[string]string{
	"sleep": `<?php sleep(35); echo 'slept';`,
	"fill": `<?php $f = fopen('filled', 'w');
		for ($n = 0; $n < 2000; $n++) if (@fwrite($f, random_bytes(1 << 18)) < 1 << 18) exit('refused');`,
	"memory": `<?php passthru('` + takeMemory + `');`,
	"connect": `<?php for ($n = 0; $n < 900; $n++) $all[] = @fsockopen('127.0.0.7', 16379, $code, $text, 1);
		sleep(35);`,
}

const (
	// takeMemory asks for more than a machine has. tail keeps a whole line.
	takeMemory = `/usr/bin/head -c 1200M /dev/zero | /usr/bin/tail >/dev/null; echo ended with $?`
	killed     = "ended with 137"

	takeSpace = "dd if=/dev/urandom bs=256K count=2000 conv=fsync of="
	noSpace   = "No space left on device"
)

func TestGreed(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "greed" {
		t.Skip("fills machines with systemd: run make suite NAME=greed")
	}
	wanted := regexp.MustCompile(*survivalRounds)
	var g *greed
	for _, round := range []struct {
		name string
		take func(*greed)
	}{
		{"workers", (*greed).takeWorkers},
		{"connections", (*greed).takeConnections},
		{"memory", (*greed).takeMemory},
		{"trash", (*greed).takeTrash},
		{"space", (*greed).takeSpace},
	} {
		if !wanted.MatchString(round.name) {
			continue
		}
		if g == nil {
			g = newGreed(t)
		}
		t.Log(time.Now().Format(time.TimeOnly), "round", round.name)
		func() {
			defer g.watch()()
			round.take(g)
		}()
	}
	if g == nil && !strings.Contains(*survivalRounds, "app-") { // see TestGreedOfApplications
		t.Fatalf("no round matches %s", wanted)
	}
}

// takeWorkers lets one site's pages hang, while slow visitors upload to the bystander itself.
func (g *greed) takeWorkers() {
	g.expect(g.here, "the blog hangs", `for n in $(seq 8); do visit shop index.php --limit-rate 25k --data-binary @/opt/1 & done
		for n in $(seq 5); do visit blog sleep.php & done
		sleep 15
		visit blog index.php -m 10 || echo the blog hangs
		wait`)
}

// takeConnections lets pages and a local user hold more connections to Redis than may even wait.
func (g *greed) takeConnections() {
	g.expect(g.here, "Redis is full", `for n in 1 2; do visit blog connect.php & done
		ulimit -n 4096
		for n in $(seq 1500); do exec {held}<>/dev/tcp/127.0.0.7/16379 || true; done 2>/dev/null
		sleep 10
		timeout 5 redis-cli -h 127.0.0.7 -p 16379 ping 2>&1 | grep NOAUTH || echo Redis is full
		wait`)
}

func (g *greed) takeMemory() {
	g.expect(g.here, killed, "visit blog memory.php")
	g.expect(g.here, killed, asService(takeMemory))
	// Only what systemd starts is within the machine's limit.
	g.expect(g.here, killed, "systemd-run --quiet --pipe --uid=nobody -p OOMPolicy=continue sh <<<'"+takeMemory+"'")
}

// takeTrash lets a user and a service delete more than the colony holds.
func (g *greed) takeTrash() {
	g.expect(g.here, "201204", "drive anna photo -T /opt/1; drive anna photo -X DELETE")
	g.expect(g.here, "201201507", "for n in 1 2 3; do drive otto $n -T /opt/20; done") // the default quota
	g.must("drive otto 1 -X DELETE; drive otto 2 -X DELETE")
	g.expect(g.here, "201204", "for n in $(seq 8); do drive otto backup$n -T /opt/20 || true; drive otto backup$n -X DELETE; done")
	g.expect(g.here, "rotated", asService("set -e; for n in $(seq 10); do cp /opt/20 log$n; sync log$n; rm log$n; done; echo rotated"))
	g.expect(g.here, "/files/otto", "honeyant losses")
	g.must("honeyant restore $C/files/anna/photo; cmp /opt/1 $C/files/anna/photo; honeyant trash empty --yes")
}

func (g *greed) takeSpace() {
	// A refusal counts only once the dead chunks of earlier rounds are gone.
	g.expect(g.here, "refused with 507", `for size in 20 4 1; do
		for n in $(seq 100); do
			code=$(drive paul film$size-$n -T /opt/$size || true)
			[ $code = 201 ] || { [ $SECONDS -lt 80 ] && sleep 5; } || break
		done
		done; echo refused with $code`)
	g.expect(g.here, "2000000 bytes", "visit shop store.php")
	g.expect(g.here, "refused", "visit blog fill.php")
	g.expect(g.machines[1], noSpace, takeSpace+"$C/filled")
	g.expect(g.here, noSpace, asService(takeSpace+"filled"))
	g.expect(g.here, "their reserve", "honeyant status")
	g.expect(g.here, "written", "rm $C/files/paul/film*; sleep 3; cp /opt/20 $C/again; sync $C/again; echo written")
}
