package mounts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/fileserver"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/host/memlimit"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// partingDeadline bounds telling the leader that this node's session ends.
const partingDeadline = 3 * time.Second

// mountDeadline bounds mounting and unmounting, which wait for the cluster.
const mountDeadline = 30 * time.Second

// From manyNotes in the ledger on, the takeover of a mount defers garbage collection. An open file
// takes up to memoryPerNote bytes.
const (
	manyNotes     = 10_000
	memoryPerNote = 3 << 10
)

// Table has the mounts of a node and the volume behind them: one session, one write buffer and one
// read cache for all of them. It is safe for concurrent use.
type Table struct {
	o    Options
	life context.Context // ends when the node closes

	serving    context.Context // ends earlier, when Close or Leave begins
	endServing context.CancelFunc

	opening syncx.Turn // held while the volume or a mount is being opened or closed
	mu      sync.Mutex // guards the fields below
	volume  *vfs.Volume
	session *metaclient.Session
	list    map[string]*mounted
	apart   map[*mounted]struct{}   // taken off their paths by umount(8), and still in use by programs or other mount namespaces
	wanted  map[string]*wantedMount // by path: what is to be mounted and is not
	closed  bool
	gone    chan struct{} // closed when all is written and unmounted at the end

	recall sync.Once     // reads wanted
	missed chan struct{} // gets a value when a mount has to be brought back

	files *fileserver.Server // for other processes of this machine; nil if there is no socket

	outliving outliving
}

// New returns a table without mounts. life ends when the node closes.
func New(life context.Context, o Options) *Table {
	serving, endServing := context.WithCancel(context.Background())
	return &Table{o: o, life: life, serving: serving, endServing: endServing,
		opening: syncx.New(1), list: map[string]*mounted{}, apart: map[*mounted]struct{}{},
		missed: make(chan struct{}, 1), gone: make(chan struct{}), outliving: outliving{dir: o.Dir, log: o.Log, begin: o.Hold}}
}

// Current returns the volume, or nil if it is not open.
func (m *Table) Current() *vfs.Volume {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.volume
}

// Files serves the volume to other processes of this machine. Close releases their locks. Call it
// once, before Run.
func (m *Table) Files() http.Handler {
	m.files = fileserver.New(m.Use)
	return m.files
}

// List returns the paths that are mounted, and those that are missing.
func (m *Table) List() api.MountsStatus {
	s := api.MountsStatus{Mounted: []string{}, Missing: []api.MissingMount{}}
	s.Missing = append(s.Missing, m.Missing()...)
	m.mu.Lock()
	defer m.mu.Unlock()
	s.Mounted = slices.AppendSeq(s.Mounted, maps.Keys(m.list))
	slices.Sort(s.Mounted)
	return s
}

// enter waits until nothing is being opened or closed. The caller must release opening. Kind:
// Unavailable.
func (m *Table) enter(ctx context.Context) error {
	if err := m.opening.Take(ctx); err != nil {
		return honeyant.E("node.mounts", honeyant.Unavailable, "", err)
	}
	return nil
}

// mounted is one mount.
type mounted struct {
	volume string
	once   bool
	allow  fuse.Allow
	fuse   *fuse.Mount
	fs     *fuse.FS

	beneath int // how much lay below it when it was mounted
}

// Use returns the volume, opening it on first use. Kinds: Unavailable while no leader is found.
func (m *Table) Use(ctx context.Context) (*vfs.Volume, error) {
	if err := m.enter(ctx); err != nil {
		return nil, err
	}
	defer m.opening.Give()
	return m.useLocked(ctx)
}

