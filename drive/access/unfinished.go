// This file explains and frees the space of unfinished uploads, which are hidden files. One that is
// not yet stale is removed only if it has StreamPrefix and its heartbeat has stopped; its writer is
// then gone, or will fail to rename it. A lock would tell sooner, but losing one in a short pause
// fences the whole gateway.

package access

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/internal/human"
)

const (
	// StreamPrefix begins the name of an upload that cannot be resumed. See KeepAlive.
	StreamPrefix = TempPrefix + "stream-"

	// StreamPutPrefix is StreamPrefix for an upload that follows the rules of door.PutPrefix.
	StreamPutPrefix = door.PutPrefix + "stream-"

	heartbeat = time.Minute

	// deadAfter outlasts the time after which a colony gives up a silent machine.
	deadAfter = 15 * time.Minute

	// maxExamined bounds the names that one refusal reads.
	maxExamined = 20_000
)

// UnfinishedError is a lack of room in a folder that has, or just had, other unfinished uploads.
type UnfinishedError struct {
	Err     error
	Held    int64 // bytes of those that may go on
	Removed bool  // one that could not
}

func (e *UnfinishedError) Error() string { return e.Err.Error() + "; " + e.reason() }

// Unwrap returns the lack of room.
func (e *UnfinishedError) Unwrap() error { return e.Err }

func (e *UnfinishedError) reason() string {
	if e.Removed {
		return "an interrupted upload took room and was removed, so try again in a minute"
	}
	return "unfinished uploads in this folder hold " + human.Size(e.Held) + " until they end or expire"
}

// NoRoom reports whether a quota or the disks are full.
func NoRoom(err error) bool { return errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.ENOSPC) }

// MakeRoom handles the failure of the upload into the file partial. If that is a lack of room, it
// removes the abandoned uploads beside it, and returns an *UnfinishedError if there were other
// uploads. Other errors pass.
func (v *View) MakeRoom(partial string, err error) error {
	if !NoRoom(err) {
		return err
	}
	all, folder := v.Unlimited(), path.Dir(partial)
	dir, openErr := all.OpenDir(folder)
	if openErr != nil {
		return err
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(maxExamined) // what cannot be read is not told
	found := &UnfinishedError{Err: err}
	for _, name := range names {
		if strings.HasPrefix(name, TempPrefix) && !strings.HasPrefix(name, OldPrefix) && name != path.Base(partial) {
			all.examine(path.Join(folder, name), found)
		}
	}
	if found.Held == 0 && !found.Removed {
		return err
	}
	return found
}

// examine removes an upload, or counts it.
func (v *View) examine(name string, found *UnfinishedError) {
	info, err := v.Lstat(name)
	if err != nil || !info.Mode().IsRegular() {
		return
	}
	if abandonedFile(info, time.Now()) && v.Remove(name) == nil {
		found.Removed = true
	} else {
		found.Held += info.Size()
	}
}

// abandonedFile reports whether nobody will finish a temporary file.
func abandonedFile(i fs.FileInfo, now time.Time) bool {
	if !strings.HasPrefix(i.Name(), StreamPrefix) && !strings.HasPrefix(i.Name(), StreamPutPrefix) {
		return Stale(i, now)
	}
	s := i.Sys().(*syscall.Stat_t)
	silence := min(now.Sub(time.Unix(s.Ctim.Unix())), now.Sub(time.Unix(s.Atim.Unix())))
	return Stale(i, now) || i.Mode().IsRegular() && silence > deadAfter
}

// KeepAlive sets the atime of a temporary file at each heartbeat, since a slow client's bytes may
// not reach it for long. Call stop before the view is closed.
func (v *View) KeepAlive(ctx context.Context, name string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var beating sync.WaitGroup
	beating.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(heartbeat):
				v.Staging().Chtimes(name, time.Now(), time.Time{}) // the next beat tries again
			}
		}
	})
	return func() {
		cancel()
		beating.Wait()
	}
}
