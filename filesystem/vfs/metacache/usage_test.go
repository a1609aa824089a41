package metacache

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

func TestUsage(t *testing.T) {
	inFakeTime(t, "only a run of locks or appends counts", func(t *testing.T) {
		var u inodeUse
		for n := 1; n <= max(lockRun, appendRun); n++ {
			u.locks.add()
			u.opens.add()
			if u.locking() != (n >= lockRun) || u.appending() != (n >= appendRun) {
				t.Errorf("after %d: locking %v, appending %v", n, u.locking(), u.appending())
			}
		}
		time.Sleep(rareChange)
		if u.locking() || u.appending() || u.locks.add() != 1 {
			t.Error("the run outlasts a pause")
		}
	})
	inFakeTime(t, "a rare change of a contested inode is not worth its lease", func(t *testing.T) {
		var us usage
		us.noteTurn(7, time.Time{}, false)
		if us.leaveToLeader(named{ino: 8}) || !us.leaveToLeader(named{ino: 7}) || us.leaveToLeader(named{ino: 7}) {
			t.Error("want just the first change of the contested inode to be rare")
		}
		if us.of(7).changing() {
			t.Error("changing before any change")
		}
		us.noteChange(&meta.SetAttr{Ino: 7})
		if !us.of(7).changing() {
			t.Error("not changing after a change")
		}
	})
	inFakeTime(t, "the pause for a file that stays open is bounded", func(t *testing.T) {
		var u inodeUse
		for range 20 {
			u.noteKeptOpen()
		}
		if left := time.Until(u.retry); left != maxClosePause {
			t.Errorf("the pause is %v", left)
		}
	})
}

func TestUsedDirsForgetNothingEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var us usage
		us.noteShared(root)
		for file := range honeyant.Ino(2 * maxUses) {
			us.edit(100 + file).locks.add()
		}
		us.forgetGuesses()
		if !us.shared(mkfile("a")) || us.shared(lookup(2, "a")) {
			t.Error("want just the noted directory used")
		}
		for dir := range honeyant.Ino(2 * maxUses) {
			us.noteShared(100 + dir)
			if !us.shared(mkfile("a")) || len(us.by) > maxUses {
				t.Fatalf("after %d others: used %v, %d entries", dir, us.shared(mkfile("a")), len(us.by))
			}
		}
		time.Sleep(usedFor)
		if us.shared(mkfile("a")) {
			t.Error("used for ever")
		}
	})
}

func TestRunsTellBulkWorkFromLocks(t *testing.T) {
	exclusive := func(name string) meta.Op { return &meta.Make{Parent: root, Name: name, Exclusive: true} }
	for _, c := range []struct {
		name   string
		thread uint32
		pause  time.Duration
		bulk   bool
	}{{"new", 1, 0, true}, {"thread", 2, 0, false}, {"pause", 1, 250 * time.Millisecond, false}, {"x.lock", 1, 0, false}, {"3", 1, 0, false}} {
		inFakeTime(t, c.name, func(t *testing.T) {
			var rs runs
			for n := range runStart {
				if rs.bulk(1, exclusive(fmt.Sprint(n))) {
					t.Fatalf("bulk work after %d changes", n)
				}
				rs.note(1, exclusive(fmt.Sprint(n)))
			}
			time.Sleep(c.pause)
			if rs.bulk(c.thread, exclusive(c.name)) != c.bulk {
				t.Errorf("want bulk %v", c.bulk)
			}
		})
	}
}