// Resumed is Use, but returns Unavailable while a mount of the last daemon has open files that the
// volume does not know yet.
func (m *Table) Resumed(ctx context.Context) (*vfs.Volume, error) {
	if err := m.enter(ctx); err != nil {
		return nil, err
	}
	defer m.opening.Give()
	v, err := m.useLocked(ctx)
	m.outliving.mu.Lock()
	defer m.outliving.mu.Unlock()
	for _, h := range m.outliving.left {
		if err == nil && len(h.Open(m.outliving.ledger.Load())) > 0 {
			return nil, honeyant.E("node.volume", honeyant.Unavailable, "", errors.New("the daemon is still taking its mounts over; try again"))
		}
	}
	return v, err
}

func (m *Table) useLocked(ctx context.Context) (*vfs.Volume, error) {
	m.mu.Lock()
	v, closed := m.volume, m.closed
	m.mu.Unlock()
	if closed {
		return nil, honeyant.E("node.volume", honeyant.Unavailable, "", errors.New("the daemon is stopping"))
	}
	if v != nil {
		return v, nil
	}
	m.outliving.takeover.volume.Store(nil)
	ctx, stop := m.patiently(ctx)
	defer stop()
	v, err := m.open(ctx)
	return v, cutShort(ctx, err)
}

// open opens the volume, with all that an earlier daemon has left. opening is held.
func (m *Table) open(ctx context.Context) (*vfs.Volume, error) {
	if err := m.keep(); err != nil {
		return nil, err
	}
	left := m.outliving.load()
	session, err := m.resumeSession(ctx, left)
	giveUp := (*metaclient.Session).Leave // the next attempt needs its locks
	if session == nil && err == nil {
		giveUp = (*metaclient.Session).Close
		session, err = firstSession(ctx, m)
	}
	if err != nil {
		return nil, err
	}
	resumed := session.FirstChunk() > 0
	if !resumed {
		err = m.endEarlier(ctx, session.ID())
	}
	if err == nil {
		err = m.outliving.awaitLeases(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, giveUp(session, ctx))
	}
	data := m.o.Node.Data()
	var again atomic.Bool // the next attempt gets the written bytes once more
	onLoss := func(l vfs.Loss) {
		if data.OnLoss != nil && (!again.Load() || l.Changes > 0) {
			data.OnLoss(l)
		}
	}
	opened := make(chan struct{}) // the session may end before New returns
	var v *vfs.Volume
	onFenced := func(vfs.Meta) {
		<-opened
		m.renew(vfs.HandoverOf(v))
	}
	v, err = vfs.New(vfs.Options{
		Meta: session, Chunks: data.Chunks, SyncLogs: data.SyncLogs, Linked: data.Linked, Map: m.o.Node.Map, Node: m.sessionOptions().Node, Links: data.Links,
		Socket:      filepath.Join(m.o.Dir, api.SocketName),
		WriteMemory: m.o.Pools.Write, ReadMemory: m.o.Pools.ReadAhead, NameMemory: m.o.Pools.Names, JournalMemory: m.o.Pools.Journal,
		FlushInterval: m.o.Config.FlushInterval, Deadline: m.o.Config.CallDeadline,
		Reserve: data.Reserve, OnFenced: onFenced, OnRead: data.OnRead, OnLoss: onLoss, Log: m.o.Log,
		Ledger: m.outliving.ledger.Load(), Left: left, Arena: m.outliving.arena, OnLocks: m.outliving.record().Locks,
	})
	close(opened)
	if err != nil {
		return nil, errors.Join(err, giveUp(session, ctx))
	}
	m.outliving.takeover.volume.Store(v)
	if err := m.resumeVolume(ctx, v, left); err != nil {
		again.Store(true)
		return nil, errors.Join(err, v.Leave(ctx), session.Leave(ctx), m.outliving.dropArena())
	}
	if resumed { // only now: its journal may have named chunks of an expired session
		if err := m.endEarlier(ctx, session.ID()); err != nil {
			m.o.Log.Warn("cannot close this node's earlier sessions", "error", err)
		}
	}
	if err := m.outliving.unread(left); err != nil {
		onLoss(vfs.Loss{Err: err})
	}
	m.mu.Lock()
	m.volume, m.session = v, session
	m.mu.Unlock()
	m.noteSession()
	return v, nil
}

