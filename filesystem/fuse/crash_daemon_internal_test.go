package fuse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

const simConnection = 7

// simSetup is what the daemons of a machine share.
type simSetup struct {
	c           *vfstest.Cluster
	writeMemory int64
	level       wire.Level       // of the map; the leader has the newest
	roundTrip   atomic.Int64     // to the leader, in nanoseconds
	messages    atomic.Int64     // sent to the leader
	mounted     func(*simDaemon) // if set, it is called when a daemon has resumed its mount
}

func (s *simSetup) clusterMap() *honeyant.Map {
	m := s.c.Map()
	m.FeatureLevel = uint32(s.level)
	return m
}

// memory is a copy of a memfd.
type memory struct {
	size  int64
	parts map[int64][]byte // by offset, without the holes
}

func copyOf(f *os.File) memory {
	fd := int(f.Fd())
	m := memory{size: sure(f.Stat()).Size(), parts: map[int64][]byte{}}
	for end := int64(0); ; {
		at, err := unix.Seek(fd, end, unix.SEEK_DATA)
		if err == unix.ENXIO {
			return m
		}
		end = sure(unix.Seek(fd, sure(at, err), unix.SEEK_HOLE))
		m.parts[at] = make([]byte, end-at)
		sure(f.ReadAt(m.parts[at], at))
	}
}

// stableCopyOf copies memory that other goroutines may still write to. Two equal copies in a row
// show one moment.
func stableCopyOf(f *os.File) memory {
	for m := copyOf(f); ; {
		next := copyOf(f)
		if reflect.DeepEqual(m, next) {
			return m
		}
		m = next
	}
}

func (m memory) open() *os.File {
	f := os.NewFile(uintptr(sure(unix.MemfdCreate("copy", unix.MFD_CLOEXEC))), "copy")
	sure(0, f.Truncate(m.size))
	for at, part := range m.parts {
		sure(f.WriteAt(part, at))
	}
	return f
}

