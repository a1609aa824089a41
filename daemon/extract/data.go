package extract

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/transfer"
	"github.com/honeyant/honeyant/filesystem/vfs/extents"
	"github.com/honeyant/honeyant/meta"
)

// maxRead bounds one read of a chunk. Package transfer asks for no more at once.
const maxRead = 1 << 20

// NextData implements transfer.Archive.
func (t *Tree) NextData(ctx context.Context, file *transfer.Entry, off int64) (int64, error) {
	r, err := meta.Do(ctx, t.state, &meta.Seek{Volume: volume, Ino: honeyant.Ino(file.Ino), Offset: uint64(off)})
	if errors.Is(err, honeyant.NoDevice) { // ENXIO, as in lseek(2)
		return file.Size, nil
	}
	if err != nil {
		return 0, err
	}
	return int64(r.Offset), nil
}

// piece is a part of a buffer, and where in a chunk its bytes are.
type piece struct {
	to  []byte
	off uint32
}

func (p piece) end() uint32 { return p.off + uint32(len(p.to)) }

// ReadAt implements transfer.Archive.
func (t *Tree) ReadAt(ctx context.Context, file *transfer.Entry, p []byte, off int64) error {
	end := off + int64(len(p))
	for at := off; at < end; {
		r, err := meta.Do(ctx, t.state, &meta.Extents{Volume: volume, Ino: honeyant.Ino(file.Ino), Offset: uint64(at), Length: uint64(end - at)})
		if err != nil {
			return err
		}
		pieces := map[honeyant.ChunkID][]piece{}
		for _, e := range r.Extents {
			e = extents.Cut(e, max(at, int64(e.Offset)), min(end, int64(e.End())))
			to := p[int64(e.Offset)-off:][:e.Length]
			if e.Inline != nil {
				copy(to, e.Inline)
			} else {
				pieces[e.Chunk] = append(pieces[e.Chunk], piece{to, e.ChunkOffset})
			}
		}
		for _, ref := range r.Chunks {
			if err := t.readPieces(ctx, ref, pieces[ref.ID]); err != nil {
				return err
			}
		}
		at = int64(r.Until)
	}
	return nil
}

// readPieces reads neighbours together, or each page of a database would cost a request.
func (t *Tree) readPieces(ctx context.Context, ref honeyant.ChunkRef, all []piece) error {
	slices.SortFunc(all, func(a, b piece) int { return cmp.Compare(a.off, b.off) })
	for len(all) > 0 {
		from, end := all[0].off, all[0].end()
		n := 1
		for n < len(all) && all[n].off <= end+honeyant.FrameSize && all[n].end()-from <= maxRead {
			end = max(end, all[n].end())
			n++
		}
		data := make([]byte, end-from)
		if err := t.chunks(ctx, ref, data, from); err != nil {
			return explain(err)
		}
		for _, p := range all[:n] {
			copy(p.to, data[p.off-from:])
		}
		all = all[n:]
	}
	return nil
}

// explain tells data that is gone from an error that ends the copy, so that it can be resumed.
func explain(err error) error {
	switch {
	case errors.Is(err, honeyant.Unavailable):
		return err
	case errors.Is(err, honeyant.Corrupt):
		return errors.New("its data cannot be read: " + honeyant.Plain(err))
	case errors.Is(err, honeyant.NotExist), errors.Is(err, honeyant.Stale):
		return errors.New("the far place lacks its data")
	}
	return honeyant.E("", honeyant.Unavailable, "", err)
}
