package trash

import (
	"cmp"
	"context"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// A finder reads the entries that the caller may see, in the order of their paths and then of their
// IDs. A position in that order is a record.Numbered.
//
// It reads the index a page at a time. A trash from before level 4 has none until the job has
// begun one. Such a trash is small, so the finder holds all that it may be asked for.
type finder struct {
	Bin
	state  record.Trash
	wanted func(path string) bool
	places *renameTracker
	all    []item // if there is no index
	err    error  // the first; nothing is found after it
}

// find returns a finder for what is at, below, above or beside a path.
func (b Bin) find(ctx context.Context, top string, wanted func(path string) bool) (*finder, error) {
	s, err := b.catchUp(ctx)
	if err != nil {
		return nil, err
	}
	f := &finder{Bin: b, state: s, wanted: wanted}
	f.places = &renameTracker{Bin: b, failed: &f.err}
	if f.places.findMoves(top, s.Index.On); !s.Index.On {
		f.fail(b.scan(record.TabDeleted, func(id uint64, d *record.Deleted) bool {
			if at := f.places.pathOf(id, d, wanted); wanted(at) && b.shows(d) {
				f.all = append(f.all, itemOf(id, d, at))
			}
			return true
		}))
		slices.SortStableFunc(f.all, func(a, b item) int { return cmp.Compare(a.path, b.path) })
	}
	return f, f.err
}

func (f *finder) fail(err error) { f.err = cmp.Or(f.err, err) }

// catchUp adds to the index what the job has not yet added, and returns the state after that.
func (b Bin) catchUp(ctx context.Context) (record.Trash, error) {
	s, err := b.Status()
	for first, last := s.Index.Last, s.Last; err == nil && s.Index.On && s.Index.Last < last; {
		job.Tell(ctx, "sorting new deletions", s.Index.Last-first, last-first)
		if _, err = b.Meta.Do(ctx, &meta.IndexTrash{Volume: b.Volume}); err == nil {
			s, err = b.Status()
		}
	}
	return s, err
}

// at returns the entries of one path.
func (f *finder) at(ctx context.Context, path string) iter.Seq[item] {
	return f.between(ctx, path+"\x00", path+"\x01")
}

// tree returns the entries at and below a path, from a position on.
func (f *finder) tree(ctx context.Context, top, from string) iter.Seq[item] {
	return func(yield func(item) bool) {
		for _, part := range []string{top + "\x00", asDir(top)} {
			for it := range f.between(ctx, max(from, part), end(part)) {
				if !yield(it) {
					return
				}
			}
		}
	}
}

// asDir returns the prefix of the paths below a directory.
func asDir(at string) string { return strings.TrimSuffix(at, "/") + "/" }

// end returns the first position after all that have a prefix.
func end(prefix string) string { return string(kv.PrefixEnd([]byte(prefix))) }

// between returns the entries from position lo up to hi.
func (f *finder) between(ctx context.Context, lo, hi string) iter.Seq[item] {
	return func(yield func(item) bool) {
		n, _ := slices.BinarySearchFunc(f.all, lo, func(it item, lo string) int { return cmp.Compare(it.position(), lo) })
		for ; n < len(f.all) && f.all[n].position() < hi; n++ {
			if !yield(f.all[n]) {
				return
			}
		}
		for from := lo; f.state.Index.On && from < hi; {
			if f.fail(ctx.Err()); f.err != nil {
				return
			}
			var page []string
			page, from = f.page(from, hi)
			for _, position := range page {
				if it, ok := f.item(position); ok && !yield(it) {
					return
				}
			}
		}
	}
}

// item loads an entry, if it belongs at that position.
func (f *finder) item(position string) (it item, ok bool) {
	var d record.Deleted
	at, id := record.SplitNumbered(position)
	if !f.load(record.DeletedKey(f.Volume, id), d.Fields, &f.err) || !f.shows(&d) || f.places.pathOf(id, &d, f.wanted) != at {
		return it, false
	}
	return itemOf(id, &d, at), f.err == nil
}

// pageSize bounds the positions that are read at once.
const pageSize = 256

// page returns the positions from lo up to next, which is at most hi. An entry in a renamed
// directory has one for each of its paths.
func (f *finder) page(lo, hi string) (page []string, next string) {
	next = hi
	read := func(m move) {
		from, to, left := max(lo, m.to), min(next, end(m.to)), pageSize
		if from >= to {
			return
		}
		f.fail(record.ScanTrashIndex(f.State, f.key(record.TrashByPath, m.back(from)), f.key(record.TrashByPath, m.back(to)), func(k, value []byte) bool {
			var owners record.TrashOwners
			if f.As != nil && wire.Unmarshal(value, owners.Fields) == nil && !owners.Has(f.As.UID) {
				return true
			}
			page = append(page, m.to+string(k[record.TrashIndexHead+len(m.from):]))
			if left--; left == 0 {
				next = page[len(page)-1] + "\x00"
			}
			return left > 0
		}))
		if len(page) > 2*pageSize {
			slices.Sort(page)
			if page = slices.Compact(page); len(page) > pageSize {
				page, next = page[:pageSize], min(next, page[pageSize])
			}
		}
	}
	read(move{from: "/", to: "/"})
	for m := range f.places.movesTo(lo) {
		if m.to >= next {
			break
		}
		read(m)
	}
	slices.Sort(page)
	return slices.DeleteFunc(slices.Compact(page), func(position string) bool { return position >= next }), next
}

func (b Bin) key(kind byte, rest string) []byte { return record.TrashIndexKey(b.Volume, kind, rest) }

// notes visits the notes of a kind whose keys go on with a prefix.
func (b Bin) notes(kind byte, prefix string, fn func(rest string, n *record.TrashNote)) error {
	var n record.TrashNote
	var damaged error
	first := b.key(kind, prefix)
	err := record.ScanTrashIndex(b.State, first, kv.PrefixEnd(first), func(k, value []byte) bool {
		if damaged = wire.Unmarshal(value, n.Fields); damaged == nil {
			fn(string(k[record.TrashIndexHead:]), &n)
		}
		return damaged == nil
	})
	return cmp.Or(err, damaged)
}

// lost returns at least how many entries at and below a directory have left early, of those that
// were deleted in a time. It is given in Unix nanoseconds.
func (f *finder) lost(top string, from, until int64) (files uint64) {
	top = asDir(top)
	dirs := []string{top}
	for _, m := range f.places.moves {
		dirs = append(dirs, m.back(max(top, m.to)))
	}
	slices.Sort(dirs)
	done := "\x00"
	for _, dir := range dirs {
		if strings.HasPrefix(dir, done) {
			continue
		}
		done = dir
		f.fail(f.notes(record.NoteLoss, dir, func(rest string, n *record.TrashNote) {
			_, uid := record.SplitNumbered(rest)
			if n.Last >= from && n.First <= until && (f.As == nil || (record.TrashOwners{UID: uint32(uid), ParentUID: n.ParentUID}).Has(f.As.UID)) {
				files += n.Files
			}
		}))
	}
	return files
}

// above returns the directories above a path or position, each with its slash, the nearest first.
func above(at string) iter.Seq[string] {
	return func(yield func(string) bool) {
		dir, _, _ := strings.Cut(at, "\x00")
		for dir, _ = path.Split(dir); dir != "" && yield(dir); {
			dir, _ = path.Split(dir[:len(dir)-1])
		}
	}
}
