package metacache

import (
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// usage records how this machine and others have lately used each inode. It lets machines that
// change the same ones take turns: a machine that still uses a recalled lease keeps it for a while,
// so that one flush hands over many changes. It is guarded by State.mu.
type usage struct {
	by        map[honeyant.Ino]*inodeUse
	sweepAt   int       // size of by
	overflown time.Time // when the table last overflowed; all directories count as shared then
	contested bool      // some inode has been contested
	paces     paces

	granted  time.Time     // when the last lease was granted
	expected bool          // ExpectRecall has returned true since then
	handOver time.Duration // moving average of the time to return leases
	fetch    time.Duration // estimated time to fetch this turn's records
}

// inodeUse is the record of one inode.
type inodeUse struct {
	guess
	// Guarantees depend on these two times. wanted is when another machine last asked for the
	// directory or the locked file. shared is when one was last known to use the directory.
	wanted time.Time
	shared time.Time
}

// guess holds the hints for when to take or return a lease. They affect only speed.
type guess struct {
	contested bool      // a turn has ended because others wanted it
	changed   time.Time // the last local change since then
	inTurn    bool      // the last turn changed it
	withFiles bool      // the last turn also needed the leases on its files
	leased    bool      // a directory on which others have leases, as far as is known
	brief     int       // turns in a row that made no change after their recall

	locks   streak
	holding bool // the last call took a lock

	opens streak        // opens to append, or to take one more lock
	retry time.Time     // another machine keeps the file open: do not wait until then
	pause time.Duration // length of the last such pause
}

// streak counts calls without a pause of rareChange.
type streak struct {
	last time.Time
	n    int
}

func (s *streak) add() int {
	if !s.reaches(0) {
		s.n = 0
	}
	s.last = time.Now()
	s.n++
	return s.n
}

func (s *streak) reaches(n int) bool { return s.n >= n && time.Since(s.last) < rareChange }

// These constants only tune the speed.
const (
	turnLeast = 20 * time.Millisecond
	turnMost  = 80 * time.Millisecond
	turnParts = 8 // length of a turn, in handovers
	// lockTurn is the minimum turn for a locked file, whose handover takes two more commits.
	lockTurn = 50 * time.Millisecond
	// turnIdle is the pause in changes that ends a turn early, or half a handover if that is
	// longer.
	turnIdle = 4 * time.Millisecond
	// briefTurns in a row show that changes come singly. Further turns do not wait for a pause.
	briefTurns = 3
	// rareChange is the pause after which a change to a contested file goes to the leader. Taking
	// the lease from others would cost more.
	rareChange = 250 * time.Millisecond
	// recordFetch is the time to read, send and install one record.
	recordFetch = 10 * time.Microsecond
	// lockRun locks in a row take a file's lease, even if others have it open.
	lockRun   = 3
	appendRun = 3 // opens in a row after which a file takes turns
	// closeWait is how long an open waits for other machines to close the file. After each failed
	// wait, the pause before the next one doubles, up to maxClosePause.
	closeWait     = 60 * time.Millisecond
	maxClosePause = 8 * time.Second
	// crowdedFor is how long after others wanted a directory its names are changed at the leader. A
	// lease would be recalled after each change, and each grant transfers all its names.
	crowdedFor = time.Second
)

// Programs take and release locks by creating, moving and removing names. A change in the journal
// is lost if its lease is revoked, and another machine may then create the same name. So such a
// change returns only when the leader has confirmed it, except for bulk work in a directory that no
// other machine has wanted for usedFor, or where somebody has asked for less. That is a guarantee
// (V17).
const usedFor = time.Minute

const (
	maxUses    = 8192
	sweepEvery = 1024 // new records
)

var unknownUse inodeUse

// of returns an inode's record for reading.
func (us *usage) of(ino honeyant.Ino) *inodeUse {
	if u := us.by[ino]; u != nil {
		return u
	}
	return &unknownUse
}

// edit returns an inode's record, which it makes if there is none.
func (us *usage) edit(ino honeyant.Ino) *inodeUse {
	if us.by[ino] == nil {
		if len(us.by) >= us.sweepAt {
			us.sweep()
		}
		us.by[ino] = new(inodeUse)
	}
	return us.by[ino]
}

// sweep keeps only the inodes that others have wanted within usedFor, if those leave room.
func (us *usage) sweep() {
	maps.DeleteFunc(us.by, func(_ honeyant.Ino, u *inodeUse) bool {
		return time.Since(u.wanted) >= usedFor && time.Since(u.shared) >= usedFor
	})
	if len(us.by)+sweepEvery > maxUses {
		us.by = nil
		us.overflown = time.Now()
	}
	us.sweepAt = len(us.by) + sweepEvery
	if us.by == nil {
		us.by = map[honeyant.Ino]*inodeUse{}
	}
}

// forgetGuesses resets the hints for a new session, and keeps what guarantees depend on.
func (us *usage) forgetGuesses() {
	*us = usage{by: us.by, sweepAt: us.sweepAt, overflown: us.overflown}
	for _, u := range us.by {
		u.guess = guess{}
	}
}

// locking reports whether programs lock a file again and again.
func (u *inodeUse) locking() bool { return u.locks.reaches(lockRun) }

// appending reports whether programs open a file again and again, to append or to lock.
func (u *inodeUse) appending() bool { return u.opens.reaches(appendRun) }

// busy reports whether this volume is changing an inode that others use too.
func (u *inodeUse) busy() bool { return time.Since(u.changed) < rareChange }

// changing reports whether a read of an inode will probably be followed by a change. It is false
// for a directory that was changed once and now only lies on the path: its lease would block all
// other machines.
func (u *inodeUse) changing() bool { return u.inTurn && u.busy() }

// noteChange records a change by this volume to contested inodes.
func (us *usage) noteChange(op meta.Op) {
	// An op that may act as a lock waits for the leader, and gains nothing from a turn.
	if !us.contested || mayLock(op) {
		return
	}
	for i, n := range namedBy(op) {
		if u := us.of(n.ino); u.contested {
			u.changed = time.Now()
			u.inTurn = true
			u.withFiles = removes(op, i) || i > 0 && u.withFiles
		}
	}
}

// noteTurn records that a turn ends. changed is its last change, or zero if it only read.
func (us *usage) noteTurn(ino honeyant.Ino, changed time.Time, brief bool) {
	u := us.edit(ino)
	us.contested = true
	u.contested = true
	if changed.IsZero() { // there is no reason to take it again
		u.inTurn = false
		u.withFiles = false
	} else if changed.After(u.changed) {
		u.changed = changed
	}
	u.brief++
	if !brief {
		u.brief = 0
	}
}

// noteGrant records that an inode's lease arrived with the given number of records. It estimates
// the time to fetch them, because the request's own duration includes other machines' turns.
func (us *usage) noteGrant(ino honeyant.Ino, records int) {
	if time.Since(us.granted) > turnMost {
		us.fetch = 0
	}
	us.expected = false
	us.granted = time.Now()
	us.fetch = max(us.fetch*7/8, time.Duration(records)*recordFetch)
	if u := us.of(ino); u.locks.n > 0 { // waiting for the turn does not count as a pause
		u.locks.last = us.granted
	}
}

// noteKeptOpen notes that another machine did not close a file. The first pause is shorter than a
// wait, so that two machines that missed each other then wait at the same time.
func (u *inodeUse) noteKeptOpen() {
	if time.Since(u.retry) > time.Second {
		u.pause = 0
	}
	u.pause = wait.Next(u.pause, closeWait/2, maxClosePause)
	u.retry = time.Now().Add(u.pause)
}

// noteShared records that another machine wants a directory.
func (us *usage) noteShared(dir honeyant.Ino) {
	u := us.edit(dir)
	u.wanted = time.Now()
	u.shared = time.Now()
	u.leased = true
}

// noteLeased records whether others have kept their leases through a change of names at the leader.
func (us *usage) noteLeased(op meta.Op, leased bool) {
	for _, n := range namedBy(op) {
		switch u := us.of(n.ino); {
		case n.name == "":
		case leased:
			u = us.edit(n.ino)
			u.leased = true
			u.shared = time.Now()
		case u.leased:
			u.leased = false
		}
	}
}

// leaveNamesToLeader reports whether others have leases on a directory that op names and that is
// not held.
func (us *usage) leaveNamesToLeader(op meta.Op, held func(honeyant.Ino) bool) (leave bool) {
	for _, n := range namedBy(op) {
		if u := us.of(n.ino); n.name != "" && u.leased && !held(n.ino) {
			leave = true
			if time.Since(u.wanted) < usedFor {
				// The change may end their leases, so no later grant would show that they use the
				// directory.
				u.shared = time.Now()
			}
		}
	}
	return leave
}

// leaveToLeader counts a change of an inode that is not held, and reports whether it is a file's
// and too rare to be worth the lease.
func (us *usage) leaveToLeader(n named) bool {
	u := us.of(n.ino)
	if !u.contested {
		return false
	}
	rare := n.name == "" && time.Since(u.changed) > rareChange
	u.changed = time.Now()
	return rare
}

// shared reports whether other machines may be using a directory that op names.
func (us *usage) shared(op meta.Op) bool {
	return time.Since(us.overflown) < usedFor || slices.ContainsFunc(namedBy(op), func(n named) bool {
		return n.name != "" && time.Since(us.of(n.ino).shared) < usedFor
	})
}
