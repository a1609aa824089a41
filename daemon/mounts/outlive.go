package mounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// outliving lets this daemon's mounts continue under the next one. It manages the holder process,
// the ledger and the shared write buffers.
type outliving struct {
	dir    string // the node's
	log    *slog.Logger
	begin  func(context.Context, string) error // starts a holder; nil: nothing outlives this daemon
	ledger atomic.Pointer[handover.Ledger]
	// expected is set when another daemon will follow. That one must not start before this process
	// has exited, because threads here may still read requests.
	expected atomic.Bool
	takeover takeover
	holder   atomic.Pointer[holder.Client] // changed under mu, which a takeover holds for long
	kept     map[string]*os.File           // see Kept
	crashed  bool                          // the earlier daemon did not say that another follows
	killed   bool                          // the holder that was found is dead, but cannot exit
	early    sync.Once                     // see started

	mu    sync.Mutex            // guards what follows
	arena *buffers.Arena        // what programs have written and nobody has stored yet
	bytes *handover.Bytes       // that of the earlier daemon, until it is stored
	left  map[string]*fuse.Held // by path: not resumed yet
	// leasesEnd is when the earlier daemon's leases and kernel cache timeouts have all expired.
	leasesEnd time.Time
	served    time.Time // when the earlier daemon last served

	unreadable bool                  // the earlier daemon left written bytes in an unknown format
	lost       map[honeyant.Ino]bool // inodes whose written bytes are gone with the earlier daemon
	reopened   func()                // from Volume.Resume; nil once it was called
}

// findLeft takes over what an earlier daemon has left with a holder.
func (m *Table) findLeft() {
	o := &m.outliving
	if o.begin == nil {
		return
	}
	client, found, err := holder.Connect(m.o.Dir)
	o.killed = errors.Is(err, holder.ErrKilled)
	if err != nil {
		return // there is none, as after a start of the machine
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.holder.Store(client)
	o.left, o.kept = map[string]*fuse.Held{}, map[string]*os.File{}
	if !found.Answers {
		o.meetOldHolder()
	}
	client.KeepAlive(o.beginHolder, m.o.Log)
	if o.served, o.crashed = time.Now().Add(-found.Away), !found.Orderly; o.crashed {
		o.leasesEnd = time.Now().Add(LeasesLast - found.Away)
	}
	o.takeover.extended = o.served
	requests := map[string]*os.File{}
	for _, h := range found.Held {
		requests[h.Name] = h.File
		if name, ok := strings.CutPrefix(h.Name, holder.KeptPrefix); ok {
			o.kept[name] = h.File
		}
		switch h.Name {
		case bytesName:
			if o.bytes, err = handover.LoadBytes(h.File); err != nil && o.crashed {
				o.unreadable = true
				m.o.Log.Warn("cannot read the last daemon's write buffers; unsynced writes are lost", "error", err)
			}
		case ledgerName:
			l, err := handover.OpenLedger(h.File)
			if err != nil {
				m.o.Log.Warn("cannot read the last daemon's ledger of open files", "error", err)
			}
			o.ledger.Store(l)
		}
	}
	for _, h := range found.Held {
		if h.Connection == 0 {
			continue
		}
		if err := o.find(h, requests[requestsOf+h.Name]); err != nil {
			m.o.Log.Warn("cannot resume a mount; its programs must reopen their files", "path", h.Name, "error", err)
		}
	}
}

// inherits reports whether findLeft has found a holder.
func (o *outliving) inherits() bool { return !o.served.IsZero() }

// dropBut ends the inherited mounts that are no longer configured.
func (o *outliving) dropBut(wanted func(path string) bool) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	var faults []error
	for path, h := range o.left {
		if !wanted(path) {
			delete(o.left, path)
			faults = append(faults, h.Drop(), o.release(path))
		}
	}
	return errors.Join(faults...)
}

// find registers a held mount, or ends it if it cannot be resumed. o.mu is held.
func (o *outliving) find(h holder.Held, requests *os.File) error {
	fd, err := unix.FcntlInt(h.File.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err := errors.Join(err, h.File.Close()); err != nil {
		return err
	}
	left, err := fuse.FindHeld(o.ledger.Load(), h.Connection, fd, requests)
	if err == nil {
		o.left[left.Path] = left
		return nil
	}
	_ = requests.Close()      // it may be nil
	if holder.Connected(fd) { // otherwise its number may belong to another mount by now
		err = errors.Join(err, fuse.Abort(h.Connection))
	}
	return errors.Join(err, unix.Close(fd), o.release(h.Name))
}

// isLeft reports whether an earlier daemon has left a mount at path that is not resumed yet.
func (o *outliving) isLeft(path string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.left[path] != nil
}

// taken removes and returns the inherited mount at path, or nil.
func (o *outliving) taken(path string) *fuse.Held {
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.left[path]
	delete(o.left, path)
	return h
}

func (o *outliving) putBack(h *fuse.Held) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.left[h.Path] = h
}

