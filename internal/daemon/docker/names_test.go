package docker

import (
	"context"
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

	"github.com/honeyant/honeyant/internal/records/volumes"
)

func TestTheNamesAnswerForAColonyThatIsAway(t *testing.T) {
	s := newSite(t)
	if err := os.MkdirAll(filepath.Dir(pluginNames), 0o700); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var starting atomic.Bool
		lost := time.Now().Add(2 * listEvery)
		o := Options{Dir: s.dir, Daemon: s, Log: slog.New(slog.DiscardHandler), Mount: func(string) (string, bool) { return "/srv", !starting.Load() }}
		p := &Plugin{run: s.run, driver: newDriver(o, ""), host: Host{Unheard: func() time.Duration { return time.Since(lost) }}}
		has := func(when, want string) {
			t.Helper()
			p.followNames(t.Context())
			if got, _ := os.ReadFile(pluginNames); string(got) != want {
				t.Errorf("%s: %q, want %q", when, got, want)
			}
		}
		takes := func(call, name string, want time.Duration, status int) {
			t.Helper()
			began, w := time.Now(), httptest.NewRecorder()
			p.ServeHTTP(w, httptest.NewRequest(http.MethodPost, call, strings.NewReader(`{"Name":"`+name+`"}`)))
			if took := time.Since(began); took != want || w.Code != status {
				t.Errorf("%s %s: %d after %v, want %d after %v", call, name, w.Code, took, status, want)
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
		takes(getCall, "local", 0, http.StatusInternalServerError)
		starting.Store(false)
		takes(getCall, "local", silence, http.StatusInternalServerError)
		takes(getCall, "mad", 0, http.StatusInternalServerError)
		takes(listCall, "", 0, http.StatusInternalServerError)
		<-time.After(time.Hour)
		has("in an outage", "restored\nmade\n")
		takes(getCall, "made", askPatience, http.StatusOK)
		synctest.Wait()
		s.away.Store(false)
		lost = time.Now()
		has("with a volume of the colony", "")
	})
}

func TestTheHolderAnswersAnEngineWithoutVolumes(t *testing.T) {
	s := newSite(t)
	s.listed = []volumes.Volume{{Name: "data"}}
	p := s.daemon("/srv")
	p.Leave()
	p.followNames(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan bool)
	go func() { served <- Meanwhile(ctx, s.dir, s.run, s.holder.files) }()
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
	p = s.daemon("/srv")
	calls.Wait()
	s.until("the holder to have only the socket", func() bool { return slices.Equal(s.holder.names(), []string{socketName}) })
	if p.Leave(); Meanwhile(ctx, s.dir, s.run, s.holder.files) {
		t.Error("it serves an engine with a volume of the colony")
	}
}

func TestAStandInFollowsAHolderThatLetsGo(t *testing.T) {
	s := newSite(t)
	s.daemon("/srv").Leave()
	s.holder.Drop(socketName)
	go func() { s.standIns <- StandIn(t.Context(), s.run) }()
	s.until("the stand-in", func() bool { return s.ask(listCall, "{}") == "{}\n" })
	if err := os.Remove(enginePID); err != nil || <-s.standIns != nil {
		t.Fatal(err)
	}
}
