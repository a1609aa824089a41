package vfs_test

import (
	"errors"
	"fmt"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// lockHolder is a process with a write lock on a file in the root.
type lockHolder struct {
	*vfs.File
	pid  int
	lock filelock.Lock
}

// hold makes that file and locks it. If shared, b has it open, so that the lock is not delegated.
func (s *silence) hold(pid int, name string, shared bool) lockHolder {
	h := lockHolder{create(s, s.a, name), pid, posixLock(uint64(pid), true)}
	s.ok(s.a.Sync(bg))
	if shared {
		open(s, s.b, name, readWrite)
	}
	h.Guard(1, fence.Users{Opener: uint32(pid)}, func() {})
	h.Locking(h.lock)
	s.ok(s.a.SetLock(as(pid), h.Ino(), h.lock, false))
	s.unlock(h)
	s.ok(s.a.SetLock(as(pid), h.Ino(), h.lock, false))
	return h
}

func (s *silence) unlock(h lockHolder) {
	s.Helper()
	s.ok(s.a.Unlock(as(h.pid), h.Ino(), h.lock))
}

func (s *silence) take(h lockHolder) error {
	return s.b.SetLock(bg, h.Ino(), posixLock(2, true), false)
}

func (s *silence) process() int { return startScript(s.T).commands[0] }

// loses has b take a lock while a is silent.
func (s *silence) loses(h lockHolder, length time.Duration) {
	s.Helper()
	old := s.a.Session()
	s.away(length, func() { s.ok(s.take(h)) })
	if s.a.Session() == old {
		s.Fatal("the session has not expired")
	}
}

func TestLockThatNobodyTookIsKept(t *testing.T) {
	data := string(pattern(300_000, 1))
	for _, shared := range []bool{false, true} {
		for _, length := range []time.Duration{5 * time.Second, 11 * time.Minute} {
			withSilence(t, fmt.Sprint("shared ", shared, ", ", length), func(s *silence) {
				own, want := s.hold(s.process(), "own", shared), map[string]string{"d/old": "original."}
				for n := range 2 {
					name := fmt.Sprint("f", n)
					wanted := s.hold(s.process(), name, shared)
					s.put(as(own.pid), s.a, s.dir, name, data, vfs.OpenFlags{})
					_, err := own.WriteAt(bg, []byte(name), 0, vfs.WriteFlags{Cached: true})
					s.ok(err)
					s.loses(wanted, length)
					kindIs(s.T, wanted.Fenced(), honeyant.Unavailable)
					want[name], want["own"], want["d/"+name] = "", name, data
				}
				time.Sleep(2 * time.Minute) // the old sessions are closed
				s.ok(own.Fsync(as(own.pid), false))
				kindIs(s.T, s.take(own), honeyant.Conflict)
				s.unlock(own)
				s.ok(s.take(own))
				s.has(want)
				s.lostNothing()
			})
		}
	}
}

func TestLockIsNotKeptAfterARival(t *testing.T) {
	for name, rival := range map[string]func(*silence, lockHolder){
		"had it": func(s *silence, h lockHolder) {
			s.ok(errors.Join(s.take(h), s.b.Unlock(bg, h.Ino(), posixLock(2, true))))
		},
		"found it free": func(s *silence, h lockHolder) {
			free, _, err := s.b.GetLock(bg, h.Ino(), posixLock(2, true))
			if err != nil || !free {
				s.Errorf("free: %v, %v", free, err)
			}
		},
	} {
		for _, shared := range []bool{false, true} {
			withSilence(t, fmt.Sprint(name, ", shared ", shared), func(s *silence) {
				h := s.hold(s.process(), "lock", shared)
				s.put(as(h.pid), s.a, s.dir, "new", "late", vfs.OpenFlags{})
				s.away(11*time.Minute, func() { rival(s, h) })
				kindIs(s.T, h.Fenced(), honeyant.Unavailable)
				s.ok(s.take(h))
				s.has(map[string]string{"lock": "", "d/old": "original.", keptAs + "new": "late"})
			})
		}
	}
}

func TestManyLocksAreDecidedOneByOne(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		var all []*vfs.File
		for n := range 2*meta.MaxInherited + 1 {
			all = append(all, create(s, s.a, fmt.Sprint(n)))
			lockThrough(s.T, s.a, all[n])
		}
		s.away(5*time.Second, func() {
			for n := 0; n < len(all); n += 3 {
				s.ok(s.take(lockHolder{File: all[n]}))
			}
		})
		for n, f := range all {
			if lost := n%3 == 0; (f.Fenced() != nil) != lost || (s.take(lockHolder{File: f}) == nil) != lost {
				s.Errorf("lock %d: %v, want it lost: %v", n, f.Fenced(), lost)
			}
		}
	})
}

