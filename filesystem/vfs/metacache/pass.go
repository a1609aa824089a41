package metacache

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

// A database such as SQLite replaces its rollback journal for each transaction. The changes that
// move the name and the sync log to the next file are called a pass (meta.PassLen). The sync log
// can store the passes at the head of the journal, so that they are durable without a Flush.
//
// The leader must then always have one of those files under the name, since a lookup of it starts
// the replay. So one Flush takes all of these passes or none.

// maxPassRecords bounds the records of those passes. They must fit in one batch, and a recall waits
// for their Flush.
const maxPassRecords = maxBatch / 4

// Pass is the pass by which a file took a sync log.
type Pass struct {
	Records []meta.JournalRecord // nil if the log cannot carry it
	seq     uint64               // of the last record
}

// PassTo returns the pass that made a file, if the leader lacks only that log's passes.
func (j *journal) PassTo(ino honeyant.Ino) Pass {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.taken || j.wanted > j.done || len(j.records) > maxPassRecords {
		return Pass{}
	}
	pass := j.findPasses()
	if pass == nil || pass[1].Ino != ino {
		return Pass{}
	}
	return Pass{pass, j.records[j.passes-1].seq}
}

// findPasses adds the passes that follow j.passes to it, and returns the last of them.
func (j *journal) findPasses() (last []meta.JournalRecord) {
	var rest []meta.JournalRecord
	for _, r := range j.records[j.passes:min(len(j.records), maxPassRecords)] {
		rest = append(rest, r.rec)
	}
	for n := meta.PassLen(rest); n > 0; n = meta.PassLen(rest) {
		from := rest[n-1].Op.(*meta.Commit).Log.From
		if !slices.ContainsFunc(j.records[j.passes].touched, func(t keys.Touched) bool { return t.Ino == from }) {
			break // it deletes another file than the one with the log
		}
		if j.passes > 0 && j.records[j.passes-1].rec.Op.(*meta.Commit).Ino != from {
			break // it is another log's
		}
		last = rest[:n]
		rest = rest[n:]
		j.passes += n
	}
	return last
}

// Logged notes that all stores of the sync log have a pass.
func (j *journal) Logged(p Pass) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.logged = max(j.logged, p.seq)
}

// passedAt returns the version at which a replay of its pass would create a file, or 0.
func (j *journal) passedAt(ino honeyant.Ino) (version uint64) {
	for _, r := range j.records[:j.passes] {
		if op, ok := r.rec.Op.(*meta.Commit); ok && op.Ino == ino {
			version = r.touched[slices.IndexFunc(r.touched, func(t keys.Touched) bool { return t.Ino == ino })].Version
		}
	}
	return version
}
