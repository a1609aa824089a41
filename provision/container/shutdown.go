package container

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
)

// An engine that stops sends SIGTERM to all containers at once, so the daemon has to outlast those
// on its mount. It must not wait for them when only its own container is replaced. The holder tells
// the two apart: it has a lock until it gets SIGTERM too. The engine cannot be asked, because a
// call to its socket makes systemd start it again.

// stayFile is in the node's directory (doc/format/identity.md).
const stayFile = "holder.stays"

const (
	// signalSpread is how long after the daemon the holder may get its signal.
	signalSpread = 3 * time.Second
	// saveDeadline leaves a third of the Compose file's stop_grace_period for the daemon's own end.
	saveDeadline = time.Minute
)

// Stay tells the daemons of dir that their holder stays, until ctx ends.
func Stay(ctx context.Context, dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, stayFile), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_SH)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	context.AfterFunc(ctx, func() { _ = f.Close() }) // nothing is written
	return nil
}

// holderStays is false for the holder of version 0.4.0, which does not tell.
func holderStays(dir string) bool {
	f, err := os.Open(filepath.Join(dir, stayFile))
	if err != nil {
		return false
	}
	defer f.Close()
	return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) == unix.EWOULDBLOCK
}

// OutlastApplications is called after SIGTERM. It returns when no other container has the mount, or
// when they can wait for the next daemon.
func (s *Settings) OutlastApplications(log *slog.Logger) {
	if !s.besideApplications() || Stopped(s.place.Dir) { // then nothing stops them
		return
	}
	live, mounted := s.liveMount()
	if mounted {
		outlast(s.place.Dir, func() bool { return inContainer(live) }, log)
	}
}

func outlast(dir string, used func() bool, log *slog.Logger) {
	const pace = 250 * time.Millisecond
	began := time.Now()
	for said := false; used(); {
		switch waited := time.Since(began); {
		case waited < signalSpread:
		case holderStays(dir):
			return
		case waited >= saveDeadline:
			log.Warn("other containers still have the mount; stopping anyway", "after", saveDeadline)
			return
		case !said:
			log.Info("serving until the other containers on the mount have stopped", "limit", saveDeadline)
			said = true
		}
		_ = wait.For(context.Background(), pace) // that context never ends
	}
}

// inContainer reports whether a process has the mount in a PID namespace of its own, or has bound a
// directory of it.
func inContainer(live proc.Mount) bool {
	pids, _ := proc.All() // then there is nobody to wait for
	return slices.ContainsFunc(pids, func(pid int) bool {
		table, _ := proc.Of(pid).Mounts() // it has ended
		return slices.ContainsFunc(table, func(m proc.Mount) bool {
			return m.Device() == live.Device() && (m.Root != "/" || len(strings.Fields(proc.Of(pid).Status().Text("NSpid"))) > 1)
		})
	})
}
