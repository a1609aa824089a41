// This file finds the files that a restore has brought back without all of their data.

package meta

import (
	"cmp"
	"context"
	"math"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// UnreadableBytes returns how many bytes of a file lie in chunks that are gone.
func UnreadableBytes(db kv.Reader, v honeyant.VolumeID, ino honeyant.Ino, gone func(*ChunkInfo) bool) (bytes uint64, _ error) {
	for op := (&Extents{Volume: v, Ino: ino, Length: math.MaxInt64}); ; {
		reply, _, err := Eval(db, Env{Level: wire.Newest}, op)
		if err != nil {
			return 0, err
		}
		r, lost := reply.(*ExtentsReply), map[honeyant.ChunkID]bool{}
		for _, ref := range r.Chunks { // which do not tell a damaged copy from a sound one
			var c record.Chunk
			raw, _, err := db.Get(record.ChunkKey(record.TabChunk, v, ref.ID))
			if err == nil && raw == nil { // it was rewritten and freed just now
				continue
			}
			if err = cmp.Or(err, wire.Unmarshal(raw, c.Fields)); err != nil {
				return 0, err
			}
			lost[ref.ID] = gone(&ChunkInfo{ID: ref.ID, Sum: ref.Sum, Replicas: c.Replicas})
		}
		for _, e := range r.Extents {
			if e.Inline == nil && lost[e.Chunk] {
				bytes += uint64(e.Length)
			}
		}
		if op.Offset = r.Until; op.Offset >= r.Attr.Size {
			return bytes, nil
		}
	}
}

// namesAtOnce is how many names a walk reads between two looks at its context.
const namesAtOnce = 1000

// WalkUnreadable calls each for the files below a directory, with the bytes that they have in
// chunks that are gone. It leaves out snapshots, the trash and files without chunks.
func WalkUnreadable(ctx context.Context, db kv.Reader, v honeyant.VolumeID, top honeyant.Ino, gone func(*ChunkInfo) bool, each func(f *WalkedFile, lost uint64)) (err error) {
	w := Walk{Volume: v, Top: top, Skip: func(i *record.Inode) bool { return i.Attr.Ino.InSnapshot() }}
	w.File = func(f *WalkedFile) bool {
		lost := uint64(0)
		f.Extents(func(c *ChunkInfo, length uint32) {
			if gone(c) {
				lost += uint64(length)
			}
		})
		each(f, lost)
		return true
	}
	for after := []byte(nil); ctx.Err() == nil; {
		if after, err = w.Run(db, after, namesAtOnce); err != nil || len(after) == 0 {
			return err
		}
	}
	return ctx.Err()
}
