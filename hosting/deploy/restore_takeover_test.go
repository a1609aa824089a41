package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// server switches only to its latest copy, as the real ones do. Each hook is called once.
type server struct {
	*rig
	failure                     error
	beforePrepare, beforeSwitch func()
	copies, copy                int
}

func callOnce(hook *func()) {
	call := *hook
	*hook = nil
	if call != nil {
		call()
	}
}

func (s *server) Prepare(context.Context, *spec.AppDatabase, string, bool) (func(context.Context) error, error) {
	callOnce(&s.beforePrepare)
	s.copies++
	s.copy = s.copies
	mine := s.copy
	return func(context.Context) error {
		callOnce(&s.beforeSwitch)
		if s.copy != mine {
			return errors.New("the copy has gone")
		}
		if s.failure == nil {
			s.events = append(s.events, "switch")
		}
		return s.failure
	}, nil
}

func (s *server) Discard(context.Context, *spec.AppDatabase) error {
	s.copy = 0
	return nil
}

// retry is a member that goes on with the restore.
func (s *server) retry() error {
	member := controller.Client{Call: s.answer, Mount: s.Mount}
	return member.Resume(s.Context(), "/apps/shop", map[string]controller.Script{RestoreKind: RestoreScript(s)})
}

func (s *server) abandon() error { return s.Abandon(s.Context(), "shop", s) }

func (s *server) loseLock() {
	locks, _ := filepath.Glob(s.Mount + "/.honeyant-change-*" + fsutil.LockSuffix)
	if len(locks) != 1 {
		s.Fatalf("the locks are %q", locks)
	}
	s.ok(os.Remove(locks[0]))
}

// playStuck begins with a restore whose switch has failed once.
func playStuck(t *testing.T, test func(*server)) {
	play(t, func(r *rig) {
		r.sendRestore()
		s := &server{rig: r, failure: honeyant.NoSpace}
		if err := s.retry(); !errors.Is(err, s.failure) {
			r.Fatal(err)
		}
		s.failure, r.events, r.Changes.Warn = nil, nil, r.Say
		test(s)
	})
}

func TestAnOvertakenMemberDoesNotReplaceTheDatabase(t *testing.T) {
	for _, prepared := range []bool{false, true} {
		for want, overtake := range map[string]func(*server) error{"switch, start": (*server).retry, "": (*server).abandon} {
			playStuck(t, func(s *server) {
				hook := &s.beforePrepare
				if prepared {
					hook = &s.beforeSwitch
				}
				*hook = func() {
					s.loseLock()
					s.ok(overtake(s))
				}
				err := s.retry()
				if got := strings.Join(s.events, ", "); got != want || !strings.Contains(fmt.Sprint(err), "taken the change over") {
					s.Errorf("prepared %t: %v after %q, want %q", prepared, err, got, want)
				}
			})
		}
	}
}

func TestGivingUpWaitsForThePresentTry(t *testing.T) {
	for _, c := range []struct {
		lasts   time.Duration
		failure error
		refused bool
		live    int
	}{
		{time.Minute, nil, false, 3},
		{time.Minute, honeyant.NoSpace, false, 0},
		{time.Hour, honeyant.NoSpace, true, 2},
	} {
		playStuck(t, func(s *server) {
			result := make(chan error, 1)
			s.failure = c.failure
			s.beforeSwitch = func() {
				go func() { result <- s.abandon() }()
				time.Sleep(c.lasts)
				s.runs(2, "")
			}
			if err := s.retry(); !errors.Is(err, c.failure) {
				s.Errorf("%+v: the try ends with %v", c, err)
			}
			if err := <-result; (err != nil) != c.refused {
				s.Errorf("%+v: giving up ends with %v", c, err)
			}
			s.runs(c.live, "")
			if strings.Contains(s.said, "is given up") != (c.live == 0) {
				s.Errorf("%+v: it says %q", c, s.said)
			}
		})
	}
}
