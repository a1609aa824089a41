// This file has an application of TestCopies, and judges each answer that its visitors get.

package systemd_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// copiesPace is the pause between two requests of a visitor.
	copiesPace = 200 * time.Millisecond
	// shortTrial lets a release that never answers fail early.
	shortTrial = "--trial 15s"
	usualTrial = "--trial 2m"
)

// ledgerApp is a ledgerProgram in three copies, with a reader and a writer at each gateway.
type ledgerApp struct {
	ledgerProgram
	w        *week
	visitors regulars
	leave    func()

	written    int // the mark of the directory
	migrations int
	live       atomic.Int64 // the mark of the last deploy that has succeeded
	flaws      sync.Map     // by the marks of bad releases
	numbers    atomic.Int64
	confirmed  sync.Map // has the numbers, and a name for each migration
	reported   sync.Map // each fault is reported once
}

func (w *week) goLiveInCopies(p ledgerProgram) *ledgerApp {
	a := &ledgerApp{ledgerProgram: p, w: w}
	check(w.t, os.MkdirAll(filepath.Join(w.home, a.name), 0o755))
	if a.prepare != nil {
		a.prepare(w, a.name)
	}
	flags := fmt.Sprintf("--site %s.test --internal --copies 3 --check %s/health %s", a.name, a.root, a.flags)
	if a.schema == nil {
		a.deploy(0, flags)
	} else {
		a.deployWithMigration(0, flags)
	}
	for place := range 3 {
		client := w.gatewayClient(place, false)
		read := func(ctx context.Context) error {
			_, err := a.ask(ctx, client, "/", "")
			return err
		}
		write := func(ctx context.Context) error { return a.write(ctx, client) }
		a.visitors = append(a.visitors, &regular{gateway: place, ask: read}, &regular{gateway: place, writes: true, ask: write})
	}
	a.leave = a.visitors.start(w.t.Context(), copiesPace)
	w.t.Cleanup(a.leave)
	w.awaitCopies(a.name, 3)
	a.visitors.awaitServed(w.world)
	a.visitors.take()
	return a
}

// edit gives the directory the next mark.
func (a *ledgerApp) edit(flaw string) {
	a.written++
	a.w.save(a.name+"/flaw", flaw+"\n")
	for name, text := range a.files {
		a.w.save(a.name+"/"+name, strings.ReplaceAll(text, "MARK", mark(a.written)))
		if strings.HasPrefix(text, "#!") {
			check(a.w.t, os.Chmod(filepath.Join(a.w.home, a.name, name), 0o755))
		}
	}
}

// tryDeploy goes through the machine at a place.
func (a *ledgerApp) tryDeploy(place int, flags string) (succeeded bool) {
	a.w.t.Helper()
	a.w.logf("%s gets %s", a.name, mark(a.written))
	_, succeeded = a.w.tries(fmt.Sprintf("honeyant deploy %s --name %[1]s --colony root@%s %s", a.name, host(place), flags))
	return succeeded
}

func (a *ledgerApp) deploy(place int, flags string) {
	a.w.t.Helper()
	a.edit("")
	if !a.tryDeploy(place, usualTrial+" "+flags) {
		a.w.t.Fatalf("the deploy of a good release of %s has failed", a.name)
	}
	a.live.Store(int64(a.written))
}

func (a *ledgerApp) update(place int) { a.deploy(place, "--migrate ''") }

func (a *ledgerApp) deployWithMigration(place int, flags string) {
	a.w.t.Helper()
	a.migrations++
	a.ledgerProgram = a.withSchema(a.migrations)
	a.deploy(place, fmt.Sprintf("--migrate '%s' %s", a.migrate, flags))
	a.confirmed.Store("migration-"+mark(a.written), true)
}

func (a *ledgerApp) deployBadly(place int, flaw string) {
	a.w.t.Helper()
	a.edit(flaw)
	a.flaws.Store(a.written, flaw)
	if a.tryDeploy(place, shortTrial+" --migrate ''") {
		a.w.t.Fatalf("a release of %s with the flaw %q counts as a success", a.name, flaw)
	}
}