func TestLockEndsWithWhatWasWrittenUnderIt(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		own, wanted := s.hold(s.process(), "own", false), s.hold(s.process(), "wanted", false)
		s.bulk(as(own.pid))
		s.cut.Store(true)
		s.put(as(wanted.pid), s.a, s.dir, "old", "1", vfs.OpenFlags{Append: true})
		s.put(as(own.pid), s.a, s.dir, "old", "2", vfs.OpenFlags{Append: true})
		s.put(as(own.pid), s.a, s.dir, "index", "2", vfs.OpenFlags{})
		s.loses(wanted, 5*time.Second)
		kindIs(s.T, own.Fenced(), honeyant.Unavailable)
		s.ok(s.take(own))
		s.has(map[string]string{"own": "", "wanted": "", "d/old": "original.", keptAs + "old": "original.12", keptAs + "index": "2"})
	})
}

func TestWaitingUnlockFailsOnlyForALostLock(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		own, wanted := s.hold(s.process(), "own", true), s.hold(s.process(), "wanted", true)
		kept, lost := make(chan error, 1), make(chan error, 1)
		s.cut.Store(true)
		go func() { kept <- s.a.Unlock(as(own.pid), own.Ino(), own.lock) }()
		go func() { lost <- s.a.Unlock(as(wanted.pid), wanted.Ino(), wanted.lock) }()
		s.loses(wanted, 5*time.Second)
		s.ok(<-kept)
		kindIs(s.T, <-lost, honeyant.Unavailable)
		s.ok(s.take(own))
	})
}

// The journal has the passes of a sync log, which the leader replays during the silence.
func TestBusyDatabaseComesThroughAnExpiry(t *testing.T) {
	for _, transactions := range []int{20, 21, 300} {
		for _, unfinished := range []bool{false, true} {
			withSilence(t, fmt.Sprint(transactions, " ", unfinished), func(s *silence) {
				_, err := meta.Do(bg, s.c.Leader.Direct(), &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: s.dir, Policy: honeyant.Policy{LazyNames: true}})
				s.ok(err)
				for range 2 { // the machine learns that its commits need not wait
					time.Sleep(time.Second)
					s.bulk(bg)
				}
				expire, d := s.bait("bait"), &database{v: s.a, dir: s.dir, synced: make([]byte, dbPage)}
				d.f, err = d.create("db")
				s.ok(err)
				lockThrough(s.T, s.a, d.f)
				for n := 1; n <= transactions; n++ {
					s.ok(d.transaction(n, unfinished && n == transactions))
				}
				synctest.Wait()
				if s.a.Stats().Journal.Records < 6 {
					s.Fatal("the journal has no passes")
				}
				s.away(6*time.Second, func() {
					if !expire() {
						s.Fatal("the session lives")
					}
				})
				s.ok(d.commit(0, 1000))
				want := map[string]string{"d/old": "original.", "d/db": string(d.synced)}
				if unfinished {
					want["d/db-journal"] = string(pattern(8*dbPage, transactions))
				}
				s.has(want)
				s.lostNothing()
			})
		}
	}
}

