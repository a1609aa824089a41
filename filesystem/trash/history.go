// The drive shows what the trash has of one path as its earlier versions, and reads them in
// honeyant.TrashDir. Its users have rights to a directory, and the trash follows renames. So an
// entry is listed only if it was deleted below that directory's path, from a directory that still
// lies in it: moving a folder to somebody does not give him what was deleted from it before.

package trash

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	// A page of a history has so many entries, and so many bytes of their paths.
	historyEntries = 1000
	historyBytes   = 256 << 10
	// historyShows bounds the batches of new entries that one request gives their places.
	historyShows = 16
)

// History answers a query about a path below the directory q.Dir.
func (b Bin) History(ctx context.Context, q record.TrashQuery) (record.TrashPage, error) {
	dir := clean(q.Dir)
	at := path.Join(dir, clean(q.Name))
	if q.ID == 0 {
		if err := b.settle(ctx, at); err != nil {
			return record.TrashPage{}, err
		}
	}
	top, _, err := b.walk(ctx, dir)
	if err != nil {
		return record.TrashPage{}, err
	}
	f, err := b.find(ctx, at, below(at))
	if err != nil {
		return record.TrashPage{}, err
	}
	h := historian{finder: f, dir: dir, inside: map[honeyant.Ino]bool{top.Ino: true, 0: false}}
	ids, err := h.choose(ctx, at, q)
	if err != nil {
		return record.TrashPage{}, err
	}
	slices.SortFunc(ids, func(a, b uint64) int { return cmp.Compare(b, a) })
	ids = slices.DeleteFunc(ids, func(id uint64) bool { return q.Before != 0 && id >= q.Before })
	return h.page(ctx, ids)
}

// A historian answers one query.
type historian struct {
	*finder
	dir    string
	inside map[honeyant.Ino]bool // whether a directory lies in dir
}

// choose returns the IDs that a query is about.
func (h *historian) choose(ctx context.Context, at string, q record.TrashQuery) (ids []uint64, err error) {
	if !q.Contents {
		for it := range h.at(ctx, at) {
			if q.ID == 0 || q.ID == it.id {
				ids = append(ids, it.id)
			}
		}
		return ids, h.err
	}
	list, err := h.Deletions(ctx, q.Dir, q.Name)
	if err != nil {
		return nil, err
	}
	n := slices.IndexFunc(list, func(d *Deletion) bool { return d.ID == q.ID })
	var folder record.Deleted
	if n < 0 || !h.load(record.DeletedKey(h.Volume, q.ID), folder.Fields, &h.err) || !h.admits(&folder) {
		return nil, cmp.Or[error](h.err, honeyant.E("", honeyant.NotExist, "", errors.New("it is no longer in the trash")))
	}
	if list[n].partial {
		return nil, honeyant.E("", honeyant.Conflict, "", errors.New("it is too large to be shown here; use `honeyant restore PATH`"))
	}
	taken := map[string]bool{}
	for _, id := range list[n].entries { // the newest first
		var d record.Deleted
		if h.load(record.DeletedKey(h.Volume, id), d.Fields, &h.err) && d.Origin != nil && d.Origin.Parent == folder.Ino && !taken[path.Base(d.Path)] {
			taken[path.Base(d.Path)] = true
			ids = append(ids, id)
		}
	}
	return ids, h.err
}

// admits reports whether an entry was deleted in h.dir.
func (h *historian) admits(d *record.Deleted) bool {
	return h.dir == "/" || within(d.Path, h.dir) && d.Origin != nil && h.holds(d.Origin.Parent)
}

func (h *historian) holds(dir honeyant.Ino) bool {
	if inside, known := h.inside[dir]; known {
		return inside
	}
	h.inside[dir] = false // deleted directories may form a circle
	i, ok := h.places.directory(dir)
	inside := ok && h.holds(i.Parent)
	h.inside[dir] = inside
	return inside
}

// page describes the first entries of ids, which are sorted with the newest first.
func (h *historian) page(ctx context.Context, ids []uint64) (p record.TrashPage, err error) {
	shown := h.state.Shown
	for n := 0; n < historyShows && len(ids) > 0 && shown < ids[0]; n++ {
		if _, err := h.Meta.Do(ctx, &meta.ShowTrash{Volume: h.Volume}); err != nil {
			return p, err
		}
		s, err := h.Status()
		if err != nil {
			return p, err
		}
		shown = s.Shown
	}
	size := 0
	for n, id := range ids {
		if len(p.Entries) == historyEntries || size >= historyBytes {
			p.Next = ids[n-1]
			break
		}
		var d record.Deleted
		if !h.load(record.DeletedKey(h.Volume, id), d.Fields, &h.err) || !h.admits(&d) {
			continue
		}
		e := h.describe(id, &d)
		p.Behind = p.Behind || id > shown
		p.Entries = append(p.Entries, e)
		size += len(e.Name) + len(e.Place)
	}
	return p, h.err
}

func (h *historian) describe(id uint64, d *record.Deleted) record.TrashedVersion {
	e := record.TrashedVersion{ID: id, Name: parse.EscapePath(path.Base(d.Path)), Dir: d.IsDir(), Ino: uint64(d.Ino), UID: d.UID, Size: int64(d.Size), Deleted: d.At.Std().UnixMilli()}
	if d.Origin != nil {
		e.Seconds, e.Nanoseconds = d.Origin.Mtime.Sec, int64(d.Origin.Mtime.Nsec)
	}
	if dir := h.places.present(d.Dir); dir != "" && d.Mode&honeyant.ModeType == honeyant.ModeFile {
		e.Place = parse.EscapePath(path.Join(dir, d.Name))
	}
	return e
}

// Retention returns how long the trash would keep the file at a path for History; 0 if not at all.
func (b Bin) Retention(ctx context.Context, at string) (time.Duration, error) {
	at = clean(at)
	file, found, err1 := b.walk(ctx, at)
	dir, _, err2 := b.walk(ctx, path.Dir(at))
	s, err3 := b.Status()
	err := cmp.Or(err1, err2, err3)
	var i record.Inode
	if err != nil || !found || s.Used.Files+s.Dirs >= s.MaxFiles || !b.load(record.InoKey(record.TabInode, b.Volume, file.Ino), i.Fields, &err) {
		return 0, err
	}
	seconds := i.Retention
	for up := dir.Ino; seconds == 0; up = i.Parent {
		i = record.Inode{}
		if !b.load(record.InoKey(record.TabInode, b.Volume, up), i.Fields, &err) {
			return 0, err
		}
		seconds = i.Retention
		if seconds == 0 && up == honeyant.RootIno {
			return meta.DefaultRetention, nil
		}
	}
	return time.Duration(max(seconds, 0)) * time.Second, nil
}
