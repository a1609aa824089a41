package meta

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// StateOptions configure a State.
type StateOptions struct {
	// Reopen opens the database in the directory passed to Restore. Only Restore needs it.
	Reopen func(dir string) (kv.DB, error)
	// Applied, if set, is called with the changes of each command that took effect. It runs on
	// Apply's goroutine, must be quick, and must not retain its argument.
	Applied func(*kv.Batch)
}

// State is the replicated state machine: a database and the position up to which the log is applied
// to it. It applies raw key changes and knows nothing about operations. Apply, Restore, Checkpoint
// and Close must not run concurrently; all other methods are safe for concurrent use.
type State struct {
	o       StateOptions
	db      atomic.Pointer[openDB]
	apply   sync.RWMutex // read-locked for a consistent series of reads; Apply write-locks it
	mu      sync.Mutex   // guards applied
	applied appliedRecord
	level   atomic.Uint32 // see Level
	watches []*ChunkWatch // guarded by apply
}

// EpochOpened is Apply's result for an epoch-open command that took effect.
type EpochOpened struct{ Epoch uint64 }

var appliedKey = []byte{record.TabApplied}

// OpenState returns a State that owns db; Close closes it.
func OpenState(db kv.DB, options ...StateOptions) (*State, error) {
	s := &State{}
	if len(options) > 0 {
		s.o = options[0]
	}
	if err := s.adopt(db); err != nil {
		return nil, err
	}
	return s, nil
}

// adopt makes db the current database. The previous one is closed after its last reader finishes.
func (s *State) adopt(db kv.DB) error {
	var applied appliedRecord
	tx := newTx(db, Env{})
	if tx.load(appliedKey, applied.fields); tx.err != nil {
		return honeyant.E("meta.OpenState", honeyant.Other, "", tx.err)
	}
	level, err := tx.level()
	if err != nil {
		return honeyant.E("meta.OpenState", honeyant.Other, "", err)
	}
	s.level.Store(uint32(level))
	s.mu.Lock()
	s.applied = applied
	s.mu.Unlock()
	fresh := &openDB{db: db}
	fresh.users.Store(1)
	if old := s.db.Swap(fresh); old != nil {
		return old.release()
	}
	return nil
}

// AppliedIndex returns the index of the last applied log entry. A crash may roll it back, together
// with the effects of the later entries (M3).
func (s *State) AppliedIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied.Index, nil
}

// Epoch returns the current epoch: the log index of the last applied epoch-open.
func (s *State) Epoch() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied.Epoch
}

// Level returns the colony's format level as of the applied log. Records are written in that
// format.
func (s *State) Level() wire.Level { return wire.Level(s.level.Load()) }

// appliedIn returns the seq of the last applied batch of an epoch. Once a later epoch has begun, it
// returns the maximum value.
func (s *State) appliedIn(epoch uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.applied.Epoch != epoch {
		return ^uint64(0)
	}
	return s.applied.Seq
}

// Apply applies one log entry. The result is EpochOpened for an epoch-open, nil for a batch
// that took effect, and a Position for a mark. It is honeyant.Superseded if the entry was already
// applied, or if the batch is not exactly (current epoch, last seq + 1). After an error this
// replica cannot continue, and the caller must stop its metadata role (rule 9).
func (s *State) Apply(index, term uint64, cmd []byte) (result any, err error) {
	const op = "meta.Apply"
	s.mu.Lock()
	next := s.applied
	s.mu.Unlock()
	if index <= next.Index {
		return honeyant.Superseded, nil
	}
	m, err := decodeCommand(cmd)
	if err != nil {
		return nil, honeyant.E(op, honeyant.Corrupt, fmt.Sprintf("entry %d", index), err)
	}
	batch := &m.Batch
	next.Index, next.Term = index, term
	switch {
	case m.Kind == commandEpoch:
		next.Epoch, next.Seq = index, 0
		result = EpochOpened{Epoch: index}
	case m.isMark():
		batch = &kv.Batch{}
		result = next.position()
	case m.Epoch == next.Epoch && m.Seq == next.Seq+1 && next.Epoch != 0:
		next.Seq++
	default:
		batch = &kv.Batch{}
		result = honeyant.Superseded
	}
	if err := s.write(batch, next); err != nil {
		return nil, honeyant.E(op, honeyant.Other, fmt.Sprintf("entry %d", index), err)
	}
	for _, ch := range batch.Changes() {
		if bytes.Equal(ch.Key, levelKey) {
			if level, err := parseLevel(ch.Value); err == nil { // validated by PutSetting
				s.level.Store(uint32(level))
			}
		}
	}
	if s.o.Applied != nil && result != any(honeyant.Superseded) {
		s.o.Applied(batch)
	}
	return result, nil
}