// firstSession opens the session of a new volume. A stop ends its wait for a leader, unless an
// earlier daemon may have left something to store.
func firstSession(ctx context.Context, m *Table) (*metaclient.Session, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !m.outliving.inherits() {
		stop := context.AfterFunc(m.serving, cancel)
		defer stop()
	}
	session, err := m.newSession(ctx)
	return session, cutShort(ctx, err)
}

func (m *Table) newSession(ctx context.Context) (*metaclient.Session, error) {
	return metaclient.Open(ctx, m.sessionOptions())
}

func (m *Table) sessionOptions() metaclient.Options {
	return m.o.Node.SessionOptions("mounts of " + m.o.Config.Name)
}

// endEarlier closes the sessions of this node's killed daemons, which frees their opens and locks
// without waiting for a timeout. The directory lock guarantees that they are gone.
func (m *Table) endEarlier(ctx context.Context, own honeyant.SessionID) error {
	list, err := meta.Do(ctx, m.o.Node.Meta(), &meta.ListSessions{})
	if err != nil {
		return err
	}
	for _, s := range list.Sessions {
		if s.Node != m.sessionOptions().Node || s.ID >= own || s.Dead {
			continue
		}
		if _, err := meta.Do(ctx, m.o.Node.Meta(), &meta.CloseSession{Session: s.ID}); err != nil {
			return err
		}
	}
	return nil
}

