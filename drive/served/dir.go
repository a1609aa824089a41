// Package served has what WebDAV, S3, SFTP and the drive's page share: a directory that is served
// only while its colony is mounted, files that appear whole, and names that clients never see.
package served

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// MaxRequests may work in a directory at a time. Each costs a thread if the file system hangs.
	MaxRequests = 1000

	maxUserRequests = MaxRequests / 4

	enterDeadline = 10 * time.Second // to find a place and open the directory

	announceEvery = time.Second
	warnEvery     = time.Minute
)

// Dir is a directory that is served. Made by New; safe for concurrent use.
type Dir struct {
	path   string
	below  atomic.Pointer[device] // what the directory was on when it was last served
	told   atomic.Int64           // when door.Serve was last called, in Unix nanoseconds
	warned atomic.Int64           // when makeFolders last did, likewise
	places chan struct{}
	users  *userRequests // a pointer, so that Dir stays comparable
}

type userRequests struct {
	mu     sync.Mutex
	byUser map[string]int
}

type device struct {
	number uint64 // st_dev
	colony bool
}

// New returns the directory at path. Nothing is opened yet.
func New(path string) *Dir {
	return &Dir{path: path, places: make(chan struct{}, MaxRequests), users: &userRequests{byUser: map[string]int{}}}
}

// Open opens the directory without a deadline. Keep it for one request only: an open descriptor
// prevents an unmount. It knows no visitor and hides nothing, so doors use View.
func (d *Dir) Open() (*os.Root, error) {
	dir, err := d.open()
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return os.OpenRoot(d.path)
}

