package fuse

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// Echo lets a mount raise inotify events for changes made elsewhere (package inotify). It takes
// effect for root in the initial PID namespace.
type Echo struct {
	// Enabled reports whether watches are followed now.
	Enabled func() bool
	// Command returns the process that runs inotify.Serve.
	Command func() *exec.Cmd
	// Shared is a file that the next daemon has too, if there can be one.
	Shared *os.File
	// Since is when an earlier daemon last served the mount, or zero.
	Since time.Time
	Limit int // on watched inodes and the names in them
}

// The wait after a helper could not be started doubles within these limits.
const (
	leastHelperPause = 200 * time.Millisecond
	mostHelperPause  = time.Minute
)

// Unwatched asks for this many paths, and for so long.
const (
	mostUnwatched     = 10
	unwatchedDeadline = 2 * time.Second
)

// echoer raises a tracker's events, by steps of the helper.
type echoer struct {
	fs      *FS
	o       *Echo
	tracker *inotify.Tracker
	marks   *inotify.Marks
	finder  inotify.Finder

	ctx     context.Context // ends with stop
	cancel  context.CancelFunc
	running sync.WaitGroup

	script   atomic.Pointer[script] // for the step in progress
	uncached atomic.Uint64          // a directory whose names get no timeout meanwhile
	phantoms atomic.Uint64
	yielded  atomic.Int64 // the instant at which a program last found a directory that had moved

	// Only the tracker's goroutine uses the rest.
	mount   *Mount
	helper  *inotify.Helper
	pause   time.Duration           // before the next start of a helper
	paths   map[honeyant.Ino][]byte // of this round; nil between rounds
	mounted bool                    // at the start of this round
	pins    pins
}

// newEchoer returns nil if the mount raises no events, and no earlier daemon can have.
func newEchoer(fs *FS) *echoer {
	o := fs.options.Echo
	if o == nil || os.Geteuid() != 0 {
		return nil
	}
	shared := o.Shared
	if shared == nil {
		fd, err := unix.MemfdCreate("honeyant-marks", unix.MFD_CLOEXEC)
		if err != nil {
			return nil
		}
		shared = os.NewFile(uintptr(fd), "marks")
	}
	e := &echoer{fs: fs, o: o, marks: inotify.NewMarks(shared)}
	e.phantoms.Store(uint64(time.Now().UnixMicro())) // above those of earlier daemons
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.finder = inotify.Finder{Skip: os.Getpid(), Limit: o.Limit + 1, Want: func(ino honeyant.Ino) bool {
		return !ino.InSnapshot() && !meta.ShowsBucket(ino)
	}}
	e.tracker = inotify.NewTracker(inotify.Options{
		Source: watchedVolume{vfs.Observer{Volume: fs.volume}, fs}, Raiser: e, Find: e.find,
		Limit: o.Limit, Since: o.Since, Log: fs.options.Log,
	})
	fs.root = context.WithValue(fs.root, mountKey{}, fs)
	return e
}

// start follows the watches on a mount.
func (e *echoer) start(m *Mount) {
	if e == nil {
		return
	}
	// Elsewhere the daemon sees neither all watches nor all mounts.
	if !proc.SeesAllProcesses() {
		e.fs.options.Log.Info("inotify: the daemon runs in a container, so changes from other machines raise no events")
		return
	}
	e.mount, e.finder.Minor = m, m.minor
	e.running.Go(func() {
		e.tracker.Run(e.ctx)
		e.stopHelper()
	})
}

// stop ends the echoes. The mount must still be served, or its connection have ended.
func (e *echoer) stop() {
	if e != nil {
		e.cancel()
		e.running.Wait()
	}
}

func (e *echoer) find() (inotify.Watches, time.Duration) {
	if !e.o.Enabled() {
		return nil, 0
	}
	return e.finder.Find()
}

