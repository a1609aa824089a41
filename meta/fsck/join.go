package fsck

import (
	"encoding/binary"
	"iter"

	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// A source is a table or a sorter, with the function that checks each of its rows.
type source struct {
	rows  iter.Seq2[id, row]
	check func(row)
}

// row is a record or a reference. rest is a record's key without table and volume.
type row struct{ rest, value []byte }

// The lengths of the IDs that keys begin with.
const (
	numberBytes = 8
	chunkBytes  = 16
)

func idOf(key []byte, width int) id {
	if width == chunkBytes {
		return id{binary.BigEndian.Uint64(key), binary.BigEndian.Uint64(key[8:])}
	}
	return id{hi: binary.BigEndian.Uint64(key)}
}

// records is a table whose keys have at least least bytes, and begin with an ID of width bytes.
func (c *checker) records(table byte, width, least int, check func(rest, value []byte)) source {
	return source{func(yield func(id, row) bool) {
		c.scan(table, least, func(rest, value []byte) bool { return yield(idOf(rest, width), row{rest, value}) })
	}, func(r row) { check(r.rest, r.value) }}
}

// references is a sorter. fields decodes each reference before check is called.
func (c *checker) references(s *sorter, fields func(*wire.Codec), check func()) source {
	return source{func(yield func(id, row) bool) {
		for to, value := range s.all {
			if c.stopped() || !yield(to, row{value: value}) {
				return
			}
		}
	}, func(r row) {
		if err := wire.Unmarshal(r.value, fields); err != nil {
			c.db.fail(errScratch)
			return
		}
		check()
	}}
}

// join reads sources side by side. For each ID that any of them has, it calls begin, checks that
// ID's rows source by source, and calls end.
func join(begin func(id), end func(), sources ...source) {
	type cursor struct {
		next  func() (id, row, bool)
		check func(row)
		at    id
		row   row
		ok    bool
	}
	var open []*cursor
	for _, s := range sources {
		next, stop := iter.Pull2(s.rows)
		defer stop()
		c := &cursor{next: next, check: s.check}
		if c.at, c.row, c.ok = next(); c.ok {
			open = append(open, c)
		}
	}
	for {
		least, found := id{}, false
		for _, c := range open {
			if c.ok && (!found || c.at.compare(least) < 0) {
				least, found = c.at, true
			}
		}
		if !found {
			return
		}
		begin(least)
		for _, c := range open {
			for ; c.ok && c.at == least; c.at, c.row, c.ok = c.next() {
				c.check(c.row)
			}
		}
		end()
	}
}
