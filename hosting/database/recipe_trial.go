package database

// This file test-starts a database server on each machine, long before a fail-over needs it. The
// test touches neither the service's directory nor its port.

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// VerifierVariable gives a Starter the hash of the password.
	VerifierVariable = "HONEYANT_VERIFIER"
	// versionVariable tells it which of several installed versions is to create the database.
	versionVariable = "HONEYANT_TRIAL_VERSION"

	// scratchHome is on a disk, and AppArmor's profiles allow it.
	scratchHome   = "/var/tmp"
	trialDeadline = 10 * time.Minute
	trialPace     = 200 * time.Millisecond

	firstRetry, slowestRetry = time.Minute, 15 * time.Minute
)

var trialPort = sync.OnceValues(socket.FreePort)

// StartCheck says how this machine starts a server.
type StartCheck struct {
	NodeDir string // keeps what has been tried
	UID     uint32
	// Starter calls Prepare and becomes the server. It gets the recipe, Dir, Port and RunDir.
	Starter []string
}

// attempt remembers the result of something costly.
type attempt struct {
	of      string
	failure *spec.Problem
	pause   time.Duration
	retry   time.Time
}

// make calls do for a new subject, and less and less often while it fails.
func (a *attempt) make(ctx context.Context, subject string, do func() *spec.Problem) *spec.Problem {
	if a.of != subject {
		*a = attempt{}
	} else if a.failure == nil || time.Now().Before(a.retry) {
		return a.failure
	}
	failure := do()
	if ctx.Err() == nil {
		pause := wait.Next(a.pause, firstRetry, slowestRetry)
		*a = attempt{subject, failure, pause, time.Now().Add(pause)}
	}
	return failure
}

func (s *Server) trialFile(t StartCheck) string {
	return filepath.Join(t.NodeDir, "trials", s.Name+"-"+s.has)
}

// Tried reports whether the server that the last Check found has started on this machine.
func (s *Server) Tried(t StartCheck) bool {
	noted, err := os.ReadFile(s.trialFile(t))
	return err == nil && string(noted) == s.asked
}

// Try starts that server on scratch data, unless it has been tried. It returns why that fails.
func (s *Server) Try(ctx context.Context, t StartCheck) *spec.Problem {
	if s.Tried(t) {
		return nil
	}
	if s.trial.failure == nil { // the note of a success may have been deleted
		s.trial = attempt{}
	}
	return s.trial.make(ctx, s.asked, func() *spec.Problem {
		err := s.tryAlone(ctx, t)
		if err == nil {
			return nil
		}
		return &spec.Problem{Text: fmt.Sprintf("a trial start of %s %s has failed: %v", s.Title, s.has, err), Do: trialAdvice(err.Error())}
	})
}

// tryAlone waits for the machine's other trials, since each takes a server's memory.
func (s *Server) tryAlone(ctx context.Context, t StartCheck) error {
	trials := filepath.Dir(s.trialFile(t))
	if err := os.MkdirAll(trials, 0o700); err != nil {
		return err
	}
	release, err := fsutil.TakeLock(ctx, trials)
	if err != nil {
		return err
	}
	defer release()
	if s.Tried(t) {
		return nil
	}
	scratch := t.scratch()
	if err := os.RemoveAll(scratch); err != nil {
		return err
	}
	if err := os.Mkdir(scratch, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	data := filepath.Join(scratch, "db")
	err = errors.Join(os.Mkdir(data, 0o700), os.Chown(data, int(t.UID), -1), os.Chown(scratch, int(t.UID), -1))
	if err != nil {
		return err
	}
	if err := s.startOnce(ctx, t, data, scratch); err != nil {
		return err
	}
	return replace(s.trialFile(t), s.asked)
}

// scratch is always the same, so the next trial clears what a power cut has left.
func (t StartCheck) scratch() string {
	return fmt.Sprintf("%s/honeyant-trial-%.4x", scratchHome, sha256.Sum256([]byte(t.NodeDir)))
}

func (s *Server) startOnce(ctx context.Context, t StartCheck, data, sockets string) error {
	port, err := trialPort()
	if err != nil {
		return err
	}
	ctx, stop := context.WithTimeout(ctx, trialDeadline)
	defer stop()
	cmd := commandOf(ctx, t.UID, data, slices.Concat(t.Starter, []string{s.Name, data, strconv.Itoa(port), sockets}))
	cmd.Env = append(cmd.Env, VerifierVariable+"="+s.verifier(rand.Text(), data), versionVariable+"="+s.has, OwnTemp(sockets))
	// A PostgreSQL that is killed leaves its shared memory behind.
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, unix.SignalNum("SIG"+s.StopSignal)) }
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	ended := make(chan error, 1)
	go func() { ended <- cmd.Run() }()
	for !s.Answers(fmt.Sprint("127.0.0.1:", port)) {
		select {
		case err := <-ended:
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("it has not answered in time: %s", complaint(said.String(), err))
			}
			return errors.New(complaint(said.String(), err))
		case <-time.After(trialPace):
		}
	}
	stop()
	<-ended
	return nil
}
