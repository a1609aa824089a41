package order

// A machine falls silent, and another takes one of its locks. That may cost only the programs that
// had this lock. No verdict depends on time: on a busy host the last changes may be stored before
// the fault, and the round then proves less.

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// The roles of such a round. Each is also the file by which its program says that it is ready.
const (
	innocent = "innocent"
	active   = "active"  // has the lock that is taken
	standby  = "standby" // takes it
	witness  = "witness" // looks afterwards, from another machine
)

const (
	healedFile  = "healed"
	serviceLock = "service.lock"
	jobLock     = "job.lock"
)

// A story is what the innocent program does. It calls silence once, when it has the most to lose.
type story struct {
	name, fault string
	work        func(p *program, silence func()) error
	meanwhile   func(*program) error // on another machine; may be nil
	check       func(*program) error
}

var stories = []story{
	{"innocent-marker", "pause", produceUnderLock, nil, wantMarkerAndData},
	{"innocent-contested", "cut", produceUnderLock, takeJobLock, wantNoMarkerWithoutData},
	{"innocent-cache", "pause", removeCache, removeCacheToo, wantLogLine},
	{"innocent-mapping", "pause", countInMapping, nil, wantCount},
	{"innocent-holder", "cut", holdThroughSilence, nil, wantLockAndLogLine},
}

func storyOf(p plan) (story, bool) {
	n := slices.IndexFunc(stories, func(s story) bool { return s.name == p.Signal })
	return stories[max(n, 0)], n >= 0
}

// playStories runs a round for each story.
func (s *schedule) playStories(t *testing.T, options localcluster.Options, colony int) {
	for n := colony; n < len(stories); n += *atOnce {
		one := stories[n]
		if !s.only.MatchString(one.name) {
			continue
		}
		t.Run(one.name, func(t *testing.T) {
			c := localcluster.Start(t, options)
			p := plan{Signal: one.name, Fault: one.fault, Leader: (n + int(s.seed%3)) % 3}
			r := &round{plan: p, t: t, colony: c, clock: &s.clock, work: filepath.Join(c.Dir, "work")}
			c.Must(mkdir(r.work))
			r.playStory()
		})
	}
}

func (r *round) playStory() {
	r.cast()
	tell(r.work, historyFile)
	defer tell(r.work, stopFile)
	holder := r.start(r.victim, program{Role: active})
	r.awaitReady(active, holder)

	cue, ask, err := os.Pipe()
	r.colony.Must(err)
	defer cue.Close()
	worker := r.start(r.victim, program{Role: innocent}, ask)
	ask.Close()
	cue.SetReadDeadline(time.Now().Add(endLimit))
	_, err = cue.Read(make([]byte, 1))
	if err != nil {
		r.t.Fatalf("the program did not reach its step: %v\n%s", err, r.lastWords())
	}
	r.fault().strike(r.victim)
	taken := r.ends(r.start(r.partner, program{Role: standby}))
	r.fault().heal(r.victim)
	if !taken {
		r.t.Fatalf("the standby failed:\n%s", r.lastWords())
	}
	r.awaitWhole()
	tell(r.work, healedFile)
	r.awaitReady(innocent, worker)
	r.must(r.start(r.third, program{Role: witness}))

	r.awaitFenced(uint32(holder.Pid()))
	tell(r.work, stopFile)
	r.must(holder)
	r.must(worker)
	r.awaitFenced()
}

func (r *round) awaitReady(role string, p *localcluster.Process) {
	r.colony.Until(endLimit, "the program "+role, func() bool { return told(r.work, role) || p.Exited(0) })
	if !told(r.work, role) {
		r.t.Fatalf("a program failed:\n%s", r.lastWords())
	}
}

// awaitFenced waits until the status of another machine names just these processes.
func (r *round) awaitFenced(want ...uint32) {
	r.colony.Await(r.third, func(s *api.Status, _ int) error {
		var got []uint32
		for _, p := range s.Fenced {
			got = append(got, p.PID)
		}
		named := slices.ContainsFunc(s.Findings, func(f api.Finding) bool {
			return strings.HasPrefix(f.Key, "fenced/") && strings.Contains(f.Cause, serviceLock)
		})
		if !slices.Equal(got, want) || named != (len(want) > 0) {
			return fmt.Errorf("fenced: %+v, want %v; findings: %+v", s.Fenced, want, s.Findings)
		}
		return nil
	}, 0)
}

