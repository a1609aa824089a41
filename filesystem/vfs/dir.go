package vfs

import (
	"context"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// Entries per request. The first request is small, because many listings are short.
const (
	dirFirst = 128
	dirBatch = 1024
)

// Dir is an open directory. It is safe for concurrent use; reads are serialized.
type Dir struct {
	v   *Volume
	ino honeyant.Ino

	turn syncx.Turn // guards the fields below; held across requests

	entries []meta.DirEntry // fetched from the leader or the cache
	plus    bool            // entries include attributes
	at      int             // index of the next entry to emit
	eof     bool            // entries ends the directory
	cookie  uint64          // of the last entry emitted
	name    string          // its name, to distinguish equal cookies
	batch   uint32

	told    session.LossMark
	closing sync.Once
}

// Sync is fsync on a directory. On return, earlier changes to its entries are durable.
// It returns an error, once, if changes to the directory were lost since it was opened, or were
// lost earlier and never reported.
func (d *Dir) Sync(ctx context.Context) error { return d.sync(ctx, d.v.losses.TellSync) }

// SyncSinceOpen is Sync for a caller that answers only for the changes since the directory was
// opened. It leaves an earlier loss to the next Sync.
func (d *Dir) SyncSinceOpen(ctx context.Context) error { return d.sync(ctx, d.v.losses.Tell) }

func (d *Dir) sync(ctx context.Context, tell func(honeyant.Ino, *session.LossMark) error) error {
	ctx, cancel := d.v.o.within(ctx)
	defer cancel()
	if err := d.v.state.FlushFor(ctx, metacache.DurableChanges, 0); err != nil {
		return fault(ctx, "volume.SyncDir", "", err)
	}
	return tell(d.ino, &d.told)
}

// OpenDir opens a directory for reading. No request is made.
func (v *Volume) OpenDir(ctx context.Context, ino honeyant.Ino) (*Dir, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.dirs++
	d := &Dir{v: v, ino: ino, turn: syncx.New(1)}
	v.losses.Now(&d.told)
	return d, nil
}

// Ino returns the directory's inode number.
func (d *Dir) Ino() honeyant.Ino { return d.ino }

// Read calls emit for each entry after the one with the given cookie, except "." and "..". Cookie 0
// starts a new listing (rewinddir). If emit returns false, Read stops, and the next call repeats
// that entry. With plus, entries include attributes. An entry that exists during the whole listing
// is seen exactly once.
func (d *Dir) Read(ctx context.Context, cookie uint64, plus bool, emit func(meta.DirEntry) bool) error {
	ctx, cancel := d.v.o.within(ctx)
	defer cancel()
	if err := d.turn.Take(ctx); err != nil {
		return fault(ctx, "volume.ReadDir", "", err)
	}
	defer d.turn.Give()
	skip := d.seek(cookie, plus)
	for {
		for d.at < len(d.entries) {
			e := d.entries[d.at]
			seen := skip && e.Cookie == cookie
			// Hide snapshots from programs that walk the tree.
			if skip = false; seen || e.Ino.InSnapshot() && !d.ino.InSnapshot() {
				d.at++
				continue
			}
			if plus {
				e.Attr = d.v.inodes.seen(e.Attr)
			}
			if !emit(e) {
				return nil
			}
			d.at++
			d.cookie, d.name = e.Cookie, e.Name
		}
		if d.eof {
			return nil
		}
		if err := d.more(ctx, skip, cookie); err != nil {
			return err
		}
	}
}

// seek moves to the entry after the one with the given cookie. If that was not the last one
// emitted, other entries may share its cookie. The listing then restarts just before the cookie,
// and skip tells the caller to omit the first entry that has it.
func (d *Dir) seek(cookie uint64, plus bool) (skip bool) {
	if cookie != 0 && cookie == d.cookie && plus == d.plus {
		return false
	}
	known := cookie != 0 && cookie == d.cookie // only plus changed
	d.entries, d.at, d.eof, d.plus = nil, 0, false, plus
	if known {
		return false
	}
	d.cookie, d.name, d.batch = cookie, "", dirFirst
	return cookie != 0
}

// more fetches the next batch of entries.
func (d *Dir) more(ctx context.Context, skip bool, cookie uint64) error {
	op := &meta.ReadDir{Volume: d.v.o.Volume, Dir: d.ino, Cookie: d.cookie, After: d.name, Plus: d.plus, Limit: max(d.batch, dirFirst)}
	if skip && cookie > 0 {
		op.Cookie, op.After = cookie-1, ""
	}
	if n := len(d.entries); n > 0 {
		op.Cookie, op.After = d.entries[n-1].Cookie, d.entries[n-1].Name
	}
	r, err := ask(ctx, d.v.client, "volume.ReadDir", op)
	if err != nil {
		return err
	}
	d.batch = dirBatch
	d.entries, d.at, d.eof = r.Entries, 0, r.EOF || len(r.Entries) == 0
	return nil
}

// Close closes the directory. It is idempotent.
func (d *Dir) Close() {
	d.closing.Do(func() {
		d.v.mu.Lock()
		defer d.v.mu.Unlock()
		d.v.dirs--
	})
}
