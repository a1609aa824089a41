package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
)

// Reading all of the metadata for each differential backup would cost too much. So the leader keeps
// the copy of the state that the last backup was made from, and watches which keys change. The next
// backup compares only those keys.
//
// The watch begins before the copy is made, so it misses no change (B7). All of this is lost with
// the leadership, and dropped after any doubt. The next backup then reads everything.

// DetachableCopy is a copy of the state that can outlast the call of Options.Copy.
type DetachableCopy interface {
	// Keep saves the copy as it will be when that call returns.
	Keep() Saved
}

// Saved is a copy of the state that was kept.
type Saved interface {
	Read(use func(kv.Reader) error) error
	Drop()
}

// track is what this leader knows of one chain: that of the hourly backups, or of a far place.
// Maker.writing guards it.
type track struct {
	last *mark // nil: the next backup reads all of the state, and all of the chain

	damaged []damage
	doubt   bool      // the chain could not be read
	renew   time.Time // before it, no full backup is made only to reach more stores

	checked time.Time // when replicas were last read back; zero: all are due
	credit  float64   // bytes that are due to be read back
	next    int       // the chunk of the chain to go on with
}

// damage is a backup that a store has lost.
type damage struct {
	number uint32
	store  honeyant.StoreID
}

// mark is the state that a backup holds, and the keys that may differ from it by now (B7).
type mark struct {
	number  uint32
	holds   meta.Summary
	state   Saved
	changes *Watch
}

func (k *mark) drop() {
	if k == nil {
		return
	}
	k.changes.Close()
	if k.state != nil {
		k.state.Drop()
	}
}

func (t *track) forget() {
	t.last.drop()
	t.last = nil
}

func (t *track) holds(store honeyant.StoreID, k *Kept) bool {
	return k.In(store) && !slices.Contains(t.damaged, damage{k.Number, store})
}

// follow gives the writer its track. earlier is the backups of that track, newest first.
func (w *writer) follow(place honeyant.FarPlace, earlier []Kept) {
	if w.m.tracks[place] == nil {
		w.m.tracks[place] = &track{}
	}
	t := w.m.tracks[place]
	if t.last != nil && (len(earlier) == 0 || earlier[0].Number != t.last.number || t.last.holds.Incarnation != w.colony.Incarnation) {
		t.forget()
	}
	w.track = t
	w.since = t.last
}

// copyState calls use with a copy of the state. If that makes the backup the newest of its chain,
// call remember. In any case drop w.next afterwards.
func (w *writer) copyState(use func(kv.Reader) error) error {
	if w.m.o.Watcher != nil && !w.m.o.Tight() {
		w.next = &mark{changes: w.m.Watch()} // first, so that it misses nothing that the copy lacks
	}
	return w.m.o.Copy(func(db kv.Reader) error {
		if k, ok := db.(DetachableCopy); ok && w.next != nil {
			w.next.state = k.Keep()
		}
		return use(db)
	})
}

// remember lets the next backup begin from this one.
func (w *writer) remember() {
	t := w.track
	t.forget()
	if w.kept.Base == 0 {
		*t = track{checked: time.Now(), renew: time.Now().Add((renewShare - 1) * time.Since(w.began))}
	}
	if w.next != nil && w.next.state != nil && (w.kept.Base != 0 || !w.small(&w.kept)) {
		w.next.number = w.kept.Number
		w.next.holds = w.kept.Holds
		t.last = w.next
		w.next = nil
	}
}

// changes calls each with what differs between the last backup and db, as the pairs of a
// differential backup. It returns the counts of db. It reads only the keys in w.spans.
func (w *writer) changes(db kv.Reader, each func(key, value []byte) error) (meta.Summary, error) {
	var was, is meta.Summary
	var refused error // by each, and so no fault of the saved state
	err := w.since.state.Read(func(old kv.Reader) error {
		return difference(w.export(within{old, w.spans}, &was), w.export(within{db, w.spans}, &is))(func(key, value []byte) error {
			refused = each(key, value)
			return refused
		})
	})
	if err == nil && (was.Cluster != w.since.holds.Cluster || was.Applied != w.since.holds.Applied) {
		err = honeyant.E("backup.changes", honeyant.Corrupt, "", errors.New("the saved copy of the state is not that of the last backup"))
	}
	if err != nil && refused == nil && w.ctx.Err() == nil {
		w.lost = true
	}
	before := &w.since.holds
	is.Pairs += before.Pairs - was.Pairs
	is.Bytes += before.Bytes - was.Bytes
	is.Inodes += before.Inodes - was.Inodes
	is.Names += before.Names - was.Names
	is.Chunks += before.Chunks - was.Chunks
	return is, err
}

// relieve gives up the saved states if their disk is short of room. They hold on to files that the
// database has replaced.
func (m *Maker) relieve() {
	if !m.o.Tight() {
		return
	}
	select {
	case m.writing <- struct{}{}:
		m.forget()
		m.writing.Give()
	default:
	}
}

func (m *Maker) forget() {
	for _, t := range m.tracks {
		t.forget()
	}
}

// Watch begins a watch of Options.Watcher, or returns nil if there is none. The watch ends with the
// Maker at the latest.
func (m *Maker) Watch(tables ...byte) *Watch {
	if m.o.Watcher == nil {
		return nil
	}
	return m.o.Watcher.watch(m.life, tables)
}

// Close ends a backup that is being made, waits for it, and deletes the saved states.
func (m *Maker) Close() {
	if m == nil || m.stop == nil {
		return
	}
	m.stop()
	_ = m.writing.Take(context.Background()) // it cannot fail
	m.forget()
	m.writing.Give()
}
