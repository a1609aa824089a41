package meta

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/record"
)

// ChunkWatcher is the Doer of Leader.Direct.
type ChunkWatcher interface {
	// WatchChunks returns a watch that must be closed. Each chunk is told once by Load, with a nil
	// before, and from then on with each change, before that is acknowledged. after is nil once the
	// record is gone. tell holds up the state machine: it must be quick and must not use the State.
	WatchChunks(v honeyant.VolumeID, tell func(before, after *ChunkInfo)) *ChunkWatch
}

// ChunkWatch lets a job keep exact sums over all chunks without reading them again. It reads the
// applied state and does not confirm the leadership. Safe for concurrent use.
//
// A directory's policy stays what it was when the watch first met it, so that a record is told the
// same when it comes and when it goes. Outdated says when that is no longer true.
type ChunkWatch struct {
	s      *State
	prefix []byte // of the keys
	volume honeyant.VolumeID
	tell   func(before, after *ChunkInfo)
	closed atomic.Bool

	defects *worker.Defects

	mu       sync.Mutex       // guards what follows; taken after State.apply
	upTo     honeyant.ChunkID // Load has told the chunks up to this one,
	whole    bool             // or all
	policies map[honeyant.Ino]honeyant.Policy
	err      error // a change could not be told
}

// WatchChunks implements ChunkWatcher.
func (d direct) WatchChunks(v honeyant.VolumeID, tell func(before, after *ChunkInfo)) *ChunkWatch {
	s := d.l.state
	w := &ChunkWatch{s: s, prefix: record.VolumeKey(record.TabChunk, v, 0), volume: v, tell: tell, policies: map[honeyant.Ino]honeyant.Policy{}}
	if t, err := d.l.leadership(); err == nil {
		w.defects = t.defects
	}
	s.apply.Lock()
	defer s.apply.Unlock()
	s.watches = append(s.watches, w)
	return w
}

// Close ends the watch with the next batch. It does not wait for a disk that hangs.
func (w *ChunkWatch) Close() { w.closed.Store(true) }

// Load tells the next chunks, at most limit, and reports whether those were the last.
func (w *ChunkWatch) Load(limit int) (whole bool, err error) {
	err = w.read(func(tx *Tx) {
		if !w.whole {
			w.upTo, w.whole = w.scan(tx, w.upTo, limit, func(c *ChunkInfo) { w.tell(nil, c) })
		}
		whole = w.whole
	})
	return whole, err
}

// Scan shows up to limit chunks that follow after, dead ones too. No change is told meanwhile. each
// has the duties of tell.
func (w *ChunkWatch) Scan(after honeyant.ChunkID, limit int, each func(*ChunkInfo)) (last honeyant.ChunkID, end bool, err error) {
	err = w.read(func(tx *Tx) { last, end = w.scan(tx, after, limit, each) })
	return last, end, err
}

// Get returns a chunk, or nil if there is none.
func (w *ChunkWatch) Get(id honeyant.ChunkID) (c *ChunkInfo, err error) {
	err = w.read(func(tx *Tx) { c = w.get(tx, id) })
	return c, err
}

// Outdated reports whether what was told is wrong by now: a policy has changed, or the watch has
// failed.
func (w *ChunkWatch) Outdated() (is bool) {
	err := w.read(func(tx *Tx) {
		for at, p := range w.policies {
			is = is || !p.Equal(tx.policies(w.volume).at(at))
		}
	})
	return is || err != nil
}

// read calls use while the state cannot change.
func (w *ChunkWatch) read(use func(*Tx)) (err error) {
	closed := w.s.consistent(func(r kv.Reader) {
		w.mu.Lock()
		defer w.mu.Unlock()
		defer func() { err = w.err }()
		defer w.catch()
		if w.err == nil {
			tx := newTx(r, Env{})
			use(tx)
			w.err = tx.err
		}
	})
	return cmp.Or(closed, err)
}

func (w *ChunkWatch) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = err
}

