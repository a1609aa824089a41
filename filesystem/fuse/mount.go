package fuse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/internal/host/proc"
	periodic "github.com/honeyant/honeyant/internal/worker"
)

// answerDeadline limits the check whether an existing mount is alive.
const answerDeadline = 2 * time.Second

// mostWrite is the size of the largest READ or WRITE.
const mostWrite = 1 << 20

// MountOptions configure one mount point. The zero value follows rule 28.
type MountOptions struct {
	Force bool // mount over a directory that is not empty
	// Guard keeps all users out of the bare directory until Unmount. It needs root.
	Guard       bool
	ReadAheadKB int // how far the kernel reads ahead, KiB; default 1024; needs root to take effect
	// MaxInflight bounds the buffers of requests in progress, in bytes; default 8 MiB (rule 37).
	MaxInflight int
	// Outlive lets a mount made by root continue under the next daemon. If it is nil, the mount
	// ends with this one.
	Outlive *Outlive
	Allow   Allow
	// InnerRoot spares each path a request, where the kernel needs that (inner_root.go). It needs
	// root. Programs of version 0.8.0 cannot resume such a mount, or read it in the mount table.
	InnerRoot bool
	Debug     bool // log each request
	Log       *slog.Logger

	plainIDs bool // refuse ID-mapped mounts, as a resumed connection may have done
	plus     bool // use READDIRPLUS (F8); useless unless the kernel caches names
}

func (o *MountOptions) setDefaults() {
	o.ReadAheadKB = cmp.Or(o.ReadAheadKB, 1024)
	o.MaxInflight = cmp.Or(o.MaxInflight, 8<<20)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if os.Geteuid() != 0 {
		o.Guard, o.InnerRoot, o.Outlive = false, false, nil
	}
}

// capabilities are requested in addition to go-fuse's own. The kernel grants those it knows.
//
//   - DONT_MASK: requests carry the umask, and meta applies it unless there is a default ACL.
//   - HANDLE_KILLPRIV_V2: no GETXATTR of security.capability before each write.
//   - ATOMIC_O_TRUNC: open(O_TRUNC) is one request.
//   - SETXATTR_EXT: says when setting an ACL must clear setgid.
//   - DIRECT_IO_ALLOW_MMAP: O_APPEND files, which use FOPEN_DIRECT_IO, can be mapped shared.
//   - EXPORT_SUPPORT: file handles (name_to_handle_at) stay valid after the kernel has forgotten
//     the inode. It then looks up "." and ".." in it.
//   - ASYNC_DIO: the requests of one O_DIRECT read or write run concurrently.
const capabilities = gofuse.CAP_DONT_MASK | gofuse.CAP_HANDLE_KILLPRIV_V2 | gofuse.CAP_ATOMIC_O_TRUNC |
	gofuse.CAP_SETXATTR_EXT | gofuse.CAP_DIRECT_IO_ALLOW_MMAP | gofuse.CAP_EXPORT_SUPPORT | gofuse.CAP_ASYNC_DIO

// ServerOptions returns the options that INIT negotiates for this file system. They never include
// CAP_WRITEBACK_CACHE (F4).
func ServerOptions(o MountOptions) *gofuse.MountOptions {
	o.setDefaults()
	return &gofuse.MountOptions{
		AllowOther:              true, // permissions decide
		Options:                 []string{"default_permissions"},
		MaxBackground:           background(o.MaxInflight),
		MaxInflightRequestBytes: o.MaxInflight,
		MaxWrite:                mostWrite,
		// Replies are in memory; go-fuse would try a pipe for each in vain.
		DisableSplice:        true,
		FsName:               "honeyant",
		Name:                 "honeyant",
		EnableLocks:          true,
		IDMappedMount:        !o.plainIDs,
		EnableAcl:            true,
		DirectMountStrict:    os.Geteuid() == 0,
		ExtraCapabilities:    capabilities,
		DisabledCapabilities: gofuse.CAP_WRITEBACK_CACHE | gofuse.CAP_PASSTHROUGH,
		DisableReadDirPlus:   !o.plus,
		Debug:                o.Debug,
		Logger:               log.New(slogWriter{o.Log}, "", 0),
		PanicHandler: func(v any) gofuse.Status {
			o.Log.Error("fuse: a request panicked", "panic", v, "stack", string(debug.Stack()))
			return gofuse.EIO
		},
	}
}

// background returns how many read-ahead requests the kernel may have in progress. go-fuse
// allocates up to MaxWrite bytes for each reply, outside MaxInflightRequestBytes. This limit keeps
// those buffers within twice maxInflight, but allows at least 12 (rule 37).
func background(maxInflight int) int { return min(64, max(12, maxInflight>>19)) }

