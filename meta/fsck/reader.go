package fsck

import (
	"cmp"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// reader keeps the first error of the database or a sorter, so that the checks need not test each
// read.
type reader struct {
	kv.Reader
	err error
}

func (r *reader) fail(err error) { r.err = cmp.Or(r.err, err) }

func (r *reader) get(key []byte) ([]byte, bool) {
	value, ok, err := r.Get(key)
	r.fail(err)
	return value, ok && err == nil
}

// load reports whether a record exists and decodes. The scan of its table reports a damaged one.
func (r *reader) load(key []byte, fields func(*wire.Codec)) bool {
	value, ok := r.get(key)
	return ok && wire.Unmarshal(value, fields) == nil
}

func (r *reader) scan(lower, upper []byte, fn func(key, value []byte) bool) {
	r.fail(r.Scan(lower, upper, fn))
}
