package backup

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// A differential backup holds what has changed since another one, its base. It is the same kind of
// stream, with one of these bytes before each value.
const (
	pairDeleted = iota
	pairPut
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

// overlaid returns the changes of some differential backups, oldest first, followed by more.
func overlaid(links []link, more source) source {
	for _, l := range slices.Backward(links) {
		newer := more
		more = func(each func(key, value []byte) error) error {
			return join(newer, l.pairs, func(key, is, was []byte, changed, _ bool) error {
				if changed {
					return each(key, is)
				}
				return each(key, was)
			})
		}
	}
	return more
}

// stateOf returns the state that a chain holds, and compares it with the last manifest. Errors:
// Corrupt, those of the links' load and of each.
func stateOf(links []link) source {
	last := links[len(links)-1]
	pairs := source(last.pairs)
	if len(links) > 1 {
		pairs = patched(links[0].pairs, overlaid(links[1:len(links)-1], pairs))
	}
	return func(each func(key, value []byte) error) error {
		got := meta.Summary{Cluster: last.Holds.Cluster, Incarnation: last.Holds.Incarnation, Applied: last.Holds.Applied}
		err := pairs(func(key, value []byte) error {
			got.Count(key, value)
			if each == nil {
				return nil
			}
			return each(key, value)
		})
		if err == nil && got != last.Holds {
			err = honeyant.E("backup.read", honeyant.Corrupt, fmt.Sprintf("backup %d", last.Number), fmt.Errorf("it holds %+v, and its manifest says %+v", got, last.Holds))
		}
		return err
	}
}