// slogWriter forwards go-fuse's log lines.
type slogWriter struct{ log *slog.Logger }

func (w slogWriter) Write(p []byte) (int, error) {
	w.log.Info("fuse: " + string(p[:max(0, len(p)-1)]))
	return len(p), nil
}

// Mount is a file system at a path.
type Mount struct {
	path   string
	minor  uint32
	fs     *FS
	server *server
	held   bool // the holder has the connection
	log    *slog.Logger
	done   chan struct{} // closed when the last request has been answered

	stopKeeping func()

	closeOnce sync.Once
	closeErr  error
}

// NewMount mounts fs on the directory path and starts serving it. The mount is ready when NewMount
// returns. It first removes any mount that a dead daemon left there. An FS can be mounted only
// once.
//
// Errors are Exist if a volume is mounted there, NotEmpty unless o.Force is set, and Permission or
// Unsupported with advice in the message.
func NewMount(ctx context.Context, fs *FS, path string, o MountOptions) (*Mount, error) {
	const op = "fuse.Mount"
	o.setDefaults()
	path, err := pointOf(path)
	if err != nil {
		return nil, err
	}
	if err := checkDevice(); err != nil {
		return nil, err
	}
	if (o.Allow != Allow{}) && os.Geteuid() != 0 {
		return nil, honeyant.E(op, honeyant.NotPermitted, path, errors.New("only root can allow setuid programs and devices on a mount"))
	}
	fresh, err := prepare(ctx, path, o)
	if err != nil {
		return nil, err
	}
	if text := OldKernel(); text != "" {
		o.Log.Warn("fuse: " + text)
	}
	m, err := connect(fs, path, o)
	if err != nil {
		if fresh && !o.Force { // a failed first mount leaves the directory as it was
			_, undo := unguard(ctx, path)
			err = errors.Join(err, undo)
		}
		return nil, honeyant.E(op, mountKind(err), path, fmt.Errorf("%w%s", err, mountHint(err)))
	}
	go m.serve()
	if err := m.settle(o); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	fs.echo.start(m)
	return m, nil
}

// pointOf is canonical for a mount point, with a helpful error if it is missing.
func pointOf(path string) (string, error) {
	at, err := canonical(path)
	if errors.Is(err, honeyant.NotExist) {
		return "", noDirectory(path)
	}
	return at, err
}

func noDirectory(path string) error {
	return honeyant.E("fuse.Mount", honeyant.NotExist, path, fmt.Errorf("there is no such directory; make it first: mkdir -p %s", path))
}

// connect mounts fs, and enables the kernel's caching if it is configured.
func connect(fs *FS, path string, o MountOptions) (*Mount, error) {
	forget := hearRecalls(fs) // before the first request
	o.plus = fs.options.KernelCache
	s, held, err := mountAndHold(fs, path, o)
	if err != nil {
		forget()
		return nil, err
	}
	if !held {
		o.Outlive = nil
	}
	stop, err := fs.keep(s, path, o.Outlive, forget)
	if err != nil {
		forget()
		return nil, takeBack(path, err)
	}
	return &Mount{path: path, fs: fs, server: s, held: held, log: o.Log, done: make(chan struct{}), stopKeeping: stop}, nil
}

// hearRecalls makes the volume tell fs before it gives up a lease or a lock, until forget.
func hearRecalls(fs *FS) (forget func()) {
	through, forgetLeases := fs.volume.Keep(func(ctx context.Context, inos []honeyant.Ino, why metacache.Cause) {
		if why == metacache.ChangedLocally {
			fs.cache.carry(fs.cache.ChangedHere(inos, threadOf(ctx)))
			return
		}
		if why != metacache.Expired { // without a lease, a pin would ask the leader
			fs.bound.check()
		}
		fs.cache.carry(fs.cache.Recalled(inos, why == metacache.ChangedRemotely))
	})
	fs.root = through(fs.root)
	forgetLocks := fs.volume.KeepPages(fs.cache.writeBack, fs.cache.drain)
	return func() {
		forgetLeases()
		forgetLocks()
	}
}

func (m *Mount) serve() {
	defer close(m.done)
	defer m.stopKeeping()
	defer m.fs.echo.stop()
	swept := make(chan struct{})
	stop := make(chan struct{})
	go func() {
		defer close(swept)
		for {
			select {
			case <-periodic.After(time.Second):
				m.fs.Sweep()
				m.fs.cache.carry(m.fs.cache.Tick())
			case <-stop:
				return
			}
		}
	}()
	m.server.serve()
	m.fs.stopAll() // no request may free a lock once the volume cannot reach these pages
	close(stop)
	<-swept
}

