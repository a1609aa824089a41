package backup

import (
	"bytes"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/rpc/wire"
)

// A differential backup holds what has changed since a full one, its base. It is the same kind of
// stream, with one of these bytes before each value.
const (
	pairDeleted = iota
	pairPut
)

const (
	fullEvery = 7 * 24 * time.Hour
	// maxDifference is the part of its base that a differential backup may grow to. Each repeats
	// the changes of the one before.
	maxDifference = 4
)

// source hands out pairs in the order of their keys. each must not keep its arguments.
type source func(each func(key, value []byte) error) error

var errStopped = errors.New("stopped")

// join walks two sources together, and calls each once for every key of either.
func join(a, b source, each func(key, inA, inB []byte, hasA, hasB bool) error) error {
	var failed error
	next, stop := iter.Pull2(func(yield func(key, value []byte) bool) {
		failed = a(func(key, value []byte) error {
			if !yield(key, value) {
				return errStopped
			}
			return nil
		})
	})
	defer stop()
	keyA, valueA, more := next()
	before := func(key []byte) error { // nil: to the end
		for ; more && (key == nil || bytes.Compare(keyA, key) < 0); keyA, valueA, more = next() {
			if err := each(keyA, valueA, nil, true, false); err != nil {
				return err
			}
		}
		return failed
	}
	err := b(func(key, value []byte) error {
		if err := before(key); err != nil {
			return err
		}
		if !more || !bytes.Equal(keyA, key) {
			return each(key, nil, value, false, true)
		}
		err := each(key, valueA, value, true, true)
		keyA, valueA, more = next()
		return err
	})
	if err != nil {
		return err
	}
	return before(nil)
}

// difference returns the pairs of a differential backup.
func difference(base, now source) source {
	return func(each func(key, value []byte) error) error {
		return join(base, now, func(key, was, is []byte, had, has bool) error {
			switch {
			case !has:
				return each(key, []byte{pairDeleted})
			case !had || !bytes.Equal(was, is):
				return each(key, append([]byte{pairPut}, is...))
			}
			return nil
		})
	}
}

// patched undoes difference.
func patched(base, changes source) source {
	return func(each func(key, value []byte) error) error {
		return join(base, changes, func(key, was, change []byte, _, changed bool) error {
			switch {
			case !changed:
				return each(key, was)
			case len(change) == 0 || change[0] > pairPut:
				return honeyant.E("backup.read", honeyant.Corrupt, "", errors.New("unknown kind of change"))
			case change[0] == pairPut:
				return each(key, change[1:])
			}
			return nil
		})
	}
}

// chooseBase makes the backup a differential one if the last full one is recent, readable, and
// intact on as many stores as a new one would get. It then goes to the same stores, so that each of
// them is enough for a restore. These must include needed, and be fit. earlier is newest first.
func (w *writer) chooseBase(earlier []Kept, needed []honeyant.StoreID, fit func(honeyant.Store) bool) {
	m := w.m.o.Map()
	if len(earlier) == 0 || wire.LevelOf(m) < 2 || earlier[0].Holds.Incarnation != m.Incarnation {
		return
	}
	i := slices.IndexFunc(earlier, func(k Kept) bool { return k.Base == 0 })
	if i < 0 {
		return
	}
	base, last := &earlier[i], &earlier[0]
	small := base.Length < uint64(w.m.o.PartSize)/16 // then independent backups are worth more
	if small || w.kept.Made.Sub(base.Made).Abs() > fullEvery || last.Base != 0 && last.Length > base.Length/maxDifference {
		return
	}
	var stores []honeyant.StoreID
	for _, r := range base.Refs[0].Replicas {
		if s, ok := m.Store(r.Store); ok && fit(s) && s.Takes() && s.Available >= 2*partSize && w.intact(base, s.ID) {
			stores = append(stores, s.ID)
		}
	}
	if len(stores) < len(w.stores) || slices.ContainsFunc(needed, func(b honeyant.StoreID) bool { return !slices.Contains(stores, b) }) {
		return
	}
	if manifest, pairs, err := w.open(base, nil); err == nil {
		w.stores, w.base, w.kept.Base, w.manifest.BaseDigest = stores, pairs, base.Number, manifest.Digest
	}
}

// intact reports whether a store reads all of a backup back from its disk.
func (w *writer) intact(k *Kept, store honeyant.StoreID) bool {
	for _, ref := range k.Refs {
		i := slices.IndexFunc(ref.Replicas, func(r honeyant.Replica) bool { return r.Store == store })
		if i < 0 {
			return false
		}
		if c, ok := w.m.o.Chunks.(objectChecker); ok && w.m.o.Map().IsBucket(store) {
			if c.CheckObject(w.ctx, ref.ID, ref.Replicas[i]) != nil {
				return false
			}
			continue
		}
		if sum, err := w.m.o.Chunks.Verify(w.ctx, store, ref.ID, ref.Replicas[i].Generation); err != nil || sum != ref.Sum {
			return false
		}
	}
	return true
}
