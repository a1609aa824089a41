// Package build runs an application's build on this machine's own disk, and lists what it has made.
// The command sees a copy of the sources at the application's real path, because virtualenvs and
// frameworks record absolute paths. It sees nothing else of the colony's files.
//
// Invariant: a build writes only to its workspace and its cache, and none of its processes outlives
// Run. Both directories lie below one that only root can enter.
//
//	builds/work/RANDOM      the workspace, which exists only during a build
//	builds/cache/NAME.UID   an application's $HOME, where package managers keep their downloads
package build

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/human"
)

const (
	// Deadline is how long a build may run, and how long it waits for the one before it.
	Deadline = time.Hour
	// turnPace is the pause between two tries for the machine's lock.
	turnPace = 250 * time.Millisecond

	// These are in a workspace.
	filesDir = "files"
	tmpDir   = "tmp"
)

// Machine is the member that builds. It runs one build at a time, since each may take all of its
// free memory.
type Machine struct {
	NodeDir string
	Mounts  []string // of the colony; applications run on the first
	// IsAbandoned reports whether the person has gone, which ends a build. It may be nil.
	IsAbandoned func() bool
}

// CheckWanted fails if the person has gone, so that what was built for them does not go live.
func (m Machine) CheckWanted() error {
	if m.IsAbandoned != nil && m.IsAbandoned() {
		return errCutOff
	}
	return nil
}

func (m Machine) dir() string    { return filepath.Join(m.NodeDir, "builds") }
func (m Machine) work() string   { return filepath.Join(m.dir(), "work") }
func (m Machine) caches() string { return filepath.Join(m.dir(), "cache") }

// cacheName differs for a later application of the same name, since no user's ID is used twice.
func cacheName(app *spec.App) string { return fmt.Sprint(app.Name, ".", app.UID) }

// Workspace is where one build runs. No other runs on the machine until Close.
type Workspace struct {
	machine    Machine
	app        *spec.App
	dir, cache string
	files      *os.Root
	deadline   time.Duration
	say        func(string)
	unlock     func()
}

// Open waits for the machine's turn, and returns an empty workspace. say gets the build's output.
func (m Machine) Open(ctx context.Context, app *spec.App, say func(string)) (_ *Workspace, err error) {
	if err := m.checkAllowed(); err != nil {
		return nil, err
	}
	m.NodeDir, err = filepath.Abs(m.NodeDir) // the build starts in another directory
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.MkdirAll(m.caches(), 0o700), spec.EnsureOwnUser(ctx, app.UID)); err != nil {
		return nil, err
	}
	w := &Workspace{machine: m, app: app, say: say, deadline: Deadline}
	w.dir, w.cache = filepath.Join(m.work(), rand.Text()), filepath.Join(m.caches(), cacheName(app))
	w.unlock, err = m.awaitTurn(ctx, say)
	if err != nil {
		return nil, err
	}
	if err := w.makeDirs(); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// checkAllowed keeps a line that any member can store from running on a machine without consent.
func (m Machine) checkAllowed() error {
	if m.NodeDir == "" {
		return errors.New("this command cannot build; deploy the application again")
	}
	allowed, err := spec.LoadAllowedRoles(m.NodeDir)
	if err == nil && !allowed.Services {
		return errors.New("this machine does not allow services, so it runs no build. Run there: honeyant node allow services. Or choose another machine with --colony USER@HOST")
	}
	return err
}

// tryLock fails with context.Canceled while a build runs.
func (m Machine) tryLock(ctx context.Context) (unlock func(), _ error) {
	once, cancel := context.WithCancel(ctx)
	cancel()
	return fsutil.TakeLock(once, m.work())
}

func (m Machine) awaitTurn(ctx context.Context, say func(string)) (unlock func(), _ error) {
	unlock, err := m.tryLock(ctx)
	if !errors.Is(err, context.Canceled) {
		return unlock, err
	}
	say("Waiting for another build on this machine...")
	ctx, cancel := context.WithTimeout(ctx, Deadline)
	defer cancel()
	unlock, err = fsutil.PollLock(ctx, m.work(), turnPace)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("other builds have kept this machine busy for %s; try again", human.Duration(Deadline))
	}
	return unlock, err
}

func (w *Workspace) makeDirs() (err error) {
	if err := os.RemoveAll(w.machine.work()); err != nil { // a killed command may have left one
		return err
	}
	uid := int(w.app.UID)
	for _, dir := range []string{filepath.Join(w.dir, filesDir), filepath.Join(w.dir, tmpDir), w.cache} {
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chown(dir, uid, uid), os.Chmod(dir, 0o700)); err != nil {
			return err
		}
	}
	w.files, err = os.OpenRoot(filepath.Join(w.dir, filesDir))
	return err
}

// Close deletes the workspace, and a cache that has grown too large or may have filled the disk.
func (w *Workspace) Close() error {
	defer w.unlock()
	if w.files != nil {
		_ = w.files.Close() // it is deleted anyway
	}
	trim := trimCache
	if w.checkRoom(0) != nil {
		trim = os.RemoveAll
	}
	return errors.Join(os.RemoveAll(w.machine.work()), trim(w.cache))
}

// Fill copies the sources from a store. Nothing but root can reach the workspace yet.
func (w *Workspace) Fill(ctx context.Context, store fs.FS, sources []manifest.Entry) error {
	if err := w.checkRoom(sizeOf(sources)); err != nil {
		return err
	}
	uid := int(w.app.UID)
	for _, e := range sources {
		var err error
		switch {
		case e.Target != "":
			err = w.files.Symlink(e.Target, e.Path)
		case e.IsDir():
			err = errors.Join(w.files.Mkdir(e.Path, e.Mode), w.files.Chmod(e.Path, e.Mode))
		default:
			err = w.copyIn(store, e)
		}
		if err != nil {
			return err
		}
		if err := errors.Join(w.files.Lchown(e.Path, uid, uid), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (w *Workspace) copyIn(store fs.FS, e manifest.Entry) error {
	from, err := store.Open(e.Sum)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the release lacks %s; deploy again", e.Path)
	}
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := w.files.OpenFile(e.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, e.Mode)
	if err != nil {
		return err
	}
	sum, _, err := manifest.Digest(io.TeeReader(from, to))
	if err == nil && sum != e.Sum {
		err = fmt.Errorf("the release's copy of %s is damaged", e.Path)
	}
	return errors.Join(err, to.Chmod(e.Mode), to.Close())
}

func sizeOf(entries []manifest.Entry) (size int64) {
	for _, e := range entries {
		size += e.Size
	}
	return size
}