// settle learns the connection's number and sets the kernel's read-ahead.
func (m *Mount) settle(o MountOptions) error {
	minor, err := deviceOf(m.path)
	if err != nil {
		return honeyant.E("fuse.Mount", honeyant.Internal, m.path, err)
	}
	m.minor = minor
	m.fs.minor.Store(minor)
	// Do not call server.WaitMount: it opens a file on the mount, which waits for the leader (F5).
	bdi := fmt.Sprintf("/sys/class/bdi/0:%d/read_ahead_kb", m.minor)
	if err := os.WriteFile(bdi, []byte(strconv.Itoa(o.ReadAheadKB)), 0); err != nil {
		// This only limits reads to 128 KiB. Containers often have /sys read-only.
		m.log.Warn("fuse: cannot set read-ahead", "file", bdi, "error", err)
	}
	return nil
}

// Path returns where it is mounted.
func (m *Mount) Path() string { return m.path }

// Mounted reports whether the mount is in the mount table. umount(8) can remove it while programs
// or other mount namespaces still use it.
func (m *Mount) Mounted() bool {
	all, err := proc.Mounts()
	return err != nil || slices.ContainsFunc(all, func(e proc.Mount) bool { return e.Point == m.path && ours(e) && e.Minor == m.minor })
}

// Done returns a channel that is closed when the mount has ended, for any reason, and no request is
// in progress.
func (m *Mount) Done() <-chan struct{} { return m.done }

// Wait waits until the mount or ctx has ended.
func (m *Mount) Wait(ctx context.Context) error {
	select {
	case <-m.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close flushes written data, unmounts, and waits for the requests in progress. Programs that still
// have files open get errors from then on. The volume stays open. Close is idempotent.
func (m *Mount) Close() error {
	m.closeOnce.Do(func() {
		m.closeErr = m.end()
		if errors.Is(m.closeErr, errUnstored) || errors.Is(m.closeErr, errUnderWay) {
			return // OnUnmount has yet to release files and locks
		}
		m.fs.stop()
	})
	return m.closeErr
}

func (m *Mount) end() error {
	m.fs.echo.stop()
	select {
	case <-m.done: // already unmounted by someone else
		return nil
	default:
	}
	timedOut, flushed := m.flush()
	ctx, cancel := context.WithTimeout(context.Background(), m.fs.options.Deadline)
	defer cancel()
	if err := m.detach(ctx); err != nil {
		return honeyant.E("fuse.Close", honeyant.Unavailable, m.path, err)
	}
	// Requests are interrupted only once no reply can arrive. A program repeats a call after EINTR,
	// and each repeated append might be stored.
	if m.waitFor(ctx, elsewhere) != nil {
		m.log.Warn("fuse: the mount lives on in another mount namespace, ending its connection", "path", m.path)
		if err := Abort(m.minor); err != nil {
			return honeyant.E("fuse.Close", honeyant.Unavailable, m.path, err)
		}
	}
	m.fs.interruptAll()
	if timedOut { // releasing the open files would wait as long again
		return honeyant.E("fuse.Close", honeyant.Unavailable, m.path, errUnstored)
	}
	if err := m.Wait(ctx); err != nil {
		return honeyant.E("fuse.Close", honeyant.Unavailable, m.path, fmt.Errorf("%w after %v", errUnderWay, m.fs.options.Deadline))
	}
	return flushed
}

// elsewhere is how long Close waits for the connection to end after the unmount. It does not end if
// another mount namespace has a copy of the mount, as after unshare(2) or ip netns exec with
// private propagation.
const elsewhere = time.Second

func (m *Mount) waitFor(ctx context.Context, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return m.Wait(ctx)
}

// detach unmounts and ends the connection, even if it is in use.
func (m *Mount) detach(ctx context.Context) error {
	e, mounted, err := topmost(m.path)
	if err != nil {
		return err
	}
	// Someone else may have unmounted it while files were open. Leave any other mount alone.
	if !mounted || e.Minor != m.minor {
		return Abort(m.minor)
	}
	if umount(ctx, m.path, 0) == nil {
		return nil
	}
	// The mount is busy or hung. MNT_FORCE aborts the connection, so this cannot hang.
	if umount(ctx, m.path, unix.MNT_FORCE|unix.MNT_DETACH) == nil && os.Geteuid() == 0 {
		return nil
	}
	return Abort(m.minor)
}

var errUnderWay = errors.New("requests are still under way")

var errUnstored = errors.New("unmounted, but the colony has not stored the last writes; they are lost if the daemon stops before it does; see: honeyant status")

func (m *Mount) flush() (timedOut bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), m.fs.options.Deadline)
	defer cancel()
	err = m.fs.volume.Sync(ctx)
	return errors.Is(err, honeyant.Unavailable) && ctx.Err() != nil, err
}

