package vfs

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// List returns up to limit entries of a directory whose cookies are above cookie, with their
// attributes. It is for front ends whose clients keep no directory open.
func (v *Volume) List(ctx context.Context, dir honeyant.Ino, cookie uint64, limit int) (entries []meta.DirEntry, eof bool, err error) {
	r, err := ask(ctx, v.client, "volume.List", &meta.ReadDir{Volume: v.o.Volume, Dir: dir, Cookie: cookie, Plus: true, Limit: uint32(min(limit, dirBatch))})
	if err != nil {
		return nil, false, err
	}
	entries = make([]meta.DirEntry, 0, len(r.Entries))
	for _, e := range r.Entries {
		if !e.Ino.InSnapshot() || dir.InSnapshot() { // as in Dir.Read
			e.Attr = v.inodes.seen(e.Attr)
			entries = append(entries, e)
		}
	}
	return entries, r.EOF || len(r.Entries) == 0, nil
}

// Session returns the session that holds the volume's locks, or 0 while there is none. When it
// changes, all locks are lost.
func (v *Volume) Session() honeyant.SessionID {
	return v.client.session()
}

// Incarnation returns the incarnation of the colony's metadata. It rises with each restore from a
// backup or forced promotion.
func (v *Volume) Incarnation() uint32 { return v.link.Current().Meta.Incarnation() }
