// This benchmark gives one program one writable directory, and three copies. It measures how long
// visitors wait at a deploy and at a power cut, and how many requests the machines serve.

package systemd_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
)

const (
	// timedDeploys is how many deploys a cell has the longest wait of.
	timedDeploys = 2
	timedSpell   = 5 * time.Second
	// busyVisitors ask for work without a pause.
	busyVisitors = 12
)

// cappedServer takes a second to start. It does one piece of work at a time, and rests after each,
// so the work gets a tenth of a processor.
const cappedServer = `import http.server, os, threading, time

WORK, SHARE = 0.002, 0.1
turn = threading.Lock()

class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/work":
            with turn:
                ends, done = time.monotonic() + WORK / SHARE, time.thread_time() + WORK
                while time.thread_time() < done:
                    pass
                time.sleep(max(0, ends - time.monotonic()))
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 9\r\n\r\nconfirmed")

class Server(http.server.socketserver.ThreadingTCPServer):
    allow_reuse_address, daemon_threads, request_queue_size = True, True, 128

time.sleep(1)
Server(("127.0.0.1", int(os.environ["PORT"])), Page).serve_forever()
`

// timedApp is a column of the table.
type timedApp struct {
	*week
	name     string
	releases int
}

func TestSpeedOfCopies(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "bench-copies" {
		t.Skip("measures applications in copies: run make suite NAME=bench-copies")
	}
	w := newWeek(t)
	single, three := w.goLiveTimed("single", "off"), w.goLiveTimed("three", "3")
	w.awaitCopies(three.name, 3)
	table := "| | one writable copy | three copies |\n|---|---|---|\n"
	defer func() { fmt.Printf("\n%s\n", table) }()
	row := func(title string, cells ...any) {
		table += fmt.Sprintf("| %s | %v | %v |\n", title, cells[0], cells[1])
		w.logf("%s: %v", title, cells)
	}
	rest := func() { time.Sleep(timedSpell) }
	row("longest wait at rest", single.waitDuring(rest), three.waitDuring(rest))
	row("at a deploy", single.waitAtDeploys(""), three.waitAtDeploys(""))
	const idle = "--migrate true"
	row("at a deploy with a migration that does nothing", single.waitAtDeploys(idle), three.waitAtDeploys(idle))
	row("the same with `--migrate-live`", "", three.waitAtDeploys(idle+" --migrate-live"))
	row("requests a second, at all gateways", single.rate(3), three.rate(3))
	row("requests a second, at one gateway", single.rate(1), three.rate(1))
	row("longest wait when the program's machine dies", w.waitsAtDeath(false, single, three)...)
	w.restorePower(w.dead)
	w.dead = nobody
	w.awaitCopies(three.name, 3)
	row("the same if that is the leader", w.waitsAtDeath(true, single, three)...)
}

func (w *week) goLiveTimed(name, copies string) *timedApp {
	a := &timedApp{week: w, name: name}
	w.save(name+"/server.py", cappedServer)
	a.deploy(fmt.Sprintf("--site %s.test --internal --db postgres --copies %s -- /usr/bin/python3 server.py", name, copies))
	return a
}

func (a *timedApp) deploy(flags string) {
	a.t.Helper()
	a.releases++
	a.save(a.name+"/version", mark(a.releases))
	if _, succeeded := a.tries("honeyant deploy " + a.name + " " + flags); !succeeded {
		a.t.FailNow()
	}
}

// arrive spreads visitors over the first gateways, and returns when they are served.
func (a *timedApp) arrive(path string, count, gateways int, pace time.Duration) (visitors regulars, leave func()) {
	for i := range count {
		client := a.gatewayClient(i%gateways, true)
		visitors = append(visitors, &regular{gateway: i % gateways, ask: func(ctx context.Context) error {
			_, err := askPage(ctx, client, "https://"+a.name+".test"+path, "")
			return err
		}})
	}
	leave = visitors.start(a.t.Context(), pace)
	visitors.awaitServed(a.world)
	visitors.take()
	return visitors, leave
}

func (a *timedApp) waitDuring(action func()) experience {
	visitors, leave := a.arrive("/", 3, 3, speedPace)
	defer leave()
	action()
	visitors.awaitServed(a.world)
	return visitors.take()
}

func (a *timedApp) waitAtDeploys(flags string) experience {
	return a.waitDuring(func() {
		for range timedDeploys {
			a.deploy(flags)
		}
	})
}

func (a *timedApp) rate(gateways int) string {
	visitors, leave := a.arrive("/work", busyVisitors, gateways, 0)
	defer leave()
	began := time.Now()
	time.Sleep(timedSpell)
	met := visitors.take()
	if len(met.failed) > 0 {
		a.t.Errorf("%d requests to %s have failed, such as %v", len(met.failed), a.name, met.failed[0].err)
	}
	return fmt.Sprintf("%.0f", float64(met.requests)/time.Since(began).Seconds())
}

// waitsAtDeath cuts the power of a machine that runs the first application, but not the database.
// Only the visitors of the other machines count.
func (w *week) waitsAtDeath(ofLeader bool, apps ...*timedApp) (cells []any) {
	w.mendUntilPromised()
	victim := slices.IndexFunc(w.status().Nodes, func(n api.NodeStatus) bool { return n.Leader == ofLeader })
	w.handOver("postgres", (victim+1)%3)
	w.handOver("apps/"+apps[0].name, victim)
	w.mendUntilPromised()
	var living []regulars
	for _, a := range apps {
		visitors, leave := a.arrive("/", 3, 3, speedPace)
		defer leave()
		living = append(living, visitors.without(victim))
	}
	w.cutPower(victim)
	w.dead = victim
	for _, visitors := range living { // the copies stay under load until the single one has moved
		visitors.awaitServed(w.world)
		cells = append(cells, visitors.take())
	}
	return cells
}

func (w *week) handOver(dir string, place int) {
	if w.owner(strings.TrimPrefix(dir, "apps/")) != place {
		w.insists(fmt.Sprintf("honeyant service handover --to box%d /srv/colony/%s", place+1, dir))
	}
}
