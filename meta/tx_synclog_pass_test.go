package meta_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// allBut holds every lease but one.
type allBut honeyant.Ino

func (a allBut) Holds(f lease.OpenFile) bool           { return f.Ino != honeyant.Ino(a) }
func (allBut) MayTake(lease.OpenFile, bool, bool) bool { return false }

// passing is a journal with a log, and two passes that the leader lacks.
type passing struct {
	*bare
	log         honeyant.ChunkID
	first, last honeyant.Ino
	records     []meta.JournalRecord
}

var deleteJournal = &meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "db-journal", Discard: true, Spent: true}

func newPassing(t *testing.T) *passing {
	b, _ := newBare(t, 2)
	p := &passing{bare: b, log: honeyant.NewChunkID(1, 9, 1), first: b.ok(create("db-journal")).(*meta.EntryReply).Attr.Ino}
	listing := func(ino, from honeyant.Ino) *meta.Commit {
		return &meta.Commit{Volume: 1, Ino: ino, Log: meta.LogMark{ID: p.log, Stores: []honeyant.StoreID{1, 2}, From: from}}
	}
	b.ok(listing(p.first, 0))
	p.last = p.first
	for _, spare := range []string{"a", "b"} {
		ino := b.ok(create(spare)).(*meta.EntryReply).Attr.Ino // leaves a number that is handed out
		b.ok(&meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: spare, Discard: true})
		p.records = append(p.records,
			meta.JournalRecord{Op: deleteJournal, Closed: true}, meta.JournalRecord{Op: create("db-journal"), Ino: ino}, meta.JournalRecord{Op: listing(ino, p.last)})
		p.last = ino
	}
	return p
}

func (p *passing) replay() *meta.ReplayLog {
	return &meta.ReplayLog{Log: p.log, Commit: meta.Commit{Volume: 1, Ino: p.first}, Pass: p.records[3:]}
}

func (p *passing) journal() honeyant.Ino {
	r, err := p.do(&meta.Lookup{Volume: 1, Parent: honeyant.RootIno, Name: "db-journal"})
	if err != nil {
		return 0
	}
	return r.(*meta.EntryReply).Attr.Ino
}

// A Flush must neither delete the journal that a replay has made, nor make it again.
func TestFlushAfterAReplayedPass(t *testing.T) {
	for name, test := range map[string]struct {
		since         func(*passing) allBut
		refused, gone bool
	}{
		"untouched":             {since: func(*passing) allBut { return 0 }},
		"the journal is lost":   {since: func(p *passing) allBut { return allBut(p.last) }, refused: true},
		"the directory is lost": {since: func(*passing) allBut { return allBut(honeyant.RootIno) }, refused: true},
		"the log is abandoned": {since: func(p *passing) allBut {
			p.ok(&meta.EndLog{Volume: 1, Ino: p.last, Log: p.log, Lost: true})
			return 0
		}, refused: true},
		"the journal is deleted": {since: func(p *passing) allBut { p.ok(deleteJournal); return 0 }, refused: true, gone: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPassing(t)
			p.ok(p.replay())
			p.env.Leases, p.env.Session = test.since(p), 9
			r := p.ok(&meta.Flush{Volume: 1, Records: p.records}).(*meta.FlushReply)
			if n := len(r.Refused); test.refused && n != len(p.records) || !test.refused && n != 0 {
				t.Errorf("refused: %v", r.Refused)
			}
			if got := p.journal(); test.gone && got != 0 || !test.gone && got != p.last {
				t.Errorf("the journal is %d; the replay made %d", got, p.last)
			}
			p.sound()
		})
	}
}

// fsync may have acknowledged the last journal's records, so its log must stay open for it.
func TestPassesMoveALogThatIsPausedOrAbandoned(t *testing.T) {
	for name, stop := range map[string]func(*passing){
		"paused":    func(p *passing) { p.env.NoLogs = true },
		"abandoned": func(p *passing) { p.ok(&meta.EndLog{Volume: 1, Ino: p.last, Log: p.log, Lost: true}) },
	} {
		p := newPassing(t)
		stop(p)
		p.env.Leases, p.env.Session = allBut(0), 9
		if r := p.ok(&meta.Flush{Volume: 1, Records: p.records}).(*meta.FlushReply); len(r.Refused) > 0 || !r.NoLogs {
			t.Errorf("%s: %+v", name, r)
		}
		p.fails(honeyant.Conflict, p.replay())
		p.fails(honeyant.Conflict, &meta.ReplayLog{Log: p.log, Done: 1, Commit: meta.Commit{Volume: 1, Ino: p.last}})
	}
}

func TestReplayedPassReplacesOnlyTheLogsFile(t *testing.T) {
	p := newPassing(t)
	cut := p.replay()
	cut.Pass = cut.Pass[:2]
	p.fails(honeyant.Invalid, cut)
	p.ok(deleteJournal)
	other := p.ok(create("db-journal")).(*meta.EntryReply).Attr.Ino
	if p.fails(honeyant.Stale, p.replay()); p.journal() != other {
		t.Error("another file is replaced")
	}
	p.sound()
}

// A chunk that a commit lists and does not use is dead, and its replicas are deleted.
func TestReplayedPassListsNoChunks(t *testing.T) {
	p := newPassing(t)
	backup := honeyant.NewChunkID(1, honeyant.BackupSession, 1<<16)
	listing := p.records[5].Op.(*meta.Commit)
	listing.MinSize = 1
	listing.Chunks = []honeyant.ChunkRef{{ID: backup, Sum: honeyant.ChunkSum{Length: 1}, Replicas: []honeyant.Replica{rep(1, 0)}}}
	p.ok(p.replay())
	p.fails(honeyant.NotExist, &meta.GetChunk{Volume: 1, Chunk: backup})
}
