package drill

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
)

const (
	walkStep    = 1000    // names between two rests
	answerBytes = 2 << 20 // of the lost files in one report, which a node may have to forward
)

// nameFiles sorts the files that have a marked chunk.
func (c *check) nameFiles(ctx context.Context) error {
	if c.marked == [fates]uint64{found: c.marked[found]} {
		return nil
	}
	err := c.walk(ctx, "looking for the files", c.report.Inodes, func(i *record.Inode) bool { return i.Attr.Ino.InSnapshot() })
	if err != nil {
		return err
	}
	// Snapshots may have many times the names of the tree, so only a loss is worth their walk.
	return c.walk(ctx, "looking in snapshots and the trash", 0, func(i *record.Inode) bool {
		return !i.Attr.Ino.InSnapshot() || c.marked[missing] == 0 && (c.marked[dead] == 0 || c.replaced)
	})
}

func (c *check) walk(ctx context.Context, stage string, total uint64, skip func(*record.Inode) bool) error {
	var failed error
	w := meta.Walk{Volume: honeyant.MainVolume, Top: honeyant.RootIno, Skip: skip, File: func(f *meta.WalkedFile) bool {
		failed = c.sortFile(ctx, f)
		return failed == nil
	}}
	var after []byte
	for done := uint64(walkStep); ; done += walkStep {
		list, err := backup.Summary(ctx, c.Applied)
		if err != nil {
			return err
		}
		newest := list.NewestAt(c.place)
		c.replaced = newest != nil && newest.Number > c.report.Backup
		if after, err = w.Run(c.then, after, walkStep); err != nil || failed != nil || len(after) == 0 {
			return cmp.Or(failed, err)
		}
		if err := c.advance(ctx, stage, done, total); err != nil {
			return err
		}
	}
}

// sortFile counts a file under the worst that a restore would do to it. Of snapshots and the trash
// only the lost files count.
func (c *check) sortFile(ctx context.Context, f *meta.WalkedFile) (err error) {
	var bytes [fates]uint64
	f.Extents(func(chunk *meta.ChunkInfo, length uint32) {
		mark, marked, failed := c.then.Get(markKey(chunk.ID))
		if err = cmp.Or(err, failed); marked {
			bytes[mark[0]] += uint64(length)
		}
	})
	if err != nil || bytes == [fates]uint64{} {
		return err
	}
	r := &c.report
	count := &r.NotCovered
	if bytes != [fates]uint64{uncovered: bytes[uncovered]} {
		deleted, changed, err := c.since(ctx, f.Attr.Ino)
		switch {
		case err != nil:
			return err
		// A dead chunk of an unchanged file was rewritten by the colony. That may delete it once a
		// newer backup names the new one.
		case !deleted && (bytes[missing] > 0 || bytes[dead] > 0 && !changed && !c.replaced):
			c.lose(api.LostFile{Path: f.Path(), SizeBytes: f.Attr.Size, LostBytes: bytes[missing] + bytes[dead]})
			return nil
		case changed || bytes[unchecked]+bytes[pending] == 0:
			count = &r.Changed
		case bytes[unchecked] > 0:
			count = &r.Unchecked
		default:
			count = &r.Pending
		}
	}
	if !f.Attr.Ino.InSnapshot() {
		*count++
	}
	return nil
}

func (c *check) lose(f api.LostFile) {
	if c.report.Lost++; c.room > 0 {
		encoded, _ := json.Marshal(f) // it cannot fail
		c.report.LostFiles, c.room = append(c.report.LostFiles, f), c.room-len(encoded)
	}
}

// since reports whether a file was deleted since the backup, and whether that or a write has
// changed its content. A new name, mode or owner is no such change.
func (c *check) since(ctx context.Context, ino honeyant.Ino) (deleted, changed bool, err error) {
	if ino.InSnapshot() {
		r, err := meta.Do(ctx, c.Applied, &meta.GetAttr{Volume: honeyant.MainVolume, Ino: ino})
		if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Stale) || err == nil && r.Attr.Nlink == 0 {
			return true, true, nil
		}
		return false, false, err
	}
	live := c.View()
	then, failed := inode(c.then, ino)
	now, err := inode(live, ino)
	switch err = cmp.Or(failed, err); {
	case err != nil || now.Attr.Nlink == 0:
		return true, true, err
	case now.Attr.Version == then.Attr.Version:
		return false, false, nil
	case now.Data != then.Data || now.Attr.Size != then.Attr.Size || now.Covered != then.Covered:
		return false, true, nil
	}
	// Programs can set the mtime back, but each write leaves an extent with a newer version.
	extents := record.DataKey(record.TabExtent, honeyant.MainVolume, now.Data)
	err = live.Scan(extents, kv.PrefixEnd(extents), func(_, value []byte) bool {
		var e record.Extent
		failed = wire.Unmarshal(value, e.Fields)
		changed = e.Version > then.Attr.Version
		return failed == nil && !changed
	})
	return false, changed, cmp.Or(err, failed)
}

// inode returns the zero value for one that is absent.
func inode(db kv.Reader, ino honeyant.Ino) (i record.Inode, err error) {
	raw, ok, err := db.Get(record.InoKey(record.TabInode, honeyant.MainVolume, ino))
	if ok {
		err = wire.Unmarshal(raw, i.Fields)
	}
	return i, err
}
