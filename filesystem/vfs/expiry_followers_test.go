package vfs_test

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

// produce lets the first command of a script close a file under a lock, which it still holds.
func (s *silence) produce() (*script, lockHolder) {
	sc := startScript(s.T)
	s.ok(exec.Command("sleep", "0.02").Run()) // start times are in hundredths of a second
	job := s.hold(sc.commands[0], "job", false)
	s.put(as(job.pid), s.a, s.dir, "data", "bytes", vfs.OpenFlags{})
	s.cut.Store(true)
	return sc, job
}

func TestALateMarkerFails(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		sc, job := s.produce()
		s.unlock(job)
		closeFile(s, job.File)
		next := sc.endCommand()
		s.loses(job, 5*time.Second)
		time.Sleep(5 * time.Minute)
		kindIs(s.T, s.mkdir(as(next), s.a, "done"), honeyant.Unavailable)
		s.fenced(false, next)
	})
}

func TestAFollowerIsListedBeforeAndAfterItsError(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		listed := func(want ...fence.Warned) {
			s.Helper()
			if got := vfs.WarnedProcesses(s.a); !slices.Equal(got, want) {
				s.Errorf("got %+v, want %+v", got, want)
			}
		}
		sc, job := s.produce()
		s.unlock(job)
		closeFile(s, job.File)
		sc.endCommand()
		listed()
		s.loses(job, 5*time.Second)
		time.Sleep(5 * time.Minute)
		shell := fence.Warned{ID: uint32(sc.shell.Process.Pid), Command: "sh"}
		listed(shell)
		if got := vfs.FencedProcesses(s.a); len(got) > 0 { // a service would be restarted
			s.Errorf("fenced: %+v", got)
		}
		kindIs(s.T, s.mkdir(as(sc.shell.Process.Pid), s.a, "done"), honeyant.Unavailable)
		shell.Failed = true
		sc.end()
		listed(shell)
		time.Sleep(time.Hour)
		listed()
	})
}

func TestAWriterThatEndsUntoldLeavesTheErrorToItsScript(t *testing.T) {
	for name, tell := range map[string]func(*silence, lockHolder) error{
		"untold":          nil,
		"by a change":     func(s *silence, h lockHolder) error { return s.mkdir(as(h.pid), s.a, "more") },
		"by a descriptor": func(_ *silence, h lockHolder) error { return h.Fsync(as(h.pid), false) },
	} {
		withSilence(t, name, func(s *silence) {
			sc, job := s.produce()
			s.loses(job, 5*time.Second)
			s.fenced(false, sc.shell.Process.Pid)
			if tell != nil {
				kindIs(s.T, tell(s, job), honeyant.Unavailable)
			}
			job.Release(bg, 0)
			next := sc.endCommand()
			s.fenced(false, sc.commands[1])
			if tell == nil {
				kindIs(s.T, s.mkdir(as(next), s.a, "done"), honeyant.Unavailable)
			}
			s.fenced(false, next)
		})
	}
}

// Both machines run `rm job && work`, or empty a cache.
func TestOnlyBulkRemovalsClaimNothing(t *testing.T) {
	for _, names := range []int{1, 2, 20} {
		withSilence(t, fmt.Sprint(names), func(s *silence) {
			_, err := meta.Do(bg, s.c.Leader.Direct(), &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: s.dir, Policy: honeyant.Policy{LazyNames: true}})
			s.ok(err)
			for range 2 { // the machine learns the policy
				time.Sleep(time.Second)
				s.bulk(bg)
			}
			for n := range names {
				save(s, s.a, s.dir, fmt.Sprint(n), nil)
			}
			s.ok(s.a.Sync(bg))
			sc := startScript(s.T)
			remove := func(v *vfs.Volume) {
				for n := range names {
					s.ok(v.Unlink(as(sc.commands[0]), s.dir, fmt.Sprint(n)))
				}
			}
			s.cut.Store(true)
			remove(s.a)
			work := sc.endCommand()
			s.away(2*time.Second, func() { remove(s.b) })
			s.fenced(names < 20, work)
		})
	}
}
