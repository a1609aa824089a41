package handlers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// Lost files; all of this runs on the leader. No record leads from a chunk to its files, so they
// are found by a walk, and only if something is lost.

const (
	walkAtOnce    = 20_000    // names that one call looks at
	walkStep      = 200       // names between two looks at the clock
	lostPageBytes = 256 << 10 // of the paths in one answer
)

// walkTime ends a page early on a slow disk, so that the call does not meet its deadline.
const walkTime = 10 * time.Second

// walkPage runs a walk for one answer: walkAtOnce names, or until walkTime is over or it is full.
func walkPage(w *meta.Walk, db kv.Reader, after []byte, full func() bool) (next []byte, err error) {
	began := time.Now()
	for range walkAtOnce / walkStep {
		if after, err = w.Run(db, after, walkStep); err != nil || len(after) == 0 || full() || time.Since(began) > walkTime {
			break
		}
	}
	return after, err
}

// lostName is where a lost file is.
type lostName struct {
	ino, parent honeyant.Ino
	name        string
	tree        honeyant.TreeID
}

// findLost returns a page of lost files. Those in snapshots and the trash count only with past, and
// only until their chunks are given up.
func (fc *fsckCommands) findLost(after []byte, past bool) (page api.LostPage, names []lostName, err error) {
	m, size := fc.tracker.Map(), 0
	if m == nil {
		return page, nil, errNewLeader("")
	}
	w := meta.Walk{Volume: honeyant.MainVolume, Top: honeyant.RootIno}
	w.Skip = func(i *record.Inode) bool { return i.Attr.Ino.InSnapshot() && !past }
	w.File = func(f *meta.WalkedFile) bool {
		lost := uint64(0)
		f.Extents(func(c *meta.ChunkInfo, length uint32) {
			if maintenance.Gone(m, c) && !(c.GivenUp() && f.Attr.Ino.InSnapshot()) {
				lost += uint64(length)
			}
		})
		if lost > 0 {
			one := api.LostFile{Path: f.Path(), SizeBytes: f.Attr.Size, LostBytes: lost}
			page.Files, names = append(page.Files, one), append(names, lostName{f.Attr.Ino, f.Parent, f.Name, f.Attr.Tree})
			size += len(one.Path) + 64
		}
		return size < lostPageBytes
	}
	page.Next, err = walkPage(&w, fc.state.View(), after, func() bool { return size >= lostPageBytes })
	return page, names, err
}

func (fc *fsckCommands) listLost(_ context.Context, req api.LostRequest) (api.LostPage, error) {
	page, _, err := fc.findLost(req.After, req.Chunks > 0)
	return page, err
}

// checkLosses adds what is lost to a report, with the first page of files that has any.
func (fc *fsckCommands) checkLosses(ctx context.Context, s *maintenance.Service, r *api.FsckReport) error {
	m := fc.tracker.Map()
	if m == nil {
		return errNewLeader("")
	}
	job.Tell(ctx, "counting copies", 0, 0)
	l, err := s.Losses(ctx, m)
	if err == nil && l.Gone > 0 {
		l, err = rereadLost(ctx, s, m, r)
	}
	if r.LostChunks, r.ShortChunks = l.Gone, l.Short; err != nil || l.Gone+l.GivenUp == 0 {
		return err
	}
	for pages := uint64(0); ctx.Err() == nil; pages++ {
		job.Tell(ctx, "looking for lost files", pages*walkAtOnce, 0)
		page, _, err := fc.findLost(r.MoreLost, l.Gone > 0)
		if r.LostFiles, r.MoreLost = page.Files, page.Next; err != nil || len(page.Files) > 0 || len(page.Next) == 0 {
			return err
		}
	}
	return context.Cause(ctx)
}

// rereadLost counts the losses after reading their damaged copies again, and adds to a report why
// some may come back.
func rereadLost(ctx context.Context, s *maintenance.Service, m *honeyant.Map, r *api.FsckReport) (maintenance.Losses, error) {
	job.Tell(ctx, "reading damaged copies again", 0, 0)
	unproven, err := s.Reread(ctx, m)
	if err != nil {
		return maintenance.Losses{}, err
	}
	l, err := s.Losses(ctx, m)
	if l.Gone > 0 {
		for _, id := range unproven {
			r.Unproven = append(r.Unproven, unprovenText(m, id))
		}
	}
	return l, err
}