// renew replaces a session that died: this node was silent for too long.
func (m *Table) renew(ended vfs.Handover) {
	m.o.Log.Warn("this node's session expired; the locks that others have taken are lost")
	for {
		ctx, cancel := context.WithTimeout(m.life, mountDeadline)
		session, err := nextSession(ctx, m, ended)
		if err == nil {
			m.mu.Lock()
			old, v := m.session, m.volume
			m.session = session
			m.mu.Unlock()
			m.noteSession()
			if v != nil {
				err = v.Reset(ctx, session)
			}
			if old != nil {
				old.Close(ctx)
			}
		}
		cancel()
		if m.life.Err() != nil {
			return
		}
		if err == nil {
			m.o.Log.Info("a new session is open", "session", session.ID())
			return
		}
		m.o.Log.Warn("cannot open a new session; retrying", "error", err)
		select {
		case <-m.life.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

// nextSession opens a session that the ledger may name in the place of a dead one.
func nextSession(ctx context.Context, m *Table, ended vfs.Handover) (*metaclient.Session, error) {
	session, err := m.newSession(ctx)
	if err != nil {
		return nil, err
	}
	err = ended.Succeed(ctx, session)
	if err == nil {
		return session, nil
	}
	ctx, cancel := context.WithTimeout(m.life, partingDeadline)
	defer cancel()
	return nil, errors.Join(err, session.Close(ctx))
}

// Add mounts at path, and makes the directory if only that is missing. Kinds: Exist if it is
// mounted there already, Invalid, Unavailable.
func (m *Table) Add(ctx context.Context, req Request) error {
	const op = "node.Mount"
	if req.Volume != "" && req.Volume != "main" {
		return honeyant.E(op, honeyant.NotExist, req.Volume, errors.New("no such volume; `honeyant volume ls` lists them"))
	}
	if !filepath.IsAbs(req.Path) {
		return honeyant.E(op, honeyant.Invalid, req.Path, errors.New("the path must be absolute"))
	}
	ctx, cancel := context.WithTimeout(ctx, mountDeadline)
	defer cancel()
	if err := m.enter(ctx); err != nil {
		return err
	}
	defer m.opening.Give()
	path := filepath.Clean(req.Path)
	m.look()
	if m.find(path) != nil {
		return honeyant.E(op, honeyant.Exist, path, errors.New("it is mounted there already"))
	}
	if inside(m.o.Dir, path) {
		return honeyant.E(op, honeyant.Invalid, path, fmt.Errorf("the mount would hide the node's own directory %s; choose another mount point", m.o.Dir))
	}
	if notes := m.outliving.ledger.Load().Len(); notes >= manyNotes && m.outliving.isLeft(path) {
		defer memlimit.Expect(int64(notes) * memoryPerNote)()
	}
	v, err := m.useLocked(ctx)
	if err != nil {
		return err
	}
	if ctx.Err() != nil { // a long takeover has outlasted it
		ctx, cancel = context.WithTimeout(m.life, mountDeadline)
		defer cancel()
	}
	wanted, before := m.want(path)
	made := os.Mkdir(path, 0o755) == nil // what else is the matter with it, NewMount tells
	fs := fuse.New(v, fuse.Options{Incarnation: m.incarnation(), Deadline: m.o.Config.CallDeadline, KernelCache: m.o.Config.KernelCache, LazyMtime: m.o.Config.LazyMtime, Echo: m.echo(path), Log: m.o.Log})
	with := fuse.MountOptions{MaxInflight: int(m.o.Pools.FUSE), Allow: req.Allow, Log: m.o.Log, Guard: !req.Once, Force: before}
	with.InnerRoot = m.o.Node.Level() >= feature.InnerRoots
	if !req.Once {
		with.Outlive = m.outlive(ctx)
	}
	var mount *fuse.Mount
	if left := m.outliving.taken(path); left != nil {
		mount, err = m.resumeMount(ctx, v, fs, left, with)
	} else {
		mount, err = fuse.NewMount(ctx, fs, path, with)
	}
	m.resumed()
	if err != nil {
		if made && !wanted {
			_ = os.Remove(path) // it only is in nobody's way
		}
		return err
	}
	one := &mounted{volume: "main", once: req.Once, allow: req.Allow, fuse: mount, fs: fs}
	if before {
		one.beneath = m.tellBeneath(path)
	}
	m.mu.Lock()
	m.list[path] = one
	delete(m.wanted, path)
	m.mu.Unlock()
	go m.watch(path, one)
	m.o.Log.Info("mounted", "volume", one.volume, "path", path)
	return m.remember()
}

func (m *Table) incarnation() uint32 {
	if now := m.o.Node.Map(); now != nil {
		return now.Incarnation
	}
	return 0
}

// inside reports whether path lies at or below dir.
func inside(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && rel != ".." && !strings.HasPrefix(rel, "../")
}

func (m *Table) find(path string) *mounted {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.list[path]
}

// Remove unmounts path, even if another Honeyant daemon mounted it.
func (m *Table) Remove(ctx context.Context, path string) error {
	ctx, cancel := context.WithTimeout(ctx, mountDeadline)
	defer cancel()
	if err := m.enter(ctx); err != nil {
		return err
	}
	defer m.opening.Give()
	path = filepath.Clean(path)
	m.recallWanted()
	m.mu.Lock()
	one := m.list[path]
	_, waited := m.wanted[path]
	delete(m.wanted, path)
	if one != nil {
		delete(m.list, path)
		m.apart[one] = struct{}{} // until its connection has ended
	}
	m.mu.Unlock()
	var faults []error
	if one != nil {
		faults = append(faults, one.fuse.Close())
	}
	// The guard, or a mount of another daemon. Close may have used up ctx.
	err := fuse.Unmount(context.WithoutCancel(ctx), path)
	if (one != nil || waited) && errors.Is(err, honeyant.NotExist) {
		err = nil
	}
	return errors.Join(append(faults, err, m.remember())...)
}

// Status describes the mounts for `honeyant status`.
func (m *Table) Status() []api.MountStatus {
	list := m.status()
	for i, one := range list {
		// Somebody may have taken them away. Not under mu, which reports of services need.
		if one.Hidden > 0 {
			list[i].Hidden = len(fuse.Beneath(one.Path, mostBeneath))
		}
	}
	return list
}

func (m *Table) status() []api.MountStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := []api.MountStatus{}
	if m.volume == nil {
		return list
	}
	st := m.volume.Stats()
	for _, path := range slices.Sorted(maps.Keys(m.list)) {
		one := m.list[path]
		files, _, _ := one.fs.InUse()
		list = append(list, api.MountStatus{Volume: one.volume, Path: path, Transport: "dev", Session: uint64(st.Session), OpenFiles: files,
			Inodes: st.Inodes, DirtyBytes: st.DirtyBytes + st.FlyingBytes, ReadCacheBytes: st.ReadCacheBytes,
			HeldInodes: st.Journal.Held, SharedInodes: st.Names.Inodes, RecalledInodes: st.Journal.Recalls + st.Names.Recalls, JournalRecords: st.Journal.Records, JournalBytes: st.Journal.Bytes,
			JournalAgeSeconds: st.Journal.Age.Seconds(), SlowestFlush: st.Journal.Slowest.Seconds(), LostChanges: st.Journal.Lost, Hidden: one.beneath})
	}
	return list
}

// Locate finds the mount above path and the path below its root.
func (m *Table) Locate(path string) (rel string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	best := ""
	for root := range m.list {
		if (path == root || strings.HasPrefix(path, root+"/")) && len(root) > len(best) {
			best = root
		}
	}
	if best == "" {
		return "", honeyant.E("node.locate", honeyant.Invalid, path, fmt.Errorf("not inside a mount of this node; `honeyant status` lists them"))
	}
	return strings.TrimPrefix(path[len(best):], "/"), nil
}

// Sync flushes the mounts. more reports that the node is stopping and had not finished when ctx
// ended.
func (m *Table) Sync(ctx context.Context) (more bool) {
	m.mu.Lock()
	v := m.volume
	m.mu.Unlock()
	if v != nil {
		if err := v.Sync(ctx); err != nil {
			m.o.Log.Warn("cannot flush all writes before another node stops", "error", err)
		}
	}
	m.mu.Lock()
	closed := m.closed
	m.mu.Unlock()
	if !closed {
		return false
	}
	select {
	case <-m.gone:
		return false
	case <-ctx.Done():
		return true
	}
}

// shut prevents new opens and returns everything that is open. again reports a repeated call. The
// caller must release opening.
func (m *Table) shut() (v *vfs.Volume, session *metaclient.Session, list []*mounted, again bool) {
	m.endServing()
	m.opening <- struct{}{} // whoever holds it has a deadline
	m.mu.Lock()
	defer m.mu.Unlock()
	v, session = m.volume, m.session
	list = slices.AppendSeq(slices.Collect(maps.Values(m.list)), maps.Keys(m.apart))
	again = m.closed
	m.closed, m.volume, m.session = true, nil, nil
	return v, session, list, again
}

// Close unmounts everything, then ends the session.
func (m *Table) Close(ctx context.Context) error {
	v, session, list, again := m.shut()
	defer m.opening.Give()
	if again {
		return nil
	}
	defer close(m.gone)
	var faults []error
	if v != nil {
		faults = append(faults, v.Sync(ctx))
	}
	for _, one := range list {
		faults = append(faults, one.fuse.Close())
	}
	if v != nil && len(list) > 0 {
		faults = append(faults, v.Sync(ctx)) // what programs wrote until then
	}
	// The rest is optional: the leader would time the session out. If all machines stop together
	// there is no leader to tell.
	ctx, cancel := context.WithTimeout(ctx, partingDeadline)
	defer cancel()
	if m.files != nil {
		m.files.Close(ctx)
	}
	if v != nil {
		if err := v.Close(ctx); err != nil {
			faults = append(faults, err)
			vfs.HandoverOf(v).Abandon()
		}
	}
	if session != nil {
		if err := session.Close(ctx); err != nil {
			m.o.Log.Info("cannot close this node's session at the leader", "error", err)
		}
	}
	return errors.Join(append(faults, m.outliving.end())...)
}
