package metacache

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/meta"
)

// runs distinguishes bulk work, such as unpacking an archive, from taking a lock. A run is a
// thread's series of name changes without a pause of runPause. It is safe for concurrent use.
type runs struct {
	mu sync.Mutex
	of map[uint32]*run // by thread
}

type run struct {
	last    time.Time
	changes int
	made    [runStart]named // the latest names, in a ring
	next    int
}

// A run is bulk work after runStart changes. These two define which changes are durable on return
// (doc/reference/posix.md), so they are no means of tuning.
const (
	runStart = 8
	runPause = 250 * time.Millisecond
)

const maxRuns = 256

// bulk reports whether a change continues a long run. Creating one of the run's names again starts
// a new run, since that is what a loop around a lock does. Names that end in ".lock" never count as
// bulk work, nor does a database's commit.
func (rs *runs) bulk(thread uint32, op meta.Op) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.of[thread]
	if r == nil {
		return false
	}
	if n, ok := nameMadeBy(op); time.Since(r.last) >= runPause || ok && slices.Contains(r.made[:], n) {
		r.changes = 0
	}
	return r.changes >= runStart && !namesLock(op) && !commitsDatabase(op)
}

// commitsDatabase reports whether a change deletes the rollback journal of an open SQLite database.
// If it were undone, the next connection would take the transaction back.
func commitsDatabase(op meta.Op) bool {
	unlink, ok := op.(*meta.Unlink)
	return ok && unlink.Spent
}

// long reports whether a thread's last change was part of a long run.
func (rs *runs) long(thread uint32) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.of[thread]
	return r != nil && r.changes >= runStart && time.Since(r.last) < runPause
}

// excuse takes a time out of a thread's pause.
func (rs *runs) excuse(thread uint32, waited time.Duration) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.of[thread]; r != nil {
		r.last = r.last.Add(min(waited, time.Since(r.last)))
	}
}

func namesLock(op meta.Op) bool {
	return slices.ContainsFunc(namedBy(op), func(n named) bool { return strings.HasSuffix(n.name, ".lock") })
}

// note counts a change that has succeeded.
func (rs *runs) note(thread uint32, op meta.Op) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.of[thread]
	if r == nil {
		if len(rs.of) >= maxRuns {
			maps.DeleteFunc(rs.of, func(_ uint32, r *run) bool { return r.changes < runStart || time.Since(r.last) >= runPause })
		}
		if rs.of == nil {
			rs.of = map[uint32]*run{}
		}
		r = new(run)
		rs.of[thread] = r
	}
	r.last = time.Now()
	r.changes++
	if n, ok := nameMadeBy(op); ok {
		r.made[r.next] = n
		r.next = (r.next + 1) % runStart
	}
}

// waiting says whether a local change waits until the leader has confirmed it.
type waiting uint8

const (
	ifShared waiting = iota // if it may act as a lock in a directory that other machines use
	always
	never
	// hidden means that the change does not wait, but calls that could see it do.
	hidden
)

// waitingOf decides whether a change that may act as a lock waits for the leader.
func (rs *runs) waitingOf(thread uint32, op meta.Op) waiting {
	if makesPut(op) {
		return never
	}
	if rs.bulk(thread, op) {
		return ifShared
	}
	return always
}
