package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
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

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/host/socket"
)

func (s *shelf) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.files))
}

// site is a machine with a running engine, on which daemons follow each other. Its colony has
// every volume.
type site struct {
	*testing.T
	Daemon
	dir, run   string
	holder     shelf
	stamp      string
	listed     []volumes.Volume
	away       atomic.Bool
	unmounted  atomic.Bool
	levelThree atomic.Bool  // there is no stamp
	waiting    atomic.Int32 // calls to the colony while it is away
	standIns   chan error   // their ends
}

func newSite(t *testing.T) *site {
	t.Chdir(t.TempDir()) // a socket's path must be short
	s := &site{T: t, dir: t.TempDir(), run: ".", holder: shelf{files: map[string]*os.File{}}, standIns: make(chan error, 9)}
	if err := os.WriteFile(enginePID, fmt.Append(nil, os.Getpid()), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *site) Call(ctx context.Context, _ string, params, result any) error {
	if s.away.Load() {
		s.waiting.Add(1)
		defer s.waiting.Add(-1)
		<-ctx.Done()
		return honeyant.Unavailable
	}
	switch result := result.(type) {
	case *volumes.Volume:
		result.Name = params.(volumes.Request).Name
	case *string:
		if s.levelThree.Load() {
			return honeyant.Invalid
		}
		*result = s.stamp
	case *[]volumes.Volume:
		*result = slices.Clone(s.listed)
	}
	return nil
}

func (s *site) daemon(mount string) *Plugin {
	o := Options{Dir: s.dir, Daemon: s, Log: slog.New(slog.DiscardHandler), Mount: func(string) (string, bool) { return mount, !s.unmounted.Load() }}
	p := start(newDriver(o, ""), Host{Holder: &s.holder, Left: s.holder.copies(), Unheard: func() time.Duration { return 0 },
		StandIn: func(context.Context, string) error {
			go func() { s.standIns <- StandIn(s.Context(), s.dir, s.run) }()
			return nil
		}}, s.run)
	s.Cleanup(p.Leave)
	s.until("the first look", func() bool {
		select {
		case p.nudge <- struct{}{}:
			return true
		default:
			return false
		}
	})
	return p
}

func (s *site) until(what string, ok func() bool) {
	s.Helper()
	for began := time.Now(); !ok(); <-time.After(time.Millisecond) {
		if time.Since(began) > time.Minute {
			s.Fatal("waited in vain for " + what)
		}
	}
}

// ask makes a call, once. It returns the answer, or why there is none.
func (s *site) ask(call, body string) string {
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	resp, err := socket.New(pluginSocket, socket.Options{}).Do(ctx, http.MethodPost, call, []byte(body))
	if err != nil {
		return "broken: " + err.Error()
	}
	defer resp.Body.Close()
	answer, _ := io.ReadAll(resp.Body)
	return string(answer)
}

// begin makes a call in the background. Its answer must contain want.
func (s *site) begin(calls *sync.WaitGroup, name, want string) {
	calls.Go(func() {
		if got := s.ask(getCall, fmt.Sprintf(`{"Name":%q}`, name)); !strings.Contains(got, want) {
			s.Errorf("%s: %s, want %s", name, got, want)
		}
	})
}

func TestTheNextDaemonAnswersTheCalls(t *testing.T) {
	s := newSite(t)
	var calls sync.WaitGroup
	s.away.Store(true)
	p := s.daemon("/srv")
	s.begin(&calls, "one", `"/srv/volumes/one"`)
	s.begin(&calls, "two", `"/srv/volumes/two"`)
	s.until("two calls", func() bool { return s.waiting.Load() == 2 })
	p.Leave()
	s.begin(&calls, "between", `"/srv/volumes/between"`)
	gone, err := net.Dial("unix", pluginSocket)
	if err != nil {
		t.Fatal("between two daemons:", err)
	}
	p = s.daemon("/srv")
	fmt.Fprint(gone, "POST /VolumeDriver.Get HTTP/1.0\r\nContent-Length: 15\r\n\r\n", `{"Name":"gone"}`)
	s.until("four calls", func() bool { return s.waiting.Load() == 4 })
	p.Leave()
	gone.Close()
	s.away.Store(false)
	s.daemon("/srv")
	calls.Wait()
	s.until("the holder to have only the socket", func() bool { return slices.Equal(s.holder.names(), []string{socketName}) })
	if used := UsedVolumes(s.dir); !slices.Equal(used, []string{"between", "one", "two"}) {
		t.Errorf("the driver was asked for %v", used)
	}
}

// A holder lets go of everything if a daemon takes over a minute to mount.
func TestTheHolderGetsTheSocketAgainAfterALateMount(t *testing.T) {
	s := newSite(t)
	s.daemon("/srv").Leave()
	s.unmounted.Store(true)
	p := s.daemon("/srv")
	s.holder.Drop(socketName)
	s.unmounted.Store(false)
	s.until("the holder to have the socket", func() bool {
		p.Refresh()
		return slices.Equal(s.holder.names(), []string{socketName})
	})
}

func TestCallsEndIfNoDriverFollows(t *testing.T) {
	for name, end := range map[string]func(*site, *Plugin){
		"stop": func(_ *site, p *Plugin) { p.Close() },
		"off":  func(s *site, p *Plugin) { p.Leave(); s.daemon("") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.levelThree.Store(true) // no names, so no stand-in
			p := s.daemon("/srv")
			s.ask(getCall, `{"Name":"used"}`)
			s.away.Store(true)
			var calls sync.WaitGroup
			s.begin(&calls, "one", map[string]string{"stop": "is stopped"}[name])
			s.until("the call", func() bool { return s.waiting.Load() == 1 })
			end(s, p)
			s.until("an empty holder", func() bool { return len(s.holder.names()) == 0 })
			calls.Wait()
			if _, err := os.Lstat(pluginSocket); err == nil {
				t.Error("the socket is left behind")
			}
		})
	}
}

