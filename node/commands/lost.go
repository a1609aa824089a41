package commands

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/maintenance"
	"github.com/honeyant/honeyant/meta"
)

// Lost files; all of this runs on the leader. No record leads from a chunk to its files, so they
// are found by a walk, and only if something is lost.

const (
	walkAtOnce    = 20_000    // names that one call looks at
	lostPageBytes = 256 << 10 // of the paths in one answer
)

// lostName is where a lost file is.
type lostName struct {
	ino, parent honeyant.Ino
	name        string
}

// findLost returns a page of lost files. Those in snapshots and the trash count only with past, and
// only until their chunks are given up.
func (fc *fsckCommands) findLost(after []byte, past bool) (page admin.LostPage, names []lostName, err error) {
	m, size := fc.tracker.Map(), 0
	if m == nil {
		return page, nil, errNewLeader("")
	}
	w := meta.Walk{Volume: honeyant.MainVolume, Top: honeyant.RootIno}
	w.Skip = func(i *meta.Inode) bool { return i.Attr.Ino.InSnapshot() && !past }
	w.File = func(f *meta.WalkedFile) bool {
		lost := uint64(0)
		f.Extents(func(c *meta.ChunkInfo, length uint32) {
			if maintenance.Gone(m, c) && !(c.GivenUp() && f.Attr.Ino.InSnapshot()) {
				lost += uint64(length)
			}
		})
		if lost > 0 {
			one := admin.LostFile{Path: f.Path(), SizeBytes: f.Attr.Size, LostBytes: lost}
			page.Files, names = append(page.Files, one), append(names, lostName{f.Attr.Ino, f.Parent, f.Name})
			size += len(one.Path) + 64
		}
		return size < lostPageBytes
	}
	page.Next, err = w.Run(fc.state.View(), after, walkAtOnce)
	return page, names, err
}

func (fc *fsckCommands) listLost(_ context.Context, req admin.LostRequest) (admin.LostPage, error) {
	page, _, err := fc.findLost(req.After, req.Chunks > 0)
	return page, err
}

// checkLosses adds what is lost to a report, with the first page of files that has any.
func (fc *fsckCommands) checkLosses(ctx context.Context, s *maintenance.Service, r *admin.FsckReport) error {
	l, err := s.Losses(ctx, fc.tracker.Map())
	if r.LostChunks, r.ShortChunks = l.Gone, l.Short; err != nil || l.Gone+l.GivenUp == 0 {
		return err
	}
	for ctx.Err() == nil {
		page, _, err := fc.findLost(r.MoreLost, l.Gone > 0)
		if r.LostFiles, r.MoreLost = page.Files, page.Next; err != nil || len(page.Files) > 0 || len(page.Next) == 0 {
			return err
		}
	}
	return context.Cause(ctx)
}

// giveUpLost deletes a page of lost files. After the last one it gives up their chunks.
func (fc *fsckCommands) giveUpLost(ctx context.Context, req admin.LostRequest) (admin.LostPage, error) {
	s, err := jobsOf(fc.leading)
	if err != nil {
		return admin.LostPage{}, err
	}
	page, names, err := fc.findLost(req.After, false)
	if err != nil || len(names) == 0 && len(page.Next) > 0 {
		return page, err
	}
	m := fc.tracker.Map()
	switch l, err := s.Losses(ctx, m); {
	case err != nil:
		return page, err
	case l.Missing != 0:
		return page, honeyant.E("node.giveUp", honeyant.Conflict, "", fmt.Errorf("the missing store %s may still hold the data; bring its disk back, or remove it first: honeyant store rm %s", l.Missing, l.Missing))
	case l.Gone > req.Chunks:
		return page, honeyant.E("node.giveUp", honeyant.Conflict, "", errors.New("more data was lost since the check; run honeyant fsck again"))
	}
	if page.Files, err = fc.deleteLost(ctx, page.Files, names); err != nil || len(page.Next) > 0 {
		return page, err
	}
	return page, s.GiveUp(ctx, m)
}

// deleteLost deletes names as a program does, so that the trash keeps what is left of the files. It
// returns those that were still there.
func (fc *fsckCommands) deleteLost(ctx context.Context, files []admin.LostFile, names []lostName) (deleted []admin.LostFile, err error) {
	v, err := fc.mounts.Use(ctx)
	if err != nil {
		return nil, err
	}
	for i, one := range names {
		attr, err := v.Lookup(ctx, one.parent, one.name)
		if err == nil && attr.Ino == one.ino {
			if err = v.Unlink(ctx, one.parent, one.name); err == nil {
				deleted = append(deleted, files[i])
			}
		}
		if err != nil && !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.Stale) {
			return deleted, err
		}
	}
	return deleted, v.Sync(ctx)
}