// open returns a descriptor of the path alone, which costs a mount no request. Its statx bypasses
// the kernel's cache, so that a file system that hangs does so here, under enterDeadline.
func (d *Dir) open() (*os.File, error) {
	dir, err := os.OpenFile(d.path, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	var info unix.Statx_t
	err = Call("statx", d.path, func() error {
		return unix.Statx(int(dir.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_FORCE_SYNC, unix.STATX_BASIC_STATS, &info)
	})
	if err == nil {
		err = d.checkMounted(dir, unix.Mkdev(info.Dev_major, info.Dev_minor))
	}
	if err != nil {
		dir.Close()
		return nil, err
	}
	d.announce(dir)
	return dir, nil
}

// announce keeps one user's conflict from fencing all. It repeats that for a restarted daemon.
func (d *Dir) announce(dir *os.File) {
	now := time.Now()
	if d.below.Load().colony && now.Sub(time.Unix(0, d.told.Load())).Abs() >= announceEvery {
		d.told.Store(now.UnixNano())
		_ = door.Serve(dir) // the request's own calls tell what is wrong
	}
}

// checkMounted fails if a colony was mounted and is gone: files would land below its mount point.
func (d *Dir) checkMounted(dir *os.File, dev uint64) error {
	was := d.below.Load()
	if was != nil && was.number == dev {
		return nil
	}
	mounts, err := proc.Mounts()
	if err != nil {
		return err
	}
	now := &device{number: dev}
	for _, m := range mounts {
		if m.Major == unix.Major(dev) && m.Minor == unix.Minor(dev) && m.Type == access.ColonyType {
			now.colony = true
		}
	}
	if was != nil && was.colony && !now.colony {
		return fmt.Errorf("the colony is not mounted at %s any more; mount it with: honeyant mount %s", d.path, d.path)
	}
	readable, err := os.Open(proc.Self.FD(int(dir.Fd())))
	if err != nil {
		return &os.PathError{Op: "open", Path: d.path, Err: errors.Unwrap(err)}
	}
	defer readable.Close()
	if !now.colony && isSealed(readable) { // a client that mirrors the directory would delete its files
		return fmt.Errorf("the colony is not mounted at %s yet; see: honeyant status", d.path)
	}
	d.below.Store(now)
	return nil
}

// isSealed recognises a mount point that waits for its daemon: it is empty and immutable.
func isSealed(dir *os.File) bool {
	const immutable = 0x10 // FS_IMMUTABLE_FL
	flags, err := unix.IoctlGetUint32(int(dir.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil || flags&immutable == 0 {
		return false
	}
	names, err := os.ReadDir(dir.Name())
	return err == nil && len(names) == 0
}

// InColony reports whether a file lies in the colony that the directory was in when it was last
// served. It asks no file system.
func (d *Dir) InColony(file os.FileInfo) bool {
	below := d.below.Load()
	return below != nil && below.colony && below.number == uint64(file.Sys().(*syscall.Stat_t).Dev)
}

// OnColony reports whether the directory was in a colony when it was last served.
func (d *Dir) OnColony() bool {
	below := d.below.Load()
	return below != nil && below.colony
}

// Look reports whether a colony is mounted at the directory. The error says why it cannot be
// written now.
func (d *Dir) Look(ctx context.Context) (colony bool, err error) {
	view, err := d.View(ctx, access.Visitor{})
	if err != nil {
		return false, err
	}
	defer view.Close()
	if err := unix.Access(d.path, unix.W_OK); err != nil {
		return false, fmt.Errorf("this process cannot write to %s: %w", d.path, err)
	}
	return d.below.Load().colony, nil
}

// View opens the directory for one request of a visitor. An error means "try again later".
func (d *Dir) View(ctx context.Context, who access.Visitor) (*access.View, error) {
	if d.users.count(who.Name, 1) > maxUserRequests {
		d.users.count(who.Name, -1)
		return nil, access.Limit(fmt.Sprintf("a user may have %d requests at a time", maxUserRequests))
	}
	view, err := enter(ctx, d, func() (*access.View, error) {
		dir, err := d.open()
		if err != nil {
			return nil, err
		}
		view, err := access.Open(ctx, dir, who)
		if err != nil {
			dir.Close()
			return nil, err
		}
		d.makeFolders(view, who.Name)
		return view, nil
	})
	if err != nil {
		d.users.count(who.Name, -1)
		return nil, err
	}
	view.AfterClose(func() {
		d.Leave(nil)
		d.users.count(who.Name, -1)
	})
	return view, nil
}

// makeFolders only logs a failure, since the visitor still has the other folders.
func (d *Dir) makeFolders(view *access.View, user string) {
	err := view.MakeFolders()
	if err == nil || time.Since(time.Unix(0, d.warned.Load())) < warnEvery {
		return
	}
	d.warned.Store(time.Now().UnixNano())
	slog.Warn("a private folder or its default quota is missing; each visit tries again", "dir", d.path, "user", user, "error", err)
}

// count adds n to a user's requests and returns them. Visitors without a login are not counted.
func (u *userRequests) count(user string, n int) int {
	if user == "" {
		return 0
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byUser[user] += n; u.byUser[user] == 0 {
		delete(u.byUser, user)
	}
	return u.byUser[user]
}

// Enter is Open for one request, until Leave. An error means "try again later".
func (d *Dir) Enter(ctx context.Context) (*os.Root, error) { return enter(ctx, d, d.Open) }

// enter takes a place and calls open under a deadline.
func enter[T io.Closer](ctx context.Context, d *Dir, open func() (T, error)) (none T, err error) {
	ctx, cancel := context.WithTimeout(ctx, enterDeadline)
	defer cancel()
	select {
	case d.places <- struct{}{}:
	case <-ctx.Done():
		return none, fmt.Errorf("%d requests for %s wait already", MaxRequests, d.path)
	}
	type answer struct {
		opened T
		err    error
	}
	done := make(chan answer, 1)
	go func() {
		opened, err := open()
		done <- answer{opened, err}
	}()
	select {
	case a := <-done:
		if a.err != nil {
			d.Leave(nil)
		}
		return a.opened, a.err
	case <-ctx.Done():
		go func() { // a system call that hangs keeps its place
			if a := <-done; a.err == nil {
				a.opened.Close()
			}
			d.Leave(nil)
		}()
		return none, fmt.Errorf("%s does not answer: %w", d.path, context.Cause(ctx))
	}
}

// Leave ends what Enter began.
func (d *Dir) Leave(root *os.Root) {
	if root != nil {
		root.Close()
	}
	<-d.places
}

// Path returns the directory as it was configured.
func (d *Dir) Path() string { return d.path }

// Requests returns how many have entered and not left.
func (d *Dir) Requests() int { return len(d.places) }