func (a *ledgerApp) fault(format string, args ...any) {
	text := a.name + ": " + fmt.Sprintf(format, args...)
	if _, isKnown := a.reported.LoadOrStore(text, true); !isKnown {
		a.w.t.Error(time.Now().Format(time.StampMilli), text)
	}
}

// markIn returns 0 for a page that no release has made.
func markIn(text string) (number int) {
	if found := releaseMark.FindStringSubmatch(text); found != nil {
		number, _ = strconv.Atoi(found[1]) // the pattern has only digits
	}
	return number
}

// ask accepts no answer of a bad release, nor of one that had been replaced before the request.
func (a *ledgerApp) ask(ctx context.Context, client *http.Client, path, body string) (string, error) {
	live := int(a.live.Load())
	page, err := askPage(ctx, client, "https://"+a.name+".test"+path, body)
	got := markIn(page)
	if flaw, isBad := a.flaws.Load(got); isBad {
		a.fault("a visitor has met %s, which has the flaw %q", mark(got), flaw)
	}
	if got != 0 && got < live {
		a.fault("a visitor has met %s after the deploy of %s", mark(got), mark(live))
	}
	return page, err
}

func (a *ledgerApp) write(ctx context.Context, client *http.Client) error {
	number := fmt.Sprint(a.numbers.Add(1))
	_, err := a.ask(ctx, client, a.root+"/add", number)
	if err == nil {
		a.confirmed.Store(number, true)
	}
	return err
}

// audit reads the list at each gateway. A write that has failed may be there, but only once.
func (a *ledgerApp) audit() {
	a.w.t.Helper()
	var confirmed []string
	for number := range a.confirmed.Range {
		confirmed = append(confirmed, number.(string))
	}
	for place := range 3 {
		page, err := a.ask(a.w.t.Context(), a.w.gatewayClient(place, false), a.root+"/list", "")
		check(a.w.t, err)
		made := map[string]int{}
		for _, entry := range strings.Fields(page) {
			number, by, _ := strings.Cut(entry, ".")
			made[number]++
			if made[number] > 1 {
				a.fault("the write %s was made twice", number)
			}
			if flaw, isBad := a.flaws.Load(markIn(by)); isBad {
				a.fault("a release with the flaw %q has made the write %s", flaw, number)
			}
		}
		for _, number := range confirmed {
			if made[number] == 0 {
				a.fault("the write %s was confirmed, and box%d lacks it", number, place+1)
			}
		}
	}
	a.w.logf("%s has confirmed %d writes", a.name, len(confirmed))
}

// killCopy returns when the processes are gone. Until then, their port takes connections.
func (a *ledgerApp) killCopy(place int) {
	a.w.t.Helper()
	a.w.logf("the copy of %s on box%d is killed", a.name, place+1)
	proxy := ""
	if a.name == "dockerfile" { // it has the port until Docker has noticed the container's end
		proxy = `$(pgrep -f '[d]ocker-proxy .*-host-port 6[1-4]' || true)`
	}
	a.w.machines[place].mustType(`all=$(pgrep -f '[c]opy-of-` + a.name + `') proxy="` + proxy + `"
		kill -KILL $all || true # some end by themselves
		for one in $all $proxy; do while [ -e /proc/$one ]; do sleep 0.01; done; done`)
}

// awaitCopies waits until so many copies serve the live release, and no other release runs.
func (w *week) awaitCopies(name string, want int) {
	w.t.Helper()
	w.world.await(fmt.Sprint(want, " copies of ", name), func() error {
		for _, s := range w.status().Services {
			if s.Path != "/apps/"+name || s.Copies == nil {
				continue
			}
			if len(s.Copies.Serving()) != want || len(s.Copies.Of(s.Copies.Live)) != len(s.Copies.All) {
				return fmt.Errorf("status has %+v", *s.Copies)
			}
			return nil
		}
		return fmt.Errorf("status lacks them")
	})
}