// giveUpLost puts a page of lost files on record, and deletes the live ones. After the last page it
// gives up their chunks.
func (fc *fsckCommands) giveUpLost(ctx context.Context, req api.LostRequest) (api.LostPage, error) {
	s, err := jobsOf(fc.leading)
	if err != nil {
		return api.LostPage{}, err
	}
	if m := fc.tracker.Map(); m != nil && len(req.After) == 0 { // the check may be long ago
		if _, err := s.Reread(ctx, m); err != nil {
			return api.LostPage{}, err
		}
	}
	page, names, err := fc.findLost(req.After, req.Chunks > 0)
	if err != nil || len(names) == 0 && len(page.Next) > 0 {
		return page, err
	}
	m := fc.tracker.Map()
	if m == nil {
		return page, errNewLeader("")
	}
	between := len(req.After) > 0 && len(page.Next) > 0
	switch l, err := fc.counted.get(m, between, func() (maintenance.Losses, error) { return s.Losses(ctx, m) }); {
	case err != nil:
		return page, err
	case l.Missing != 0:
		return page, honeyant.E("node.giveUp", honeyant.Conflict, "", fmt.Errorf("the missing store %s may still hold the data; bring its disk back, or remove it first: honeyant store rm %s", l.Missing, l.Missing))
	case l.Gone > req.Chunks:
		return page, honeyant.E("node.giveUp", honeyant.Conflict, "", errors.New("more data was lost since the check; run honeyant fsck again"))
	}
	if err := fc.mayDelete(ctx, names); err != nil {
		return page, err
	}
	var given []record.Loss
	for _, f := range page.Files {
		given = append(given, record.Loss{Kind: record.LossFile, Path: f.Path, Bytes: f.LostBytes, Detail: "it had data without a sound copy, and was given up"})
	}
	if err := fc.losses.book.Record(ctx, given...); err != nil {
		return page, err
	}
	if page.Files, err = fc.deleteLost(ctx, page.Files, names); err != nil || len(page.Next) > 0 {
		return page, err
	}
	return page, s.GiveUp(ctx, m)
}

// mayDelete fails if an owner keeps this machine from deleting one of the files. They must not go
// on record as given up then.
func (fc *fsckCommands) mayDelete(ctx context.Context, names []lostName) error {
	owners, err := meta.Do(ctx, fc.direct, &meta.ListOwners{Volume: honeyant.MainVolume, Paths: true})
	if err != nil {
		return err
	}
	for _, one := range names {
		o := owners.ByID(one.tree)
		if one.ino.InSnapshot() || o.Admits(fc.losses.self) {
			continue
		}
		why := errors.New("this directory has lost files, and was taken from the leader's machine; run `honeyant owner rm` on it first")
		if o.Node != 0 {
			why = fmt.Errorf("this directory has lost files, and %s owns it; first delete them there, or run `honeyant owner release` there. "+
				"If that machine is gone, run `honeyant owner take` on another", o.Who())
		}
		return honeyant.E("node.giveUp", honeyant.Conflict, o.Path, why)
	}
	return nil
}

// lossCount remembers the last count of losses. A count reads all chunks, so one for each page of
// lost files would be quadratic.
type lossCount struct {
	mu     sync.Mutex
	losses maintenance.Losses
	stores string // the ones that were gone or missing
	until  time.Time
}

// countShare is how many times its own duration a count stays in use.
const countShare = 10

// get counts, unless an old count may serve, is recent, and no store has gone or come since.
func (c *lossCount) get(m *honeyant.Map, old bool, count func() (maintenance.Losses, error)) (maintenance.Losses, error) {
	stores := ""
	for _, s := range m.Stores {
		if maintenance.Gone(m, &meta.ChunkInfo{Replicas: []record.ReplicaInfo{{Replica: honeyant.Replica{Store: s.ID}}}}) {
			stores += fmt.Sprintln(s.ID, s.Missing())
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	began := time.Now()
	if old && stores == c.stores && began.Before(c.until) {
		return c.losses, nil
	}
	l, err := count()
	if err == nil {
		c.losses, c.stores, c.until = l, stores, time.Now().Add(countShare*time.Since(began))
	}
	return l, err
}

// deleteLost deletes names as a program does, so that the trash keeps what is left of the files. It
// returns those that were still there.
func (fc *fsckCommands) deleteLost(ctx context.Context, files []api.LostFile, names []lostName) (deleted []api.LostFile, err error) {
	v, err := fc.mounts.Use(ctx)
	if err != nil {
		return nil, err
	}
	for i, one := range names {
		job.Tell(ctx, "deleting lost files", uint64(i), uint64(len(names)))
		if one.ino.InSnapshot() {
			continue
		}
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
