// This file keeps sites out of directories that a drive, a PHP site or a service has marked; see
// spec.ReadMark. Marks are cached by each directory's ctime, so they cost a request no further
// call.

package access

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// markLife bounds how long a new mark is missed where the kernel has kept an old ctime.
	markLife = 10 * time.Second
	// ctimeGrain is the time within which two changes may get the same ctime.
	ctimeGrain = 20 * time.Millisecond
	maxMarks   = 20_000
)

// dirState changes when a directory gets a mark, or another one gets its name.
type dirState struct {
	ino   uint64
	ctime unix.StatxTimestamp
}

// stateOf takes what the kernel knows of a descriptor, and does not ask the file system.
func stateOf(fd int) (_ dirState, isDir bool, _ error) {
	var st unix.Statx_t
	err := fsutil.RetryEINTR(func() error {
		return unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE|unix.STATX_INO|unix.STATX_CTIME, &st)
	})
	return dirState{st.Ino, st.Ctime}, err == nil && st.Mode&unix.S_IFMT == unix.S_IFDIR, err
}

// isSettled reports whether the next change will get another ctime.
func (s dirState) isSettled() bool {
	return time.Since(time.Unix(s.ctime.Sec, int64(s.ctime.Nsec))).Abs() >= ctimeGrain
}

type knownMark struct {
	dirState
	use  spec.Use
	read time.Time
}

var knownMarks = struct {
	sync.RWMutex
	byPath map[string]knownMark
}{byPath: map[string]knownMark{}}

// markOf returns the mark of an open directory with the real path p. A file has none.
func markOf(fd int, p string) (spec.Use, error) {
	state, isDir, err := stateOf(fd)
	if !isDir {
		return spec.ForPages, err
	}
	now, isSettled := time.Now(), state.isSettled()
	knownMarks.RLock()
	known := knownMarks.byPath[p]
	knownMarks.RUnlock()
	if known.dirState == state && now.Sub(known.read) < markLife {
		return known.use, nil
	}
	use, err := spec.ReadMark(proc.Self.FD(fd))
	if err != nil || !isSettled {
		return use, err
	}
	knownMarks.Lock()
	defer knownMarks.Unlock()
	if len(knownMarks.byPath) >= maxMarks {
		clear(knownMarks.byPath)
	}
	knownMarks.byPath[p] = knownMark{state, use, now}
	return use, nil
}

// claim returns what the site of a request is, as far as its neighbours are concerned.
func (r *rules) claim() spec.Claim {
	own := spec.Claim{Others: r.Others, Deployed: r.app != ""}
	if r.site.RunsPHP {
		own.Use = spec.ForPHP
	}
	if t := r.tenant; t != nil {
		own.Use, own.Others = max(own.Use, t.site.Use), own.Others || t.site.Others
	}
	return own
}

// usesAt returns what the colony's definitions do with a directory. They overrule its mark.
func (r *rules) usesAt(p string) (uses []spec.Use) {
	if t := r.tenant; t != nil {
		for _, other := range t.at[t.live(p)] {
			uses = append(uses, other.Use)
		}
	}
	return uses
}

// isOpenDrive reports whether a door of this gateway serves a directory without a login.
func isOpenDrive(p string) bool {
	for d, life := range doors.Range {
		if door := d.(*FrontEnd); door.Public && life.(context.Context).Err() == nil && RealPath(door.Dir) == p {
			return true
		}
	}
	return false
}

// checkOwnDir refuses a site that lies at the very directory of a drive or a service.
func checkOwnDir(v *View) error {
	own, uses := v.claim(), v.usesAt(v.top)
	if !v.pages || own.Others || own.Deployed || slices.Contains(uses, spec.ForOpenDrive) {
		return nil
	}
	if len(uses) == 0 {
		use, err := markOf(v.home, v.top)
		if err != nil {
			return err
		}
		uses = append(uses, use)
	}
	for _, use := range uses {
		if own.GivesAway(use) && !isOpenDrive(v.top) {
			return ownDirError{fmt.Errorf("%s has the files of %s, so %w", v.alias, use, ErrNotOwn)}
		}
	}
	return nil
}

type ownDirError struct{ error }

func (e ownDirError) Unwrap() error { return e.error }

// CheckPages says why a static or PHP site is not served although its directory is in place.
func CheckPages(ctx context.Context, dir string) error {
	top, err := os.OpenFile(dir, unix.O_PATH, 0)
	if err != nil {
		return nil // CheckDirectory tells of that
	}
	defer top.Close()
	_, err = Open(ctx, top, Visitor{pages: true})
	if own, refused := err.(ownDirError); refused {
		return own
	}
	return nil
}

// admitDir judges a directory that a site's request has opened. Of a drive, the folders of
// anonymous remain.
func admitDir(v *View, fd int, p string) error {
	if !v.pages || within(v.top, p) || v.claim().Others || len(v.usesAt(p)) > 0 {
		return nil
	}
	use, err := markOf(fd, p)
	switch {
	case err != nil || use == spec.ForPages:
		return err
	case v.app != "" && slices.Contains(v.site.Published, v.inSite(p)): // an application has no --expose
		return nil
	case use == spec.ForPHP && v.claim().Use == spec.ForPHP && sameOwner(fd, v.home):
		return nil
	case use != spec.ForDrive:
		return unix.ENOENT
	case !isOpenDrive(p) && !slices.Contains(v.markedDrives, p):
		v.markedDrives = append(v.markedDrives, p)
	}
	if v.granted(p) < pass {
		return unix.ENOENT
	}
	return nil
}

// inMarkedDrive reports whether p lies in a drive that admitDir has come upon.
func (r *rules) inMarkedDrive(p string) bool {
	return slices.ContainsFunc(r.markedDrives, func(dir string) bool { return within(p, dir) })
}

func sameOwner(a, b int) bool {
	var one, other unix.Stat_t
	return unix.Fstat(a, &one) == nil && unix.Fstat(b, &other) == nil && one.Uid == other.Uid
}