func TestARepeatedCallHasNoBody(t *testing.T) {
	s := newSite(t)
	s.daemon("/srv")
	for _, call := range []string{"Create", "Remove", "Mount", "Unmount", "Path", "Get"} {
		if got := s.ask("/VolumeDriver."+call, ""); !strings.Contains(got, "try again") {
			t.Errorf("%s: %s", call, got)
		}
	}
	s.ask(getCall, `{"Name":"used"}`)
	if got := s.ask(getCall, ""); !strings.HasPrefix(got, "broken") {
		t.Errorf("the engine would forget a volume: %s", got)
	}
}

func TestAStandInAnswersAnEngineWithoutVolumes(t *testing.T) {
	s := newSite(t)
	stop := func() {
		t.Helper()
		s.daemon("/srv").Close()
		s.until("the stand-in", func() bool { return strings.Contains(s.ask(getCall, `{"Name":"local"}`), "is stopped") })
	}
	stop()
	if list, hello := s.ask(listCall, "{}"), s.ask("/Plugin.Activate", ""); list != "{}\n" || !strings.Contains(hello, "is stopped") {
		t.Errorf("List: %s, Activate: %s", list, hello)
	}
	p := s.daemon("/srv")
	if err := errors.Join(<-s.standIns, StandIn(t.Context(), s.dir, s.run)); err != nil || !strings.Contains(s.ask("/Plugin.Activate", ""), "VolumeDriver") {
		t.Fatalf("stand-ins do not give way to the daemon: %v", err)
	}
	p.Leave()
	stop()
	if err := errors.Join(os.Remove(enginePID), <-s.standIns); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(pluginSocket + "*"); len(left) > 0 {
		t.Errorf("left after the engine's end: %v", left)
	}
}

func TestAStandInKeepsAnEngineToTheColonysVolumes(t *testing.T) {
	s := newSite(t)
	s.learn("learnt")
	p := s.daemon("/srv")
	s.ask(getCall, `{"Name":"new"}`)
	p.Close()
	s.until("the stand-in", func() bool { return strings.Contains(s.ask(getCall, `{"Name":"local"}`), "is stopped") })
	for _, c := range []struct{ call, body, want string }{
		{getCall, `{"Name":"learnt"}`, `"Name":"learnt"`},
		{getCall, `{"Name":"new"}`, `"Name":"new"`},
		{getCall, "", "broken"},
		{listCall, "{}", "is stopped"},
		{"/VolumeDriver.Mount", `{"Name":"new"}`, "is stopped"},
	} {
		if got := s.ask(c.call, c.body); !strings.Contains(got, c.want) {
			t.Errorf("%s %s: %s, want %s", c.call, c.body, got, c.want)
		}
	}
}

func TestAnEngineWithoutVolumesDoesNotWaitForTheColony(t *testing.T) {
	s := newSite(t)
	synctest.Test(t, func(t *testing.T) {
		mounted, unheard := true, time.Duration(0)
		o := Options{Dir: s.dir, Daemon: s, Log: slog.New(slog.DiscardHandler), Mount: func(string) (string, bool) { return "/srv", mounted }}
		p := &Plugin{run: s.run, driver: newDriver(o, ""), host: Host{Unheard: func() time.Duration { return unheard }}}
		takes := func(when, call, name string, want time.Duration) {
			t.Helper()
			began := time.Now()
			p.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, call, strings.NewReader(`{"Name":"`+name+`"}`)))
			if took := time.Since(began); took != want {
				t.Errorf("%s: %s takes %v, want %v", when, call, took, want)
			}
		}
		s.away.Store(true)
		unheard = time.Second
		takes("during an election", getCall, "local", namePatience-time.Second)
		takes("during an election", getCall, strings.Repeat("0f", 32), 0)
		unheard = silence
		takes("during an election", listCall, "", 0)
		unheard = time.Minute
		takes("in an outage", getCall, "local", 0)
		takes("in an outage", listCall, "", 0)
		mounted, unheard = false, 0
		p.missing.Store(20)
		takes("when the mount fails", getCall, "local", 0)
		mounted = true
		s.away.Store(false)
		takes("afterwards", getCall, "data", 0)
		s.away.Store(true)
		unheard = time.Minute
		takes("with a volume of the colony", getCall, "other", namePatience)
	})
}