// sure panics on an error of the test's own machinery.
func sure[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// crashPoint is when a daemon crashes. The zero value means never.
type crashPoint struct {
	records int  // after writing this many
	late    bool // not at once, but just before the next record
}

// simDaemon is a daemon with one mount and no kernel. When it crashes, its shared memory is copied
// and its calls to the leader hang, so nothing that it does afterwards has an effect.
type simDaemon struct {
	*simSetup
	ledger  *handover.Ledger
	arena   *buffers.Arena
	held    atomic.Pointer[os.File] // the write buffers that the holder has
	bytes   *handover.Bytes         // of the earlier daemon
	session *metaclient.Session
	fs      *FS
	calls   sync.WaitGroup

	dead          atomic.Bool
	crashed       chan struct{} // closed when the copies are made
	records, data memory
	over          chan struct{} // closed at the end of the test
}

// newSimDaemon prepares the successor of earlier, which may be nil.
func newSimDaemon(s *simSetup, earlier *simDaemon, at crashPoint) *simDaemon {
	d := &simDaemon{simSetup: s, arena: sure(buffers.NewArena(s.writeMemory)), crashed: make(chan struct{}), over: make(chan struct{})}
	if earlier == nil {
		d.ledger = sure(handover.NewLedger())
		d.held.Store(d.arena.File())
		handover.ToMount(d.ledger, simConnection).Mount(&handover.Mount{Salt: 1001})
	} else {
		d.ledger = sure(handover.OpenLedger(earlier.records.open()))
		d.held.Store(earlier.data.open())
		d.bytes = sure(handover.LoadBytes(d.held.Load()))
	}
	d.ledger.Watch(func() {
		switch at.records--; {
		case at.records == 0 && at.late:
			d.records = copyOf(d.ledger.File())
		case at.records == 0:
			d.crash(copyOf(d.ledger.File()))
		case at.records == -1 && at.late:
			d.crash(d.records)
		}
	})
	return d
}

// crash ends the daemon. records is what it leaves in its ledger.
func (d *simDaemon) crash(records memory) {
	if !d.dead.Swap(true) {
		d.data, d.records = stableCopyOf(d.held.Load()), records
		close(d.crashed)
	}
}

func (d *simDaemon) leader() (*meta.Leader, bool) {
	if !d.dead.Load() {
		d.messages.Add(1)
		time.Sleep(time.Duration(d.roundTrip.Load()))
	}
	if d.dead.Load() {
		<-d.over
		return nil, false
	}
	return d.c.Leader, true
}

// simLogs are the sync logs as a daemon reaches them: not at all once it has crashed.
type simLogs struct {
	vfs.SyncLogs
	d *simDaemon
}

func (l simLogs) Append(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID, seq uint64, restart bool, record []byte) error {
	if l.d.dead.Load() {
		return errCrashed
	}
	return l.SyncLogs.Append(ctx, id, stores, seq, restart, record)
}

func (l simLogs) Remove(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error {
	if l.d.dead.Load() {
		return errCrashed
	}
	return l.SyncLogs.Remove(ctx, id, stores)
}

// run calls f. It returns errCrashed if the daemon crashes first, or in the background work that
// follows.
func (d *simDaemon) run(f func() error) error {
	done := make(chan error, 1)
	d.calls.Go(func() { done <- f() })
	var err error
	select {
	case err = <-done:
	case <-d.crashed:
	}
	synctest.Wait()
	if d.dead.Load() {
		return errCrashed
	}
	return err
}

var errCrashed = errors.New("the daemon has crashed")

// start does what package mounts does: it resumes each layer, or begins a session if none is left.
func (d *simDaemon) start() error {
	ctx := context.Background()
	left := handover.Load(d.ledger, d.bytes, simConnection)
	o := metaclient.Options{
		Local: d.leader, Node: 1, Level: func() wire.Level { return wire.Newest }, Clock: func() time.Duration { return 0 },
	}
	session, err := left.ResumeSession(ctx, o)
	if session == nil && err == nil || errors.Is(err, honeyant.Fenced) {
		session, err = metaclient.Open(ctx, o)
	}
	if err != nil {
		return err
	}
	d.session = session
	v := sure(vfs.New(vfs.Options{
		Meta: session, Chunks: d.c.Chunks, SyncLogs: simLogs{d.c.SyncLogs, d}, Map: d.clusterMap, Node: 1, WriteMemory: d.writeMemory,
		Ledger: d.ledger, Left: left, Arena: d.arena, OnLocks: handover.To(d.ledger).Locks,
	}))
	d.fs = New(v, Options{})
	reopened, err := v.Resume(ctx, left)
	if err != nil {
		return err
	}
	d.held.Store(d.arena.File())
	handover.To(d.ledger).Session(session)
	lost := v.LostWrites()
	if err := d.fs.takeOver(ctx, d.ledger, simConnection, left.Mounts[simConnection]); err != nil {
		return err
	}
	for _, l := range lost {
		v.TellLost(l.Ino)
	}
	if d.mounted != nil {
		d.mounted(d)
	}
	session.Settled()
	v.MountsResumed()
	reopened()
	return nil
}

// end frees the daemon, without waiting for the leader.
func (d *simDaemon) end() {
	d.ledger.Watch(nil)
	close(d.over)
	d.calls.Wait()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if d.fs != nil {
		d.fs.stop()
		_ = d.fs.volume.Close(ended)
	}
	if d.session != nil {
		_ = d.session.Close(ended)
	}
	if d.bytes != nil {
		sure(0, d.bytes.Close())
	}
	sure(0, errors.Join(d.ledger.Close(), d.arena.Close()))
}

// simMachine is a series of daemons, and another machine of the colony.
type simMachine struct {
	*simSetup
	other   *vfs.Volume
	daemons []*simDaemon
	crashes []crashPoint // of the next daemons
	unique  uint64       // the kernel's number of the latest request
	absent  func()       // runs while no daemon does
}

// newSimMachine must run in fake time.
func newSimMachine(t *testing.T, crashes ...crashPoint) *simMachine {
	return newSimMachineWith(t, &simSetup{writeMemory: 1 << 20, level: wire.Newest}, crashes...)
}

func newSimMachineWith(t *testing.T, s *simSetup, crashes ...crashPoint) *simMachine {
	s.c = vfstest.NewSyncLogCluster(t, 3, 1<<30)
	m := &simMachine{simSetup: s, crashes: crashes, absent: func() {}}
	m.other = m.c.Open(t, nil)
	t.Cleanup(func() {
		for _, d := range m.daemons {
			d.end()
		}
	})
	if err := m.restart(); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *simMachine) daemon() *simDaemon { return m.daemons[len(m.daemons)-1] }

// restart starts daemons until one serves. It inherits the latest request.
func (m *simMachine) restart() error {
	for {
		var earlier *simDaemon
		if len(m.daemons) > 0 {
			earlier = m.daemon()
			time.Sleep(2 * time.Second) // mounts.LeasesLast
			m.absent()
		}
		var at crashPoint
		if len(m.crashes) > 0 {
			at, m.crashes = m.crashes[0], m.crashes[1:]
		}
		d := newSimDaemon(m.simSetup, earlier, at)
		m.daemons = append(m.daemons, d)
		if err := d.run(d.start); err != errCrashed {
			if err == nil {
				d.fs.notes.inherited[m.unique] = true
			}
			return err
		}
	}
}

// request sends a request as the kernel does: again after each crash, until it is answered.
func request[R any](m *simMachine, node honeyant.Ino, f func(*FS, gofuse.InHeader) (R, gofuse.Status)) (R, error) {
	m.unique += 2
	h := gofuse.InHeader{Unique: m.unique, NodeId: uint64(node)}
	for {
		var reply, none R
		d := m.daemon()
		err := d.run(func() error {
			var s gofuse.Status
			if reply, s = f(d.fs, h); s != gofuse.OK {
				return syscall.Errno(s)
			}
			return nil
		})
		if err != errCrashed {
			return reply, err
		}
		if err := m.restart(); err != nil {
			return none, fmt.Errorf("resume: %w", err)
		}
	}
}

// send is request without a result.
func (m *simMachine) send(node honeyant.Ino, f func(*FS, gofuse.InHeader) gofuse.Status) error {
	_, err := request(m, node, func(fs *FS, h gofuse.InHeader) (struct{}, gofuse.Status) { return struct{}{}, f(fs, h) })
	return err
}