// The script runs `flock job PRODUCER && touch done && rm old`, and another machine takes job.
func TestNothingPassesAFileThatIsSetAside(t *testing.T) {
	withBothSizes(t, func(s *silence, data string) {
		sc, stranger := startScript(s.T), s.process()
		s.ok(exec.Command("sleep", "0.02").Run()) // start times are in hundredths of a second
		job := s.hold(sc.commands[0], "job", false)
		s.bulk(as(sc.shell.Process.Pid))
		s.put(as(job.pid), s.a, s.dir, "data", data, vfs.OpenFlags{})
		s.cut.Store(true)
		s.unlock(job)
		closeFile(s, job.File)
		next := sc.endCommand()
		s.put(as(next), s.a, s.dir, "done", "", vfs.OpenFlags{})
		s.ok(s.a.Unlink(as(sc.shell.Process.Pid), s.dir, "old"))
		s.put(as(sc.commands[1]), s.a, s.dir, "elder", data, vfs.OpenFlags{})
		s.put(as(stranger), s.a, s.dir, "stranger", data, vfs.OpenFlags{})
		s.loses(job, 5*time.Second)
		s.has(map[string]string{
			"job": "", "d/old": "original.", "d/elder": data, "d/stranger": data, keptAs + "data": data, keptAs + "done": "",
		})
		s.fenced(false, stranger, sc.commands[1])
		kindIs(s.T, s.mkdir(as(next), s.a, "later marker"), honeyant.Unavailable)
		s.fenced(false, next, sc.shell.Process.Pid)
	})
}

func TestSameResultHasNoLoser(t *testing.T) {
	for _, whole := range []bool{true, false} {
		withSilence(t, fmt.Sprint("a cache is emptied, and removed: ", whole), func(s *silence) {
			const entries = 150 // more than one Flush decides
			sc, cache := startScript(s.T), mkdir(s, s.a, s.dir, "cache")
			for n := range entries {
				save(s, s.a, cache, fmt.Sprint(n), nil)
			}
			s.ok(s.a.Sync(bg))
			time.Sleep(time.Second)
			cleaner := sc.commands[0]
			clean := func(v *vfs.Volume) {
				for n := range entries {
					s.ok(v.Unlink(as(sc.commands[0]), cache, fmt.Sprint(n)))
				}
				if whole {
					s.ok(v.Rmdir(as(sc.commands[0]), s.dir, "cache"))
				}
			}
			s.bulk(as(cleaner))
			s.cut.Store(true)
			clean(s.a)
			if !whole {
				cleaner = sc.endCommand()
			}
			s.put(as(cleaner), s.a, s.dir, "log", "clean", vfs.OpenFlags{})
			s.away(2*time.Second, func() { clean(s.b) })
			s.fenced(false, cleaner, sc.shell.Process.Pid)
			s.has(map[string]string{"d/old": "original.", "d/log": "clean"})
			s.lostNothing()
		})
	}
	withSilence(t, "an entry is replaced", func(s *silence) {
		pid := s.process()
		replace := func(v *vfs.Volume, data string) {
			s.put(as(pid), v, s.dir, data, data, vfs.OpenFlags{})
			s.ok(v.Rename(as(pid), &meta.Rename{OldParent: s.dir, OldName: data, NewParent: s.dir, NewName: "old"}))
		}
		s.bulk(as(pid))
		replace(s.a, "ours")
		s.away(2*time.Second, func() { replace(s.b, "theirs") })
		s.fenced(false, pid)
		s.has(map[string]string{"d/old": "theirs", keptAs + "old": "ours"})
	})
}

func TestLoserOfANameIsListedWhileItLives(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		sc := startScript(s.T)
		s.loseName(as(sc.shell.Process.Pid), func() {})
		want := fence.Process{ID: uint32(sc.shell.Process.Pid), Command: "sh"}
		if got := vfs.FencedProcesses(s.a); len(got) != 1 || got[0] != want {
			s.Errorf("got %+v, want %+v", got, want)
		}
		sc.end()
		if got := vfs.FencedProcesses(s.a); len(got) > 0 {
			s.Errorf("after its end: %+v", got)
		}
	})
}

// The machine learns of the expiry, and is cut off again before it has its next session.
func TestAnUnlockBetweenTwoSessionsFreesAKeptLock(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		own, wanted := s.hold(s.process(), "own", true), s.hold(s.process(), "wanted", true)
		s.renewing.Store(int64(time.Minute))
		s.cut.Store(true)
		time.Sleep(5 * time.Second)
		s.ok(s.take(wanted))
		s.cut.Store(false)
		time.Sleep(2 * time.Second)
		kindIs(s.T, s.a.Unlock(as(own.pid), own.Ino(), own.lock), honeyant.Unavailable)
		time.Sleep(time.Minute)
		s.ok(s.take(own))
	})
}
