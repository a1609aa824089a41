package metacache

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// NewLeader starts a leader, and returns a function that opens sessions with it.
var NewLeader func(*testing.T) func() session.Leased

const root = honeyant.RootIno

// inFakeTime runs a test in which sleeping takes no time.
func inFakeTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// fakeFiles has no open files, and logs the calls that matter for their order.
type fakeFiles struct {
	mu     sync.Mutex
	inUse  honeyant.Ino
	calls  []string
	losses []session.Loss
}

func (f *fakeFiles) log(call string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, call)
	return nil
}

func (f *fakeFiles) Lose(l session.Loss) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.losses = append(f.losses, l)
}

func (f *fakeFiles) InUse(ino honeyant.Ino) bool                  { return ino == f.inUse }
func (f *fakeFiles) Register(context.Context, honeyant.Ino) error { return f.log("register") }
func (f *fakeFiles) Commit(context.Context, honeyant.Ino) error   { return f.log("commit") }
func (f *fakeFiles) ReturnLocks(context.Context, []honeyant.Ino)  { _ = f.log("locks") }
func (f *fakeFiles) Fence(*session.Session)                       { _ = f.log("fence") }
func (*fakeFiles) IsOpen(honeyant.Ino) bool                       { return false }
func (*fakeFiles) StartWriteback(honeyant.Ino) func() bool        { return nil }
func (*fakeFiles) StartWritebacks([]honeyant.Ino)                 {}
func (*fakeFiles) HasLocks([]honeyant.Ino) bool                   { return false }
func (*fakeFiles) PageCached(*meta.ReadDirReply)                  {}

func testOptions(t *testing.T) *Options {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	return &Options{
		Volume: honeyant.MainVolume, Files: new(fakeFiles), Context: t.Context(), Log: slog.New(slog.DiscardHandler),
		Start:       func(fn func()) bool { running.Go(fn); return true },
		CacheMemory: 1 << 20, Memory: 1 << 20, TakeNames: 4096, FlushInterval: time.Second, Deadline: 10 * time.Second,
	}
}

func testJournal(t *testing.T) *journal { return newJournal(testOptions(t), new(syncx.SpinMutex)) }

// machine is a State with a session at a real leader. Nothing flushes unless the test does.
type machine struct {
	*State
	t     *testing.T
	s     *session.Session
	fake  *fakeFiles
	other meta.Doer // a second session
}

func newMachine(t *testing.T) *machine {
	open := NewLeader(t)
	s, other, o := session.New(open()), open(), testOptions(t)
	m := &machine{State: New(*o), t: t, s: s, fake: o.Files.(*fakeFiles), other: other}
	m.Adopt(s)
	synctest.Wait()
	if _, claimed := s.Leases.ExclusiveEra(); !claimed { // the first renewal came before Adopt
		time.Sleep(time.Second)
	}
	return m
}

func mkfile(name string) *meta.Make {
	return &meta.Make{Volume: honeyant.MainVolume, Parent: root, Name: name, Mode: honeyant.ModeFile | 0o644}
}

func lookup(dir honeyant.Ino, name string) *meta.Lookup {
	return &meta.Lookup{Volume: honeyant.MainVolume, Parent: dir, Name: name}
}

// create makes a file in the journal.
func (m *machine) create(name string) honeyant.Ino {
	m.t.Helper()
	r, done, err := m.applier.Apply(m.t.Context(), m.s, mkfile(name))
	if !done {
		r, done, err = m.applier.takeAndApply(m.t.Context(), m.s, mkfile(name))
	}
	if !done || err != nil {
		m.t.Fatalf("create %s: done %v, error %v", name, done, err)
	}
	return r.(*meta.EntryReply).Attr.Ino
}

// apply runs an operation under the leases that are held.
func (m *machine) apply(op meta.Op) meta.Reply {
	m.t.Helper()
	r, done, err := m.applier.Apply(m.t.Context(), m.s, op)
	if !done || err != nil {
		m.t.Fatalf("%v: done %v, error %v", op.Code(), done, err)
	}
	return r
}

func (m *machine) mkdir(parent honeyant.Ino, name string) honeyant.Ino {
	m.t.Helper()
	op := &meta.Make{Volume: honeyant.MainVolume, Parent: parent, Name: name, Mode: honeyant.ModeDir | 0o755}
	return m.apply(op).(*meta.EntryReply).Attr.Ino
}

// flushNow is one round of flusher.Run.
func (m *machine) flushNow() {
	m.StartFlush()
	s, batch, _ := m.flusher.due()
	m.flusher.send(s, batch)
	synctest.Wait()
}
