package metacache

// A change that is set aside takes others with it: those that build on it, those that follow its
// file, and all that was done under the same lock. The volume finds them in rounds, before the
// first is rewritten. A mark is never taken back, so the rounds end.

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/meta"
)

// A FencedChange is one that will not reach its place.
type FencedChange struct {
	Ino     honeyant.Ino // 0 if it is a directory
	Authors fence.Authors
	Writes  bool // it has bytes of the file
}

// AwaitLastFlush waits for the outcome of an ended session's Flush in flight.
func (fl *flusher) AwaitLastFlush(ctx context.Context) error {
	err := fl.sending.Take(ctx)
	if err == nil {
		fl.sending.Give()
	}
	return err
}

// SparePasses lets the next session send the passes at the head of the journal, unless one of them
// is fenced. The leader skips those that the replay of their log has applied.
func (fl *flusher) SparePasses() {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if j := fl.journal; j.passes > 0 {
		fl.spared = j.records[j.passes-1].seq
	}
}

// sparedPasses returns the records of those passes. mu is held.
func (fl *flusher) sparedPasses() []*record {
	all := fl.journal.records
	return all[:len(all)-len(fl.journal.after(&record{seq: fl.spared}))]
}

// SpreadFence marks the records that build on marked ones, and the followers' changes of names and
// attributes. It lists all that are marked, but those that their callers will make again.
func (fl *flusher) SpreadFence(followers fence.Followers) (all []FencedChange) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	for _, r := range fl.journal.records {
		r.fenced = r.fenced || r.rec.Op.Code() != meta.CodeCommit && followers.Made(r.origin.Authors)
	}
	passesFenced := slices.ContainsFunc(fl.sparedPasses(), func(r *record) bool { return r.fenced })
	t := tainted{map[honeyant.Ino]bool{}, map[named]bool{}}
	for _, r := range fl.journal.records {
		if r.lost || r.aside || r.skipped {
			continue
		}
		r.fenced = r.fenced || t.concerns(r) || passesFenced && r.seq <= fl.spared
		if !r.fenced {
			continue
		}
		t.addFenced(fl.held.shadow, r)
		if !r.awaited {
			all = append(all, r.asFenced())
		}
	}
	return all
}

func (r *record) asFenced() FencedChange {
	if r.premise == nil { // an earlier daemon made it
		return FencedChange{Authors: fence.Unknown}
	}
	c := FencedChange{Ino: r.rec.Ino, Authors: r.origin.Authors}
	if was := &r.premise.Subject; c.Ino == 0 && was.Mode&honeyant.ModeType != honeyant.ModeDir {
		c.Ino = was.Ino
	}
	commit, ok := r.rec.Op.(*meta.Commit)
	c.Writes = ok && len(commit.Extents) > 0
	return c
}
