package meta_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metatest"
)

// sitStill lets time pass in which the sessions say that they are there, and give nothing back.
func sitStill(d time.Duration, all ...*leaser) {
	for ; d > 0; d -= 500 * time.Millisecond {
		time.Sleep(500 * time.Millisecond)
		for _, s := range all {
			s.renew()
		}
	}
}

// Whoever keeps others waiting for a lease can be told from outside, while it goes on and when it
// ends; and asking who holds what recalls nothing.
func TestWhoKeepsOthersWaiting(t *testing.T) {
	var log bytes.Buffer
	o := meta.LeaderOptions{Log: slog.New(slog.NewTextHandler(&log, nil)), RecallLimit: 5 * time.Second}
	leaseRig(t, o, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		f := mustDo(t, l.Direct(), lookup("f")).Attr.Ino
		a, b, c := newLeaser(t, l), newLeaser(t, l), newLeaser(t, l)
		a.mustTake(f)
		c.mustRead(&meta.GetAttr{Volume: 1, Ino: honeyant.RootIno})
		for range 2 {
			if h := l.Holders(file(f)); len(h) != 1 || h[0] != (lease.Holder{Session: a.id, Exclusive: true}) {
				t.Fatal(h)
			}
		}
		if w := l.Wanted(); len(w) != 0 {
			t.Fatal(w)
		}

		look := background(func() error { _, err := b.read(lookup("f")); return err })
		wantOver(t, look, false)
		sitStill(2*time.Second, a, b, c)
		change := background(func() error { _, err := b.change(create("g")); return err }) // c remembers the root
		wantOver(t, change, false)
		sitStill(time.Second, a, b, c)
		byKind := map[bool]lease.Wanted{}
		for _, w := range l.Wanted() {
			byKind[w.Exclusive] = w
		}
		if w := byKind[true]; w.Session != a.id || w.File != file(f) || w.Waited != 3*time.Second || w.Via != honeyant.RootIno {
			t.Errorf("%+v", w)
		}
		if w := byKind[false]; w.Session != c.id || w.File != file(honeyant.RootIno) || w.Waited != time.Second {
			t.Errorf("%+v", w)
		}
		if h := l.Holders(file(honeyant.RootIno)); len(h) != 1 || h[0] != (lease.Holder{Session: c.id, Recalled: true, Waited: time.Second}) {
			t.Error(h)
		}

		c.poll()
		c.poll()
		wantOver(t, change, true)
		if w := l.Wanted(); len(w) != 1 || !w[0].Exclusive {
			t.Error(w)
		}
		sitStill(2*time.Second, a, b, c)
		time.Sleep(1500 * time.Millisecond)
		wantOver(t, look, true)
		if w := l.Wanted(); len(w) != 0 {
			t.Error(w)
		}
	})
	for _, text := range []string{"its leases will not be renewed", "revoked an exclusive lease"} {
		_, line, _ := strings.Cut(log.String(), text)
		if line, _, _ = strings.Cut(line, "\n"); !strings.Contains(line, " node=n1 ") || !strings.Contains(line, " waited=") {
			t.Errorf("%q does not name the node: %q", text, line)
		}
	}
}