// Unwatched returns the number of watches on the mount whose events are missing for lack of memory,
// and the paths of some of their directories.
func (m *Mount) Unwatched(ctx context.Context) (count int, paths []string) {
	if m.fs.echo == nil {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, unwatchedDeadline)
	defer cancel()
	unfit := m.fs.echo.tracker.Unfit(ctx)
	for _, ino := range unfit[:min(len(unfit), mostUnwatched)] {
		if path, err := (vfs.Observer{Volume: m.fs.volume}).Path(ctx, ino); err == nil {
			paths = append(paths, filepath.Join(m.path, path))
		}
	}
	return len(unfit), paths
}

// Rest implements inotify.Raiser.
func (e *echoer) Rest() { e.paths = nil }

// Raise implements inotify.Raiser.
func (e *echoer) Raise(ctx context.Context, ev inotify.Event) error {
	if e.paths == nil {
		e.paths, e.mounted = map[honeyant.Ino][]byte{}, e.mount.Mounted()
	}
	if !e.mounted { // the helper's copy of the mount would keep the connection alive
		e.stopHelper()
		return nil
	}
	if ev.Current != nil && !ev.Current() {
		return nil
	}
	if err := e.startHelper(ctx); err != nil {
		return err
	}
	if ev.Mask == unix.IN_DELETE_SELF {
		return e.bury(ctx, ev)
	}
	s := inotify.Step{Dir: ev.Dir, Name: []byte(ev.Name), Ino: ev.Ino}
	if ev.Mask == unix.IN_MOVE {
		return e.move(ctx, ev, s)
	}
	if s.Dir == 0 && isDir(ev.Mode) {
		s.Dir = ev.Ino
	}
	var err error
	if s.Path, err = e.path(ctx, s.Dir); s.Dir != 0 && s.Path == nil {
		return err
	}
	switch ev.Mask {
	case unix.IN_CREATE:
		s.Op = either(ev.Mode, inotify.Mkdir, inotify.Mknod)
	case unix.IN_DELETE:
		s.Op = either(ev.Mode, inotify.Rmdir, inotify.Unlink)
	case unix.IN_MODIFY:
		s.Op = inotify.Modify
	case unix.IN_ATTRIB:
		s.Op = inotify.Attrib
	case unix.IN_CLOSE_WRITE:
		s.Op = inotify.Close
	}
	// A program could not be run while it is open for writing.
	itself := s.Op > inotify.Greet && (s.Op != inotify.Close || ev.Mode&0o111 == 0)
	if itself && ev.To == "" {
		return e.do(ctx, &script{Step: s})
	}
	if ev.Name == "" {
		return nil
	}
	if pinned, err := e.pinned(ctx, s, true); pinned || err != nil {
		return err
	}
	if isDir(ev.Mode) {
		defer e.look(ctx, s) // a program's working directory gets its name back
	}
	return e.pretend(ctx, ev, s, itself)
}

