// This file implements a Gate, by which a daemon pauses an application's requests and waits for
// running ones to drain. It is a file on the local disk, since either process may restart, and an
// upgrade runs two gateways. Each running request holds a shared lock on the file that Close has
// put aside.

package spec

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// GateHoldLimit is how long a request waits at a closed gate.
	GateHoldLimit = time.Minute
	// pace is the time between two looks at a gate or its lock.
	pace = 25 * time.Millisecond

	closedSuffix = ".closed"
	nextSuffix   = ".next"
	probesSuffix = ".probes"
)

// Gate is the path of a file that exists while requests may pass.
type Gate string

// GatesDir returns where a node has its gates.
func GatesDir(nodeDir string) string { return filepath.Join(nodeDir, "gates") }

// GateOf returns the gate of an application.
func GateOf(nodeDir, app string) Gate { return Gate(filepath.Join(GatesDir(nodeDir), app)) }

// ForProbes returns the gate that only the gateway's probes use, before Admit.
func (g Gate) ForProbes() Gate { return g + probesSuffix }

// Admit opens a gate that was open for probes. Those that run keep their locks.
func (g Gate) Admit() error { return os.Rename(string(g.ForProbes()), string(g)) }

// Open lets requests pass, and notes for what. The gate must have been closed, unless both
// releases run in copies.
func (g Gate) Open(note any) error {
	text, err := json.Marshal(note)
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(string(g)), 0o700)); err != nil {
		return err
	}
	next := string(g) + nextSuffix
	if err := os.WriteFile(next, text, 0o600); err != nil {
		return err
	}
	return os.Rename(next, string(g))
}

// Opened reads the note of an open gate, and returns since when it is open. It returns the zero
// time for a closed one.
func (g Gate) Opened(note any) time.Time {
	f, err := os.Open(string(g))
	if err != nil {
		return time.Time{}
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || json.NewDecoder(f).Decode(note) != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// Close makes new requests wait, and returns when the others have left. If ctx ends first, the next
// call goes on waiting for them.
func (g Gate) Close(ctx context.Context) error {
	return errors.Join(g.close(ctx), g.ForProbes().close(ctx))
}

// CloseProbes takes the probes' gate away, and leaves that of the visitors as it is.
func (g Gate) CloseProbes() error { return os.RemoveAll(string(g.ForProbes())) }

// IsForProbes reports whether a request has passed that gate.
func IsForProbes(pass *os.File) bool { return strings.HasSuffix(pass.Name(), probesSuffix) }

func (g Gate) close(ctx context.Context) error {
	aside := string(g) + closedSuffix
	err := os.Rename(string(g), aside)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.Open(aside)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	for syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		if err := wait.For(ctx, pace); err != nil {
			return err
		}
	}
	return os.Remove(aside)
}

// Enter waits until the gate is open. The request has left when the file is closed.
func (g Gate) Enter(ctx context.Context) (pass *os.File, waited bool, _ error) {
	return enter(ctx, g)
}

// EnterAsProbe is Enter for a request that also passes before Admit.
func (g Gate) EnterAsProbe(ctx context.Context) (pass *os.File, waited bool, _ error) {
	return enter(ctx, g.ForProbes(), g)
}

func enter(ctx context.Context, gates ...Gate) (pass *os.File, waited bool, _ error) {
	for {
		for _, g := range gates {
			f, err := g.try()
			if f != nil || err != nil {
				return f, waited, err
			}
		}
		waited = true
		if err := wait.For(ctx, pace); err != nil {
			return nil, true, err
		}
	}
}

// try returns nil for a closed gate.
func (g Gate) try() (*os.File, error) {
	f, err := os.Open(string(g))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	locked := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB)
	held, unread := f.Stat()
	named, closed := os.Stat(string(g)) // after the lock, which Close may have missed
	if errors.Join(locked, unread, closed) != nil || !os.SameFile(held, named) {
		return nil, f.Close()
	}
	return f, nil
}