// outlive lets a mount outlive the daemon; nil if nobody can hold it.
func (m *Table) outlive(ctx context.Context) *fuse.Outlive {
	o := &m.outliving
	l := o.ledger.Load()
	if l == nil {
		return nil
	}
	return &fuse.Outlive{Ledger: l, Holder: o.client, Hold: func(path string, connection uint32, fd int, requests *os.File) error {
		return o.hold(ctx, path, connection, fd, requests)
	}}
}

// keep creates the ledger and shared write buffers if mounts can outlive the daemon. opening is
// held.
func (m *Table) keep() error {
	o := &m.outliving
	if o.begin == nil || os.Geteuid() != 0 {
		return nil
	}
	l, err := o.ledger.Load(), error(nil)
	if l == nil {
		l, err = handover.NewLedger()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil && o.arena == nil {
		o.arena, err = buffers.NewArena(m.o.Pools.Write)
	}
	switch {
	case err == nil:
		o.ledger.Store(l)
	case o.ledger.Load() != nil: // the next daemon would resume it without the written bytes
		return honeyant.E("node.volume", honeyant.Unavailable, "", err)
	default:
		m.o.Log.Info("the mounts will end with the daemon", "error", err)
	}
	return nil
}

// OpenFiles estimates the open files from the room that their notes take in the ledger.
func (m *Table) OpenFiles() int {
	return int(m.outliving.ledger.Load().Taken() * float64(limit.OpenFiles.Max))
}

// record returns the writer of the ledger, if there is one.
func (o *outliving) record() handover.Writer { return handover.To(o.ledger.Load()) }

// noteSession records the present session.
func (m *Table) noteSession() {
	m.mu.Lock()
	session := m.session
	m.mu.Unlock()
	if session != nil {
		m.outliving.record().Session(session)
	}
}

// Locks returns the locks that the ledger records, including those of the last daemon.
func (m *Table) Locks() (map[honeyant.Ino]filelock.List, error) {
	all := handover.LoadLocks(m.outliving.ledger.Load())
	return all.ByFile, all.Err
}

// load reads what the earlier daemon has left, for one attempt to resume it.
func (o *outliving) load() *handover.State {
	o.mu.Lock()
	defer o.mu.Unlock()
	var connections []uint32
	for _, h := range o.left {
		connections = append(connections, h.Connection())
	}
	return handover.Load(o.ledger.Load(), o.bytes, connections...)
}

// HandedOver reports whether Leave has left the mounts to another daemon. That one must not start
// before this process has exited.
func (m *Table) HandedOver() bool { return m.outliving.expected.Load() }

// LeasesLast is the longest timeout of the kernel's caches, which outlive a daemon.
const LeasesLast = 2 * time.Second

// resumeSession resumes the earlier daemon's session. It returns nil, nil if there is none or it
// has expired.
func (m *Table) resumeSession(ctx context.Context, left *handover.State) (*metaclient.Session, error) {
	if left.Session.ID == 0 {
		return nil, nil
	}
	session, err := left.ResumeSession(ctx, m.sessionOptions())
	if errors.Is(err, honeyant.Fenced) {
		m.o.Log.Warn("the last daemon's session has expired; its locks are lost", "session", uint64(left.Session.ID))
		return nil, nil
	}
	return session, err
}

// awaitLeases waits until the kernel has stopped using the earlier daemon's leases.
func (o *outliving) awaitLeases(ctx context.Context) error {
	o.mu.Lock()
	left := time.Until(o.leasesEnd)
	o.mu.Unlock()
	if left <= 0 {
		return nil
	}
	return wait.For(ctx, left)
}

// resumeVolume restores the earlier daemon's unstored changes and its locks, before any request is
// served.
func (m *Table) resumeVolume(ctx context.Context, v *vfs.Volume, left *handover.State) (err error) {
	o := &m.outliving
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lost = map[honeyant.Ino]bool{}
	if o.unreadable {
		for _, ino := range left.Open() {
			o.lost[ino] = true
		}
	}
	if o.reopened, err = v.Resume(ctx, left); err != nil {
		return err
	}
	for _, l := range v.LostWrites() {
		o.lost[l.Ino] = true
	}
	if o.client() == nil {
		return nil
	}
	// This replaces the former buffers, which are stored. A first daemon can do without a holder.
	if err := o.share(o.client()); err != nil && o.inherits() {
		return err
	}
	if o.bytes != nil {
		m.closeBytes()
	}
	return nil
}

// unread returns an error if a part of what the earlier daemon had not stored could not be read.
func (o *outliving) unread(left *handover.State) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.unreadable || left.Journal.Err != nil {
		return errors.New("the daemon crashed, and its unsynced changes could not be read")
	}
	return nil
}