// path returns a directory's path, or nil if it is deleted or 0.
func (e *echoer) path(ctx context.Context, dir honeyant.Ino) ([]byte, error) {
	if path, known := e.paths[dir]; known || dir == 0 {
		return path, nil
	}
	path, err := vfs.Observer{Volume: e.fs.volume}.Path(ctx, dir)
	if honeyant.KindOf(err) == honeyant.Stale {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	e.paths[dir] = []byte(path)
	return e.paths[dir], nil
}

// pretend makes a step on a name that only the helper is shown. It leads to a phantom, or to the
// moved inode itself.
func (e *echoer) pretend(ctx context.Context, ev inotify.Event, s inotify.Step, itself bool) error {
	if itself {
		a, err := e.fs.volume.GetAttr(ctx, ev.Ino)
		if itself = err == nil && a.Nlink > 0; !itself && s.Op == inotify.Modify {
			return nil
		}
	}
	if !itself {
		s.Ino = phantomIno
	}
	e.uncached.Store(uint64(s.Dir))
	defer e.uncached.Store(0)
	shown := ev.Mask != unix.IN_CREATE
	step := func(s inotify.Step) error {
		return e.do(ctx, &script{Step: s, pretends: true, shown: shown, isDir: isDir(ev.Mode), current: ev.Current})
	}
	if shown { // the kernel may have the name cached, and only a creation always asks
		if err := step(inotify.Step{Op: inotify.Mknod, Dir: s.Dir, Path: s.Path, Name: s.Name, Ino: s.Ino}); err != unix.EEXIST {
			return err
		}
	}
	return step(s)
}

// look makes the kernel learn the truth about a step's name.
func (e *echoer) look(ctx context.Context, s inotify.Step) error {
	err := e.do(ctx, &script{Step: inotify.Step{Op: inotify.Stat, Dir: s.Dir, Path: s.Path, Name: s.Name}})
	if err == unix.ENOENT {
		return nil
	}
	return err
}

func isDir(mode uint32) bool { return mode&honeyant.ModeType == honeyant.ModeDir }

func either(mode uint32, dir, file inotify.Op) inotify.Op {
	if isDir(mode) {
		return dir
	}
	return file
}

// bury raises IN_DELETE_SELF for a deleted inode. The kernel does that when the inode has no link
// and loses its last dentry. So the helper looks up its old name, and removes it from limbo.
func (e *echoer) bury(ctx context.Context, ev inotify.Event) error {
	_ = e.do(ctx, &script{Step: inotify.Step{Op: inotify.Unname, Ino: ev.Ino}}) // ENOENT is its purpose
	s := inLimbo("x")
	s.Op, s.Ino = either(ev.Mode, inotify.Rmdir, inotify.Unlink), ev.Ino
	return e.do(ctx, &script{Step: s, dead: ev.Mode})
}

// do has the helper make a step, while its requests are answered by the script.
func (e *echoer) do(ctx context.Context, s *script) error {
	if e.helper == nil {
		return inotify.ErrHelper
	}
	s.thread, s.over = e.helper.Thread, make(chan struct{})
	e.script.Store(s)
	err := e.helper.Do(ctx, s.Step)
	e.script.Store(nil)
	if errors.Is(err, inotify.ErrHelper) {
		if e.stopHelper(); ctx.Err() == nil {
			e.fs.options.Log.Info("inotify: replacing the helper", "path", e.mount.path, "error", err)
		}
	}
	close(s.over)
	return err
}

// startHelper ensures that there is a helper whose requests the daemon recognises.
func (e *echoer) startHelper(ctx context.Context) (err error) {
	if e.helper != nil && !e.helper.Ended() {
		return nil
	}
	e.stopHelper()
	if err := wait.For(ctx, e.pause); err != nil {
		return err
	}
	e.helper, err = e.marks.Start(ctx, e.o.Command(), inotify.Target{Path: []byte(e.mount.path), Minor: e.mount.minor, Generation: e.fs.options.Incarnation})
	if err == nil {
		// Requests name threads as the PID namespace that made the mount does.
		s := &script{Step: inotify.Step{Op: inotify.Greet, Dir: honeyant.RootIno}}
		if err = e.do(ctx, s); s.saw.Load() {
			e.pause = 0
			return nil
		}
		err = errors.Join(errors.New("its requests do not arrive"), err)
		e.stopHelper()
	}
	if e.pause = wait.Next(e.pause, leastHelperPause, mostHelperPause); ctx.Err() == nil {
		e.fs.options.Log.Warn("inotify: cannot start the helper; changes from other machines raise no events", "path", e.mount.path, "error", err)
	}
	return err
}

func (e *echoer) stopHelper() {
	if e.helper != nil {
		e.helper.Stop()
		e.helper = nil
	}
}

// mountKey is the context key for the FS that a call came through.
type mountKey struct{}

// watchedVolume is the inotify.Source of a mount.
type watchedVolume struct {
	vfs.Observer
	fs *FS
}

// Follow leaves out the changes that this mount makes under an exclusive lease, and what EraEnds
// reports.
func (v watchedVolume) Follow(stale func([]honeyant.Ino)) (stop func()) {
	_, stop = v.Keep(func(ctx context.Context, inos []honeyant.Ino, why metacache.Cause) {
		if ctx.Value(mountKey{}) != v.fs && why != metacache.Expired {
			stale(inos)
		}
	})
	return stop
}

// Writing implements inotify.Source.
func (v watchedVolume) Writing(ino honeyant.Ino) (foreign uint64, open bool) {
	return v.fs.cache.Writing(ino)
}