// act plays a role of a story.
func (p *program) act(s story) error {
	switch p.Role {
	case witness:
		return s.check(p)
	case standby:
		err := localcluster.Run("flock", p.path(serviceLock), "true")
		if err == nil && s.meanwhile != nil {
			err = s.meanwhile(p)
		}
		return err
	case active:
		return p.serve()
	}
	syscall.CloseOnExec(cueDescriptor)
	return s.work(p, func() {
		unix.Write(cueDescriptor, []byte{1})
		p.await(healedFile)
		syncPath(p.Mount) // waits for the late changes; each story judges them itself
	})
}

// rest keeps a program's files open until the round ends.
func (p *program) rest(err error) error {
	if err == nil {
		tell(p.Work, p.Role)
		p.await(stopFile)
	}
	return err
}

func (p *program) serve() error {
	err := os.MkdirAll(p.path("app"), 0o755)
	if err != nil {
		return err
	}
	f, err := os.Create(p.path(serviceLock))
	if err != nil {
		return err
	}
	defer f.Close()
	return p.rest(errors.Join(flock(f, true), f.Sync()))
}

func (p *program) shell(script string) error {
	out, err := exec.Command("sh", "-c", `cd "$0" && `+script, p.path("app")).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}

func produceUnderLock(p *program, silence func()) error {
	// From its second use on the lock is delegated, so that its release waits for nothing.
	err := errors.Join(p.shell("touch first && flock job.lock true && flock job.lock true"), syncPath(p.path("app")),
		p.shell(fmt.Sprintf("flock job.lock sh -c 'head -c %d /dev/urandom >data' && touch done", fileSize)))
	silence()
	return p.rest(err)
}

func takeJobLock(p *program) error { return p.shell("flock job.lock true") }

func wantMarkerAndData(p *program) error {
	_, err := os.Stat(p.path("app", "done"))
	if err != nil {
		return err
	}
	data, err := os.ReadFile(p.path("app", "data"))
	if len(data) != fileSize {
		return fmt.Errorf("the marker is there, and its file has %d bytes: %v", len(data), err)
	}
	return nil
}

func wantNoMarkerWithoutData(p *program) error {
	err := wantMarkerAndData(p)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func removeCache(p *program, silence func()) error {
	log, err := os.Create(p.path("app", logName))
	if err != nil {
		return err
	}
	defer log.Close()
	err = errors.Join(p.shell("mkdir cache && cd cache && touch $(seq 40)"), log.Sync(), p.shell("rm -rf cache"))
	silence()
	_, late := log.Write(entry(1))
	return p.rest(errors.Join(err, late, log.Sync(), p.shell("touch upload")))
}

func removeCacheToo(p *program) error { return p.shell("rm -rf cache") }

func wantLogLine(p *program) error {
	data, err := os.ReadFile(p.path("app", logName))
	if err == nil && !bytes.Equal(data, entry(1)) {
		return fmt.Errorf("the log has %q", data)
	}
	return err
}

const counted = 100

// countInMapping counts under a lock on a record, as TDB does.
func countInMapping(p *program, silence func()) error {
	f, err := os.Create(p.path("app", databaseName))
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.Write(make([]byte, ledgerSize))
	pages, unmapped := unix.Mmap(int(f.Fd()), 0, ledgerSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	err = errors.Join(err, unmapped, f.Sync())
	lock := func(kind int16) error {
		return uninterrupted("fcntl", func() error { return unix.FcntlFlock(f.Fd(), unix.F_SETLKW, &unix.Flock_t{Type: kind, Len: 8}) })
	}
	for n := byte(0); n <= counted && err == nil; n++ {
		if n == counted {
			silence()
		}
		err = lock(unix.F_WRLCK)
		if err == nil && pages[0] != n {
			return fmt.Errorf("the count has gone from %d to %d", n, pages[0])
		}
		pages[0]++
		err = errors.Join(err, lock(unix.F_UNLCK))
	}
	return p.rest(errors.Join(err, mapping(pages).Sync()))
}

func wantCount(p *program) error {
	data, err := os.ReadFile(p.path("app", databaseName))
	if err == nil && data[0] != counted+1 {
		return fmt.Errorf("the count is %d", data[0])
	}
	return err
}

func holdThroughSilence(p *program, silence func()) error {
	guard, err1 := os.Create(p.path("app", jobLock))
	log, err2 := os.Create(p.path("app", logName))
	if err1 != nil || err2 != nil {
		return errors.Join(err1, err2)
	}
	defer guard.Close()
	defer log.Close()
	err := flock(guard, true)
	_, err1 = log.Write(entry(1)[:entrySize/2])
	silence()
	_, err2 = log.Write(entry(1)[entrySize/2:])
	return p.rest(errors.Join(err, err1, err2, log.Sync()))
}

func wantLockAndLogLine(p *program) error {
	return errors.Join(p.shell("flock -n -E 0 job.lock false"), wantLogLine(p))
}
