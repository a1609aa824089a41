package clones

// A clone that only was refused would take the original's place during its next reboot. So a daemon
// that learns that it is one leaves a marker, and then starts only after the original has been gone
// for as long as the colony waits for any machine.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	checkedFile = "instance" // has the number of the last instance that passed Check

	askAgain  = 500 * time.Millisecond // after an undecided answer
	askSeldom = 15 * time.Second       // while no leader is heard
)

// Instance returns the number of the daemons that run in dir until the next boot. The directory's
// lock keeps those apart.
func Instance(dir string) uint64 {
	boot := proc.BootID()
	info, err := os.Stat(config.Layout(dir).LockFile())
	if err != nil || boot == "" {
		return rand.Uint64() | 1
	}
	stat := info.Sys().(*syscall.Stat_t)
	sum := sha256.Sum256(fmt.Append(nil, boot, stat.Dev, stat.Ino))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// Checked reports whether an instance has passed Check in dir, and has not been refused since.
func Checked(dir config.Layout, instance uint64) bool {
	text, _ := os.ReadFile(filepath.Join(string(dir), checkedFile)) // if not, it is checked again
	_, marked := readMarker(dir)
	return !marked && string(text) == strconv.FormatUint(instance, 16)
}

// Check asks whether this daemon may start. It fails with config.ErrClone while another instance
// lives, and then until that one has been gone for outAfter.
func (g *Guard) Check(ctx context.Context, dir config.Layout, outAfter time.Duration) error {
	m, marked := readMarker(dir)
	var a answer
	if marked {
		a = g.ask(ctx)
	} else {
		a = g.askFirst(ctx)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	switch {
	case a.Verdict == taken:
		return g.mark(dir, marker{other: a.Other})
	case marked && a.Verdict != free:
		return g.mark(dir, m)
	case marked && (m.gone.IsZero() || m.gone.After(time.Now())):
		return g.mark(dir, marker{other: m.other, gone: time.Now()})
	case marked && time.Since(m.gone) < outAfter:
		return g.mark(dir, m)
	case marked:
		g.o.Log.Warn("this copy takes the place of a machine that is gone", "original", m.other, "since", m.gone)
	}
	g.unmark(dir)
	err := config.WriteFile(filepath.Join(string(dir), checkedFile), []byte(strconv.FormatUint(g.o.Instance, 16)), 0o600)
	if err != nil {
		g.o.Log.Warn("cannot record that this machine is no copy; the next start asks again", "error", err)
	}
	return nil
}

// askFirst is ask for a daemon that knows of no other instance. After most boots it finds itself at
// its address, and needs nobody's answer. An only voter still asks briefly: it may have been moved.
func (g *Guard) askFirst(ctx context.Context) answer {
	g.Serve()
	if there, answers := g.probe(ctx, g.o.Self); answers && there == g.o.Instance {
		if g.votesAlone() {
			ctx, cancel := context.WithTimeout(ctx, probeWait)
			defer cancel()
			return g.ask(ctx)
		}
		return answer{Verdict: free}
	}
	for end := time.Now().Add(Grace); ; {
		a := g.ask(ctx)
		if a.Verdict != undecided || time.Now().After(end) || wait.For(ctx, askAgain) != nil {
			return a
		}
	}
}

// Colony tells how a running daemon stands with the leader.
type Colony struct {
	Fresh func() error     // fails while no leader is heard
	Heard func() time.Time // zero: none was since the start
}

// Monitor asks while no leader is heard, since Check may have reached nobody. It returns
// config.ErrClone if the daemon must stop, or nil when ctx ends. One that has heard a leader runs
// on: it may hold writes, which it can still store when the other instance has gone.
// An only voter hears itself, so it asks until a member has found it free.
func (g *Guard) Monitor(ctx context.Context, dir config.Layout, c Colony) error {
	marked, unconfirmed := false, g.votesAlone()
	for pause := time.Second; ; pause = wait.Next(pause, time.Second, askSeldom) {
		select {
		case <-ctx.Done():
			return nil
		case <-worker.After(pause):
		}
		if !unconfirmed && c.Fresh() == nil {
			if marked {
				g.unmark(dir)
			}
			marked = false
			continue
		}
		a := g.ask(ctx)
		unconfirmed = unconfirmed && a.Verdict != free
		if a.Verdict != taken {
			continue
		}
		err := g.mark(dir, marker{other: a.Other})
		if unconfirmed || c.Heard().IsZero() {
			return err
		}
		if !marked {
			g.o.Log.Error("another machine has taken this one's place", "error", err)
		}
		marked = true
	}
}

// marker is the content of config.Layout.CloneFile.
type marker struct {
	other string    // the original's address
	gone  time.Time // since when the members have missed it; zero: they have not
}

func readMarker(dir config.Layout) (m marker, found bool) {
	text, err := os.ReadFile(dir.CloneFile())
	other, gone, _ := strings.Cut(string(text), "\n")
	m.other = other
	m.gone, _ = time.Parse(time.RFC3339Nano, gone) // unreadable: the wait begins anew
	return m, err == nil
}

// mark leaves the marker, and returns the error that goes with it.
func (g *Guard) mark(dir config.Layout, m marker) error {
	m.other = parse.Clean(m.other)
	text := m.other + "\n"
	if !m.gone.IsZero() {
		text += m.gone.UTC().Format(time.RFC3339Nano)
	}
	if old, _ := os.ReadFile(dir.CloneFile()); string(old) != text {
		if err := config.WriteFile(dir.CloneFile(), []byte(text), 0o644); err != nil {
			g.o.Log.Error("cannot record that this machine is a copy", "error", err)
			return config.ErrClone
		}
	}
	return cmp.Or(config.RefusedAsClone(string(dir)), config.ErrClone)
}

func (g *Guard) unmark(dir config.Layout) {
	if err := os.Remove(dir.CloneFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		g.o.Log.Warn("cannot record that this machine is no copy any more", "error", err)
	}
}
