package bucketmount

import (
	"cmp"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// Catalog notes what this node has seen of linked buckets. It is on disk because kernels keep any
// number of inodes, also while the daemon restarts. It is never synced, so Dir must be a new one
// after each boot. It costs nothing before its first use, and is safe for concurrent use.
type Catalog struct {
	FS  vfs.FS
	Dir string
	Log *slog.Logger

	db      atomic.Pointer[pebblekv.DB]
	opening sync.Mutex
	writing sync.Mutex
}

func (c *Catalog) open() (*pebblekv.DB, error) {
	if db := c.db.Load(); db != nil {
		return db, nil
	}
	c.opening.Lock()
	defer c.opening.Unlock()
	if db := c.db.Load(); db != nil {
		return db, nil
	}
	o := pebblekv.Options{WAL: true, CacheBytes: 2 << 20, MemtableBytes: 1 << 20, FS: unsyncedFS{c.FS}, Log: c.Log}
	db, err := pebblekv.Open(c.Dir, o)
	if err != nil && c.FS.RemoveAll(c.Dir) == nil { // the buckets can tell it all again
		db, err = pebblekv.Open(c.Dir, o)
	}
	c.db.Store(db)
	return db, err
}

// Close closes the database, if it was opened.
func (c *Catalog) Close() error {
	if db := c.db.Load(); db != nil {
		return db.Close()
	}
	return nil
}

// tx reads and changes records. Its first error sticks.
type tx struct {
	db      *pebblekv.DB
	changes map[string][]byte // nil deletes
	err     error
}

type fielder interface{ fields(*wire.Codec) }

func (tx *tx) get(key []byte, r fielder) bool {
	value, changed := tx.changes[string(key)]
	if !changed && tx.err == nil {
		value, _, tx.err = tx.db.Get(key)
	}
	if len(value) > 0 {
		tx.err = cmp.Or(tx.err, wire.Unmarshal(value, r.fields))
	}
	return len(value) > 0 && tx.err == nil
}

// put stores a record, or deletes it if r is nil.
func (tx *tx) put(key []byte, r fielder) {
	var value []byte
	if r != nil {
		var err error
		value, err = wire.Encode(r.fields)
		tx.err = cmp.Or(tx.err, err)
	}
	tx.changes[string(key)] = value
}

func (c *Catalog) read(f func(*tx)) error {
	db, err := c.open()
	if err != nil {
		return err
	}
	tx := &tx{db: db}
	f(tx)
	return tx.err
}

// update applies the changes of f together. On return they survive the end of the process.
func (c *Catalog) update(f func(*tx)) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.read(func(tx *tx) {
		tx.changes = map[string][]byte{}
		if f(tx); tx.err != nil {
			return
		}
		var b kv.Batch
		for key, value := range tx.changes {
			if value == nil {
				b.Delete([]byte(key))
			} else {
				b.Put([]byte(key), value)
			}
		}
		tx.err = tx.db.ApplySync(&b)
	})
}

// load reads a record that a caller has a handle for. Kinds: Stale.
func (c *Catalog) load(key []byte, r fielder) error {
	return c.read(func(tx *tx) {
		if !tx.get(key, r) && tx.err == nil {
			tx.err = honeyant.E(op, honeyant.Stale, "", errors.New("this machine does not know the handle"))
		}
	})
}

func (c *Catalog) inode(ino honeyant.Ino) (in inode, err error) {
	if !meta.IsLinked(ino) {
		return inode{Ino: ino, Root: ino}, nil
	}
	err = c.load(inodeKey(ino), &in)
	return in, err
}

func (c *Catalog) page(dir inode, number uint32) (*page, error) {
	p := new(page)
	return p, c.load(pageKey(dir.Ino, number), p)
}

// unsyncedFS leaves writes in the kernel's page cache, which outlives the process.
type unsyncedFS struct{ vfs.FS }

func (u unsyncedFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return unsynced(u.FS.Create(name, c))
}

func (u unsyncedFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return unsynced(u.FS.ReuseForWrite(from, to, c))
}

func (u unsyncedFS) OpenDir(name string) (vfs.File, error) { return unsynced(u.FS.OpenDir(name)) }

func unsynced(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error                { return nil }
func (unsyncedFile) SyncData() error            { return nil }
func (unsyncedFile) SyncTo(int64) (bool, error) { return false, nil }
