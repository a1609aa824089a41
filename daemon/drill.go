package daemon

import (
	"crypto/rand"
	"errors"
	"path/filepath"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
)

// The memory of the database that a drill unpacks.
const (
	drillCache    = 2 << 20
	drillMemtable = 2 << 20
)

var errNoRoomToUnpack = honeyant.E("", honeyant.NoSpace, "", errors.New("the leader's disk lacks room to unpack the backup"))

// unpack builds a temporary database beside the metadata, as a restore does. It leaves them the
// room that they need.
func (d *database) unpack(records pairs) (kv.DB, error) {
	c := &checkpoint{d: d, path: filepath.Join(d.dir, "db-drill-"+rand.Text())} // after a crash, OpenHome removes it
	o := d.o
	o.CacheBytes, o.MemtableBytes = drillCache, drillMemtable
	err := fill(c.path, o, func(put func(key, value []byte) error) error {
		unchecked := fillBatch
		return records(func(key, value []byte) error {
			if unchecked += len(key) + len(value); unchecked > fillBatch && d.room != nil {
				if _, tight := d.room(); tight {
					return errNoRoomToUnpack
				}
				unchecked = 0
			}
			return put(key, value)
		})
	})
	var db *pebblekv.DB
	if err == nil {
		_, db, err = pebblekv.OpenHome(c.path, o)
	}
	if err != nil {
		c.Drop()
		return nil, err
	}
	return unpacked{db, c}, nil
}

type unpacked struct {
	kv.DB
	dir *checkpoint
}

// Close deletes the database.
func (u unpacked) Close() error {
	defer u.dir.Drop()
	return u.DB.Close()
}
