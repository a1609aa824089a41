package docker

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/volumes"
)

// takes makes a call in fake time.
func (p *Plugin) takes(t *testing.T, call, name string, want time.Duration, status int) {
	t.Helper()
	began, w := time.Now(), httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequest(http.MethodPost, call, strings.NewReader(`{"Name":"`+name+`"}`)))
	if took := time.Since(began); took != want || w.Code != status {
		t.Errorf("%s %s: %d after %v, want %d after %v", call, name, w.Code, took, status, want)
	}
}

func TestTheNamesAnswerForAColonyThatIsAway(t *testing.T) {
	s := newSite(t)
	synctest.Test(t, func(t *testing.T) {
		var starting atomic.Bool
		lost := time.Now().Add(2 * listEvery)
		o := Options{Dir: s.dir, Daemon: s, Log: slog.New(slog.DiscardHandler), Mount: func(string) (string, bool) { return "/srv", !starting.Load() }}
		p := &Plugin{run: s.run, driver: newDriver(o, ""), host: Host{Unheard: func() time.Duration { return time.Since(lost) }}}
		has := func(when, want string) {
			t.Helper()
			p.followNames(t.Context())
			if got, _ := os.ReadFile(filepath.Join(s.dir, namesFile)); string(got) != want {
				t.Errorf("%s: %q, want %q", when, got, want)
			}
		}
		has("at first", "")
		s.listed = []volumes.Volume{{Name: "restored"}}
		has("with the same stamp", "")
		<-time.After(listEvery)
		has("later", "restored\n")
		s.stamp, s.listed = "new", append(s.listed, volumes.Volume{Name: "made"})
		has("with a new stamp", "restored\nmade\n")

		<-time.After(time.Until(lost))
		s.away.Store(true)
		starting.Store(true)
		p.takes(t, getCall, "local", 0, http.StatusInternalServerError)
		starting.Store(false)
		p.takes(t, getCall, "local", silence, http.StatusInternalServerError)
		p.takes(t, getCall, "mad", 0, http.StatusInternalServerError)
		p.takes(t, listCall, "", 0, http.StatusInternalServerError)
		<-time.After(time.Hour)
		has("in an outage", "restored\nmade\n")
		p.takes(t, getCall, "made", askPatience, http.StatusOK)
		synctest.Wait()
		s.away.Store(false)
		lost = time.Now()
		s.stamp, s.listed = "newer", append(s.listed, volumes.Volume{Name: "later"})
		has("with a volume of the colony", "restored\nmade\nlater\n")
		s.away.Store(true)
		p.takes(t, getCall, "later", askPatience, http.StatusOK)
		p.takes(t, getCall, "local", namePatience, http.StatusInternalServerError)
	})
}

// learn returns a daemon that has left for a restart, and has noted the colony's only volume.
func (s *site) learn(name string) *Plugin {
	s.listed = []volumes.Volume{{Name: name}}
	p := s.daemon("/srv")
	p.Leave()
	p.followNames(s.Context())
	return p
}

func TestTheNamesOutliveTheDaemon(t *testing.T) {
	s := newSite(t)
	s.learn("data")
	s.daemon("/srv").Close()
	s.until("the stand-in", func() bool { return strings.Contains(s.ask(getCall, `{"Name":"local"}`), "is stopped") })
	if got := s.ask(getCall, `{"Name":"data"}`); !strings.Contains(got, `"Name":"data"`) {
		t.Errorf("without the daemon, the engine would make a local volume: %s", got)
	}

	synctest.Test(t, func(t *testing.T) { // a boot in an outage
		o := Options{Dir: s.dir, Daemon: s, Log: slog.New(slog.DiscardHandler), Mount: func(string) (string, bool) { return "/srv", false }}
		p := &Plugin{run: t.TempDir(), driver: newDriver(o, ""), host: Host{Unheard: func() time.Duration { return 0 }}}
		p.followNames(t.Context())
		p.takes(t, getCall, "local", 0, http.StatusInternalServerError)
		p.takes(t, getCall, "data", askPatience, http.StatusOK)
	})
}

func TestTheNamesAreThereBeforeTheEngine(t *testing.T) {
	s := newSite(t)
	p := s.learn("old")
	s.stamp, s.listed = "new", []volumes.Volume{{Name: "data"}}
	t.Setenv("PATH", s.dir)
	program := filepath.Join(s.dir, "dockerd")
	if err := errors.Join(os.Remove(enginePID), os.WriteFile(program, nil, 0o700)); err != nil {
		t.Fatal(err)
	}
	p.followNames(t.Context())
	if got, err := os.ReadFile(filepath.Join(s.dir, namesFile)); string(got) != "data\n" {
		t.Errorf("beside a stopped engine: %q, %v", got, err)
	}
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	p.followNames(t.Context())
	if _, err := os.Stat(filepath.Join(s.dir, namesFile)); err == nil {
		t.Error("names that nobody keeps up to date stay")
	}
}

func TestTheHolderAnswersAnEngineWithoutVolumes(t *testing.T) {
	s := newSite(t)
	s.learn("data")
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan bool)
	go func() { served <- ServeWithoutDaemon(ctx, s.dir, s.holder.files) }()
	var calls sync.WaitGroup
	s.begin(&calls, "data", `"/srv/volumes/data"`)
	for call, want := range map[string]string{getCall: "restarts", listCall: "restarts", "/Plugin.Activate": "VolumeDriver"} {
		if got := s.ask(call, `{"Name":"local"}`); !strings.Contains(got, want) {
			t.Errorf("%s: %s", call, got)
		}
	}
	if cancel(); !<-served {
		t.Error("it has not served")
	}
	p := s.daemon("/srv")
	calls.Wait()
	s.until("the holder to have only the socket", func() bool { return slices.Equal(s.holder.names(), []string{socketName}) })
	p.Leave()
	if ServeWithoutDaemon(ctx, s.dir, s.holder.files) {
		t.Error("it serves an engine with a volume of the colony")
	}
}

func TestAStandInFollowsAHolderThatLetsGo(t *testing.T) {
	s := newSite(t)
	s.daemon("/srv").Leave()
	s.holder.Drop(socketName)
	go func() { s.standIns <- StandIn(t.Context(), s.dir, s.run) }()
	s.until("the stand-in", func() bool { return s.ask(listCall, "{}") == "{}\n" })
	if err := os.Remove(enginePID); err != nil || <-s.standIns != nil {
		t.Fatal(err)
	}
}