func (w *ChunkWatch) scan(tx *Tx, after honeyant.ChunkID, limit int, each func(*ChunkInfo)) (last honeyant.ChunkID, end bool) {
	last, end = after, true
	tx.scan(append(record.ChunkKey(record.TabChunk, w.volume, after), 0), kv.PrefixEnd(w.prefix), func(k, raw []byte) bool {
		if limit--; limit < 0 {
			end = false
			return false
		}
		last = honeyant.ChunkID(k[len(w.prefix):])
		c := w.decode(tx, last, raw)
		if c != nil {
			each(c)
		}
		return c != nil
	})
	return last, end
}

func (w *ChunkWatch) get(tx *Tx, id honeyant.ChunkID) *ChunkInfo {
	raw, ok := tx.get(record.ChunkKey(record.TabChunk, w.volume, id))
	if !ok {
		return nil
	}
	return w.decode(tx, id, raw)
}

// decode returns nil if it fails, and leaves the error in tx.
func (w *ChunkWatch) decode(tx *Tx, id honeyant.ChunkID, raw []byte) *ChunkInfo {
	var r record.Chunk
	if err := wire.Unmarshal(raw, r.Fields); err != nil {
		tx.fail(honeyant.E("meta.ChunkWatch", honeyant.Corrupt, id.String(), err))
		return nil
	}
	var all []demand
	for _, at := range r.Policies() {
		p, known := w.policies[at]
		if !known {
			p = tx.policies(w.volume).at(at)
			w.policies[at] = p
		}
		all = append(all, demand{p, at})
	}
	info := infoOf(id, &r, strictest(all))
	return &info
}

// watchedChange is what one batch does to a chunk.
type watchedChange struct {
	id     honeyant.ChunkID
	before *ChunkInfo
	last   *kv.Change
}

// applyWatched applies a batch, and tells the watches. s.apply is held.
func (s *State) applyWatched(db kv.DB, batch *kv.Batch) error {
	s.watches = slices.DeleteFunc(s.watches, func(w *ChunkWatch) bool { return w.closed.Load() })
	if len(s.watches) == 0 {
		return db.Apply(batch)
	}
	changes := make([][]watchedChange, len(s.watches))
	for i, w := range s.watches {
		changes[i] = w.before(db, batch)
	}
	if err := db.Apply(batch); err != nil {
		return err
	}
	for i, w := range s.watches {
		w.after(db, changes[i])
	}
	return nil
}

// before reads the chunks that a batch is about to change, as far as Load has told them.
func (w *ChunkWatch) before(db kv.Reader, batch *kv.Batch) (changes []watchedChange) {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.catch()
	var tx *Tx
	var seen map[honeyant.ChunkID]int
	all := batch.Changes()
	for i := range all {
		key, ours := bytes.CutPrefix(all[i].Key, w.prefix)
		if !ours || len(key) != len(w.upTo) || w.err != nil || !w.whole && bytes.Compare(key, w.upTo[:]) > 0 {
			continue
		}
		if tx == nil {
			tx, seen = newTx(db, Env{}), map[honeyant.ChunkID]int{}
		}
		id := honeyant.ChunkID(key)
		if at, again := seen[id]; again {
			changes[at].last = &all[i]
			continue
		}
		seen[id] = len(changes)
		changes = append(changes, watchedChange{id, w.get(tx, id), &all[i]})
		w.err = tx.err
	}
	return changes
}

// after tells the changes.
func (w *ChunkWatch) after(db kv.Reader, changes []watchedChange) {
	if len(changes) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.catch()
	tx := newTx(db, Env{})
	for _, ch := range changes {
		var now *ChunkInfo
		if !ch.last.Delete {
			now = w.decode(tx, ch.id, ch.last.Value)
		}
		if w.err = cmp.Or(w.err, tx.err); w.err == nil && (ch.before != nil || now != nil) {
			w.tell(ch.before, now)
		}
	}
}

// catch lets a panic fail the watch, and not the state machine. It is deferred while mu is held.
func (w *ChunkWatch) catch() {
	if value := recover(); value != nil {
		w.err = w.defects.Panicked("the count of chunks", value)
	}
}