// clearDead removes the mounts at path whose daemon is gone. If guarded is set, it keeps the guard.
func clearDead(ctx context.Context, path string, guarded bool, log *slog.Logger) error {
	for range 16 { // several crashes can leave a stack of mounts
		e, mounted, err := topmost(path)
		if err != nil || !mounted || guarded && e.Source == guardSource {
			return err
		}
		if !ours(e) {
			return nil // another file system's root, which is a valid mount point
		}
		err = answers(ctx, path)
		switch {
		case errors.Is(err, unix.ENOTCONN):
			if e.Source != guardSource {
				log.Warn("fuse: removing the stale mount of a dead daemon", "path", path)
			}
			if err := umount(ctx, path, unix.MNT_DETACH); err != nil {
				return honeyant.E("fuse.Mount", kindOfOS(err), path, fmt.Errorf("a dead mount cannot be taken away: %w", err))
			}
		case errors.Is(err, context.DeadlineExceeded):
			return honeyant.E("fuse.Mount", honeyant.Exist, path, fmt.Errorf("a volume is mounted here and its daemon does not answer; end it or run: honeyant umount %s", path))
		default:
			return honeyant.E("fuse.Mount", honeyant.Exist, path, fmt.Errorf("a volume is mounted here already; to end that run: honeyant umount %s", path))
		}
	}
	return honeyant.E("fuse.Mount", honeyant.Exist, path, fmt.Errorf("too many dead mounts on top of each other"))
}

// aliveXattr is read from a mount's root to check that its daemon is alive. The kernel forwards it
// without any other request, and the daemon answers it locally.
const aliveXattr = "security.honeyant.alive"

// answers asks the mount at path. It returns nil after any reply, ENOTCONN if the daemon is dead,
// and DeadlineExceeded if it hangs.
func answers(ctx context.Context, path string) error {
	ctx, cancel := context.WithTimeout(ctx, answerDeadline)
	defer cancel()
	result := make(chan error, 1) // buffered: the goroutine may outlive this call
	go func() {
		_, err := unix.Lgetxattr(path, aliveXattr, nil)
		result <- err
	}()
	select {
	case err := <-result:
		if errors.Is(err, unix.ENOTCONN) || errors.Is(err, unix.ECONNABORTED) {
			return unix.ENOTCONN
		}
		return nil
	case <-ctx.Done():
		return context.DeadlineExceeded
	}
}

// checkPoint refuses a mount that would hide the root directory or, unless forced, any files. dir
// is the bare directory at path.
func checkPoint(path string, dir *os.File, force bool) error {
	const op = "fuse.Mount"
	if path == "/" {
		return honeyant.E(op, honeyant.Invalid, path, fmt.Errorf("will not mount over the root directory"))
	}
	// Treat an error as empty: the mount then hides nothing readable.
	names, _ := dir.Readdirnames(1)
	if len(names) > 0 && !force {
		return honeyant.E(op, honeyant.NotEmpty, path, fmt.Errorf("it holds %q, which the mount would hide; take an empty directory", filepath.Join(path, names[0])))
	}
	return nil
}

// checkDevice checks that /dev/fuse is usable, to give a clearer error than the kernel would.
func checkDevice() error {
	const device = "/dev/fuse"
	f, err := os.OpenFile(device, os.O_RDWR, 0)
	switch {
	case err == nil:
		return f.Close()
	case errors.Is(err, os.ErrNotExist):
		return honeyant.E("fuse.Mount", honeyant.Unsupported, device, fmt.Errorf("this machine has no FUSE: load the kernel module with \"modprobe fuse\"; in a container give it the device (docker run --device /dev/fuse --cap-add SYS_ADMIN)"))
	case errors.Is(err, os.ErrPermission):
		return honeyant.E("fuse.Mount", honeyant.Permission, device, fmt.Errorf("no right to use it: run as root, or join the group that owns it; in a container give it the device and CAP_SYS_ADMIN: %w", err))
	}
	return honeyant.E("fuse.Mount", honeyant.Unsupported, device, err)
}

func mountKind(err error) honeyant.Kind {
	switch {
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		return honeyant.Permission
	case errors.Is(err, unix.ENODEV), errors.Is(err, unix.ENOSYS):
		return honeyant.Unsupported
	}
	return kindOfOS(err)
}

func mountHint(err error) string {
	switch {
	case os.Geteuid() != 0:
		return " (as an ordinary user this needs the package fuse3 and user_allow_other in /etc/fuse.conf; or run as root)"
	case errors.Is(err, unix.EPERM):
		return " (root without CAP_SYS_ADMIN: give the container that capability)"
	}
	return ""
}