// dropArena frees the write buffers of a closed volume.
func (o *outliving) dropArena() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	a := o.arena
	if o.arena = nil; a == nil {
		return nil
	}
	return a.Close()
}

// closeBytes frees the earlier daemon's write buffers. o.mu is held.
func (m *Table) closeBytes() {
	if err := m.outliving.bytes.Close(); err != nil {
		m.o.Log.Warn("cannot free the last daemon's write buffers", "error", err)
	}
	m.outliving.bytes = nil
}

// resumeMount resumes an inherited mount. After Unavailable it stays held for another try. After
// any other error it is ended and can be mounted again.
func (m *Table) resumeMount(ctx context.Context, v *vfs.Volume, fs *fuse.FS, h *fuse.Held, with fuse.MountOptions) (*fuse.Mount, error) {
	o := &m.outliving
	began := time.Now()
	ctx, stop := m.patiently(ctx)
	defer stop()
	mount, err := fuse.Resume(ctx, fs, h, with, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if len(o.lost) == 0 {
			return
		}
		for _, ino := range h.Open(with.Outlive.Ledger) {
			if o.lost[ino] {
				v.TellLost(ino)
			}
		}
	})
	if err = cutShort(ctx, err); errors.Is(err, honeyant.Unavailable) {
		o.putBack(h)
		return nil, err
	}
	if err != nil {
		err = errors.Join(fmt.Errorf("programs must reopen their files: %w", err), h.Drop())
		open := h.Open(with.Outlive.Ledger)
		for _, ino := range open {
			v.TellLost(ino) // it may be open on another one
		}
		err = errors.Join(err, vfs.HandoverOf(v).DropLocks(ctx, open))
	} else {
		m.o.Log.Info("resumed a mount", "path", h.Path, "took", time.Since(began))
	}
	return mount, err
}

// resumed completes the takeover once no inherited mount remains.
func (m *Table) resumed() {
	o := &m.outliving
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.client() == nil || len(o.left) > 0 {
		return
	}
	m.mu.Lock()
	v, session := m.volume, m.session
	m.mu.Unlock()
	if session != nil {
		session.Settled()
	}
	if v != nil {
		v.MountsResumed()
	}
	if o.reopened != nil {
		o.reopened()
	}
	o.reopened, o.lost = nil, nil
	if err := o.client().Serve(true); err != nil {
		m.o.Log.Warn("the mounts will end with the daemon", "error", err)
	}
}

// Leave hands the held mounts to the next daemon and unmounts the others.
func (m *Table) Leave(ctx context.Context) error {
	o := &m.outliving
	client := o.client()
	if client == nil {
		return m.Close(ctx)
	}
	v, session, list, again := m.shut()
	defer m.opening.Give()
	if again {
		return nil
	}
	defer close(m.gone)
	switch {
	case v == nil && o.crashed: // the next daemon must learn of the crash, so the holder is not told
		o.expected.Store(true)
		return nil
	case v == nil: // none was resumed yet
		return o.expectNext(client)
	}
	faults := []error{vfs.HandoverOf(v).Prepare(ctx)} // most of it while programs go on
	var stay []*mounted
	for _, one := range list {
		switch {
		case !one.fuse.Mounted(): // no daemon resumes it; v.Leave reports what is not stored
			err := one.fuse.Close()
			m.o.Log.Warn("a detached mount ends; its programs must reopen their files", "path", one.fuse.Path(), "error", err)
		case one.fuse.CanLeave():
			stay = append(stay, one)
		default:
			faults = append(faults, one.fuse.Close())
		}
	}
	if m.files != nil {
		m.files.Close(ctx)
	}
	left := make([]error, len(stay))
	var leaving sync.WaitGroup
	for i, one := range stay { // side by side, since each first waits for the kernel's names to run out
		leaving.Go(func() { left[i] = one.leave(ctx) })
	}
	leaving.Wait()
	faults = append(faults, left...)
	err := errors.Join(append(faults, v.Leave(ctx))...)
	if err == nil {
		err = session.Leave(ctx)
	}
	if err == nil {
		err = o.expectNext(client)
	}
	if err != nil { // programs must hear that something is lost, or was not answered
		vfs.HandoverOf(v).Abandon()
		return errors.Join(fmt.Errorf("the mounts end with the daemon: %w", err), client.End())
	}
	return nil
}

// leaveDeadline bounds finishing the requests in progress.
const leaveDeadline = 10 * time.Second

func (one *mounted) leave(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaveDeadline)
	defer cancel()
	return one.fuse.Leave(ctx)
}
