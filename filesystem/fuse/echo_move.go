package fuse

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// During a rename between directories the kernel cannot give a directory that has moved its new
// parent. The lookup fails with ESTALE, and is repeated only once (moved.go). So such a lookup
// waits for a running echo, and no other starts before its repetition.
const (
	yieldFor  = 100 * time.Millisecond
	mostYield = time.Second // of one echo
)

// move raises IN_MOVE. from is the step on the old name.
func (e *echoer) move(ctx context.Context, ev inotify.Event, from inotify.Step) (err error) {
	to := inotify.Step{Dir: ev.ToDir, Name: []byte(ev.To)}
	if from.Path, err = e.path(ctx, from.Dir); err != nil {
		return err
	}
	if to.Path, err = e.path(ctx, to.Dir); err != nil {
		return err
	}
	if to.Path != nil && isDir(ev.Mode) {
		defer e.look(ctx, to) // a program's working directory gets its name back
	}
	// A directory that the kernel still has under its old name takes the mounts inside along.
	carries := isDir(ev.Mode) && from.Path != nil
	if carries {
		_, err := e.fs.volume.Lookup(ctx, ev.Dir, ev.Name)
		carries = honeyant.KindOf(err) == honeyant.NotExist
	}
	fromPinned, err := e.pinned(ctx, from, !carries)
	if err != nil {
		return err
	}
	toPinned, err := e.pinned(ctx, to, true)
	if err != nil {
		return err
	}
	carries = carries && fromPinned && !toPinned && to.Path != nil
	if from.Path == nil || fromPinned && !carries {
		from = inLimbo("from")
	}
	if to.Path == nil || toPinned {
		to = inLimbo("to")
	}
	s := from
	s.Op, s.Ino, s.ToDir, s.ToPath, s.To = inotify.Rename, ev.Ino, to.Dir, to.Path, to.Name
	for began := time.Now(); crosses(&s) && time.Since(began) < mostYield; {
		left := yieldFor - syncx.Instant(e.yielded.Load()).Age()
		if left <= 0 || wait.For(ctx, left) != nil {
			break
		}
	}
	return e.pretend(ctx, ev, s, carries || ev.Self)
}

func crosses(s *inotify.Step) bool { return s.Op == inotify.Rename && s.Dir != s.ToDir }

// yield precedes the reply to a program's lookup of a directory that has moved.
func (e *echoer) yield() {
	e.yielded.Store(int64(syncx.NowInstant()))
	if s := e.script.Load(); s != nil && crosses(&s.Step) {
		select {
		case <-s.over:
		case <-time.After(yieldFor): // it may wait for the lock that this lookup has
		}
		e.yielded.Store(int64(syncx.NowInstant()))
	}
}