// write stores the changes and the new log position atomically (M3).
func (s *State) write(batch *kv.Batch, next appliedRecord) error {
	batch.Put(appliedKey, s.Level().Marshal(next.fields))
	s.apply.Lock()
	defer s.apply.Unlock()
	if err := s.applyWatched(s.db.Load().db, batch); err != nil {
		return err
	}
	s.mu.Lock()
	s.applied = next
	s.mu.Unlock()
	return nil
}

// Flush returns when everything applied before the call is on stable storage.
func (s *State) Flush() error {
	d, err := s.acquire()
	if err != nil {
		return err
	}
	return errors.Join(d.db.Flush(), d.release())
}

// Checkpoint writes a complete and durable copy of the current state to dir, which must not exist.
func (s *State) Checkpoint(dir string) error {
	d, err := s.acquire()
	if err != nil {
		return err
	}
	return errors.Join(d.db.Checkpoint(dir), d.release())
}

// Restore replaces the current database with the checkpoint in dir. The old database is closed
// after its last reader finishes.
func (s *State) Restore(dir string) error {
	const op = "meta.Restore"
	if s.o.Reopen == nil {
		return honeyant.E(op, honeyant.Internal, dir, errors.New("no Reopen option"))
	}
	db, err := s.o.Reopen(dir)
	if err != nil {
		return honeyant.E(op, honeyant.Other, dir, err)
	}
	s.apply.Lock()
	defer s.apply.Unlock()
	for _, w := range s.watches {
		w.fail(honeyant.E(op, honeyant.NotLeader, "", errors.New("the state was replaced")))
	}
	if err := s.adopt(db); err != nil {
		return honeyant.E(op, honeyant.Other, dir, err)
	}
	return nil
}

// Close closes the database after its last reader finishes. It may be called more than once.
func (s *State) Close() error {
	if old := s.db.Swap(nil); old != nil {
		return old.release()
	}
	return nil
}

// View returns a reader of the applied state, on leaders and followers alike. The data is
// committed, but may be stale on a follower, and may change between two reads. The reader is safe
// for concurrent use, even during Restore. After Close it returns Unavailable.
func (s *State) View() kv.Reader { return stateView{s} }

// consistent calls read while the state cannot change. This blocks Apply, so read must be quick.
// Calls must not be nested.
func (s *State) consistent(read func(kv.Reader)) error {
	d, err := s.acquire()
	if err != nil {
		return err
	}
	defer d.release()
	s.apply.RLock()
	defer s.apply.RUnlock()
	read(d.db)
	return nil
}

// Query evaluates a read-only operation against this replica's applied state, for status reports on
// followers. The result is committed but may be stale.
func (s *State) Query(op Op) (reply Reply, err error) {
	if !ReadOnly(op) {
		return nil, honeyant.E("meta.Query", honeyant.Invalid, op.Code().String(), errors.New("it changes something"))
	}
	if e := s.consistent(func(r kv.Reader) { reply, _, err = evaluate(newTx(r, Env{}), op) }); e != nil {
		return nil, e
	}
	return reply, err
}

// acquire returns the current database and keeps it open until release is called.
func (s *State) acquire() (*openDB, error) {
	for {
		d := s.db.Load()
		if d == nil {
			return nil, honeyant.E("meta.State", honeyant.Unavailable, "", errors.New("closed"))
		}
		if n := d.users.Load(); n > 0 && d.users.CompareAndSwap(n, n+1) {
			return d, nil
		}
	}
}

// openDB is a reference-counted database. The State itself holds one reference.
type openDB struct {
	db    kv.DB
	users atomic.Int64
}

func (d *openDB) release() error {
	if d.users.Add(-1) == 0 {
		return d.db.Close()
	}
	return nil
}

// stateView is a kv.Reader that always reads the current database.
type stateView struct{ s *State }

func (v stateView) Get(key []byte) ([]byte, bool, error) {
	d, err := v.s.acquire()
	if err != nil {
		return nil, false, err
	}
	defer d.release()
	return d.db.Get(key)
}

func (v stateView) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	d, err := v.s.acquire()
	if err != nil {
		return err
	}
	defer d.release()
	return d.db.Scan(lower, upper, fn)
}

func (v stateView) ScanReverse(lower, upper []byte, fn func(key, value []byte) bool) error {
	d, err := v.s.acquire()
	if err != nil {
		return err
	}
	defer d.release()
	return d.db.ScanReverse(lower, upper, fn)
}
