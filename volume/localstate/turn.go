package localstate

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/meta"
)

// turns lets machines that change the same directories or files take turns. A machine that is still
// using a recalled exclusive lease keeps it for a while, so that one flush hands over many changes.
// A turn lasts several times as long as the handover.
type turns struct {
	// contested has the inodes that others wanted recently, with the time of the last local change.
	contested map[honeyant.Ino]time.Time
	// recalled has the leases that others wait for, with the time of the recall.
	recalled map[honeyant.Ino]time.Time
	// locked are files whose locks were used recently.
	locked map[honeyant.Ino]lockUse
	// appended are files that were opened recently, for appending or for one more lock.
	appended map[honeyant.Ino]appendUse
	// withFiles has the contested inodes that the last turn changed; true if it needed their files.
	withFiles map[honeyant.Ino]bool
	// brief counts, for each directory, the turns in a row that made no change after their recall.
	brief    map[honeyant.Ino]int
	granted  time.Time     // when the last lease was granted
	expected bool          // ExpectRecall has returned true since then
	handOver time.Duration // moving average of the time to return leases
	fetch    time.Duration // estimated time to fetch this turn's records
}

// lockUse is the last time that a file was locked or unlocked.
type lockUse struct {
	at      time.Time
	run     int  // locks in a row without a pause of rareChange
	holding bool // the last call took a lock
}

// lockRun is the number of consecutive locks after which a file's lease is taken even if others
// have it open.
const lockRun = 3

// locking reports whether programs lock a file again and again.
func (t *turns) locking(ino honeyant.Ino) bool {
	u := t.locked[ino]
	return u.run >= lockRun && time.Since(u.at) < rareChange
}

// noteLock counts a request for a lock, and returns how many came in a row.
func (t *turns) noteLock(ino honeyant.Ino) (run int) {
	u := t.locked[ino]
	if time.Since(u.at) >= rareChange {
		u.run = 0
	}
	if len(t.locked) >= maxContested {
		clear(t.locked)
	}
	t.locked[ino] = lockUse{at: time.Now(), run: u.run + 1, holding: true}
	return u.run + 1
}

// noteUnlock notes that a lock was released or refused.
func (t *turns) noteUnlock(ino honeyant.Ino) {
	if u, ok := t.locked[ino]; ok {
		t.locked[ino] = lockUse{at: time.Now(), run: u.run}
	}
}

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
	// rareChange is the pause after which a change to a contested inode goes to the leader. Taking
	// the lease from others would cost more.
	rareChange = 250 * time.Millisecond
	// recordFetch is the time to read, send and install one record.
	recordFetch = 10 * time.Microsecond
	// maxContested bounds turns.contested.
	maxContested = 1024
)

func newTurns() turns {
	return turns{
		contested: map[honeyant.Ino]time.Time{}, recalled: map[honeyant.Ino]time.Time{},
		appended: map[honeyant.Ino]appendUse{}, locked: map[honeyant.Ino]lockUse{}, withFiles: map[honeyant.Ino]bool{},
		brief: map[honeyant.Ino]int{},
	}
}

// noteChange records a change by this volume to contested inodes.
func (t *turns) noteChange(op meta.Op) {
	// An op that may act as a lock waits for the leader, and gains nothing from a turn.
	if len(t.contested) == 0 || mayLock(op) {
		return
	}
	for i, n := range namedBy(op) {
		if _, ok := t.contested[n.ino]; ok {
			t.contested[n.ino] = time.Now()
			t.withFiles[n.ino] = removes(op, i) || i > 0 && t.withFiles[n.ino]
		}
	}
}

// busy reports whether this volume is changing an inode that others use too.
func (t *turns) busy(ino honeyant.Ino) bool { return time.Since(t.contested[ino]) < rareChange }

// changing reports whether a read of an inode will probably be followed by a change. It is false
// for a directory that was changed once and now only lies on the path: its lease would block all
// other machines.
func (t *turns) changing(ino honeyant.Ino) bool {
	_, inLastTurn := t.withFiles[ino]
	return inLastTurn && t.busy(ino)
}

// noteHandOver notes how long it took to return leases.
func (t *turns) noteHandOver(took time.Duration) { t.handOver += (took - t.handOver) / 8 }

// noteGrant records that leases arrived with the given number of records. It estimates the time to
// fetch them, because the request's own duration includes other machines' turns.
func (t *turns) noteGrant(records int) {
	if time.Since(t.granted) > turnMost {
		t.fetch = 0
	}
	t.expected = false
	t.granted, t.fetch = time.Now(), max(t.fetch*7/8, time.Duration(records)*recordFetch)
}

// note remembers an inode that others want.
func (t *turns) note(ino honeyant.Ino, changed time.Time) {
	if len(t.contested) >= maxContested {
		clear(t.contested)
		clear(t.withFiles)
		clear(t.brief)
	}
	if !changed.Before(t.contested[ino]) {
		t.contested[ino] = changed
	}
}

// isRare reports whether an inode is contested and was not changed locally within rareChange. It
// also records a change at the current time. mu is held.
func (t *turns) isRare(ino honeyant.Ino) bool {
	last, ok := t.contested[ino]
	if !ok {
		return false
	}
	now := time.Now()
	t.contested[ino] = now
	return now.Sub(last) > rareChange
}

// appendUse tracks the recent opens of a file for appending.
type appendUse struct {
	at     time.Time
	run    int           // opens in a row without a pause of rareChange
	retry  time.Time     // another machine keeps the file open: do not wait until then
	pause  time.Duration // length of the last such pause
	wanted time.Time     // when another machine last recalled the lease
}

const (
	appendRun = 3 // opens in a row after which a file takes turns
	// closeWait is how long an open waits for other machines to close the file. After each failed
	// wait, the pause before the next one doubles, up to maxClosePause.
	closeWait     = 60 * time.Millisecond
	maxClosePause = 8 * time.Second
)

// appending reports whether programs open a file again and again, to append or to lock.
func (t *turns) appending(ino honeyant.Ino) bool {
	u := t.appended[ino]
	return u.run >= appendRun && time.Since(u.at) < rareChange
}

// noteAppend counts an open for appending.
func (t *turns) noteAppend(ino honeyant.Ino) {
	u := t.appended[ino]
	if time.Since(u.at) >= rareChange {
		u.run = 0
	}
	if len(t.appended) >= maxContested {
		clear(t.appended)
	}
	u.at = time.Now()
	u.run++
	t.appended[ino] = u
}

// noteRecall notes that another machine waits for a lease.
func (t *turns) noteRecall(ino honeyant.Ino) {
	now := time.Now()
	t.recalled[ino] = now
	if u, ok := t.appended[ino]; ok {
		u.wanted = now
		t.appended[ino] = u
	}
}

// noteKeptOpen notes that another machine did not close a file. The first pause is shorter than a
// wait, so that two machines that missed each other then wait at the same time.
func (t *turns) noteKeptOpen(ino honeyant.Ino) {
	u := t.appended[ino]
	if time.Since(u.retry) > time.Second {
		u.pause = 0
	}
	u.pause = wait.Next(u.pause, closeWait/2, maxClosePause)
	u.retry = time.Now().Add(u.pause)
	t.appended[ino] = u
}
