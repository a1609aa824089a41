package gateway_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/control"
)

// follower is a gateway whose daemon the test plays.
type follower struct {
	*gateway
	node     string
	registry registry.Client
	report   atomic.Pointer[spec.GatewayReport]
	away     atomic.Bool
	kill     func()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFollower(t *testing.T, caddyfile string) *follower {
	t.Parallel()
	node, err := os.MkdirTemp("", "node") // a socket's path must be short
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(node) })
	f := &follower{gateway: &gateway{t: t, dir: t.TempDir(), log: &lockedBuffer{}}, node: node, registry: registrytest.New()}
	f.config = filepath.Join(f.dir, "Caddyfile")
	if caddyfile != "" {
		check(t, os.WriteFile(f.config, []byte(caddyfile), 0o600))
	}
	check(t, spec.AllowedRoles{Sites: true}.Save(node))
	methods := api.Methods{
		"mounts": api.Typed(func(context.Context, api.None) (api.MountsStatus, error) {
			return api.MountsStatus{Missing: []api.MissingMount{{Path: filepath.Join(f.dir, "colony")}}}, nil
		}),
		"hosting.gateway": api.Typed(func(_ context.Context, r spec.GatewayReport) (api.None, error) {
			f.report.Store(&r)
			return api.None{}, nil
		}),
		"hosting.machines": api.Typed(func(context.Context, api.None) ([]spec.Machine, error) { return nil, nil }),
		"registry.put":     relay[registry.Change](f, "registry.put"),
	}
	for _, name := range []string{"registry.get", "registry.list", "registry.watch"} {
		methods[name] = relay[registry.Query](f, name)
	}
	daemon, err := api.Listen(node, methods, slog.New(slog.DiscardHandler))
	check(t, err)
	t.Cleanup(func() { daemon.Close() })
	f.launch()
	return f
}

func relay[T any](f *follower, method string) func(context.Context, json.RawMessage) (any, error) {
	return api.Typed(func(ctx context.Context, params T) (answer json.RawMessage, err error) {
		if f.away.Load() {
			return nil, os.ErrDeadlineExceeded
		}
		err = f.registry.Call(ctx, method, params, &answer)
		return answer, err
	})
}

func (f *follower) launch() {
	f.t.Helper()
	f.client = &control.Client{Dir: control.Dir(filepath.Join(f.dir, "control"))}
	f.report.Store(nil)
	cmd := exec.Command(program, "run", "--config", f.config, "--colony", f.node, "--announce", "20ms", "--control", string(f.client.Dir))
	cmd.Stdout, cmd.Stderr = f.log, f.log
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+f.dir, "XDG_CONFIG_HOME="+f.dir)
	check(f.t, cmd.Start())
	f.kill = func() {
		cmd.Process.Signal(syscall.SIGKILL)
		cmd.Wait()
	}
	kill := f.kill
	f.t.Cleanup(func() {
		kill()
		if f.t.Failed() {
			f.t.Logf("%+v\n%s", f.report.Load(), f.log)
		}
	})
	eventually(f.t, "the first report", time.Minute, func() bool { return f.report.Load() != nil })
}

// put stores a site, and returns what the gateway makes of it.
func (f *follower) put(s spec.Site) spec.SiteReport {
	f.t.Helper()
	value, _ := json.Marshal(s)
	return f.putText(s.Name, string(value))
}

func (f *follower) putText(name, value string) spec.SiteReport {
	f.t.Helper()
	check(f.t, f.registry.Put(f.t.Context(), spec.SiteKey(name), []byte(value)))
	e, err := f.registry.Get(f.t.Context(), spec.SiteKey(name))
	check(f.t, err)
	return f.until(name, func(r spec.SiteReport) bool { return r.Version == e.Version })
}

// until waits for a report of a colony's site. It is empty if there is none.
func (f *follower) until(name string, ok func(spec.SiteReport) bool) (found spec.SiteReport) {
	f.t.Helper()
	eventually(f.t, "a report of "+name, time.Minute, func() bool {
		found = spec.SiteReport{}
		for _, r := range f.report.Load().Sites {
			if r.Name == name && !r.Local {
				found = r
			}
		}
		return ok(found)
	})
	return found
}

func origin(t *testing.T, text string) []string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }))
	t.Cleanup(s.Close)
	return []string{s.URL}
}

// port returns the name of a site on a free port, and its URL.
func port(t *testing.T) (name, url string) {
	address := free(t)
	return address[strings.LastIndex(address, ":"):], "http://" + address
}

func TestABadSiteCostsTheOthersNothing(t *testing.T) {
	f := newFollower(t, "")
	good, url := port(t)
	f.put(spec.Site{Name: good, To: origin(t, "honey")})
	ctx, stop := context.WithCancel(t.Context())
	failed := make(chan error, 1)
	go func() {
		client := httpClient(false, false)
		var err error
		for err == nil && ctx.Err() == nil {
			err = ask(t.Context(), client, http.MethodPost, url, "honey")
			time.Sleep(5 * time.Millisecond)
		}
		failed <- err
	}()

	taken, takenURL := port(t)
	other, err := net.Listen("tcp", taken)
	check(t, err)
	defer other.Close()
	for says, r := range map[string]spec.SiteReport{
		"is taken by":   f.put(spec.Site{Name: taken, To: origin(t, "later")}),
		"later version": f.putText(good, fmt.Sprintf(`{"name":%q,"to":["http://127.0.0.1:1"],"new":1}`, good)),
		"no user":       f.put(spec.Site{Name: "a.test", Dav: "/", Terminal: "no-such-user", Admins: []string{"anna"}, Internal: true}),
		"protocols":     f.put(spec.Site{Name: "b.test" + good, To: origin(t, "b"), Internal: true}),
	} {
		if !r.Refused || r.Served != (r.Name == good) || r.Problem == nil || !strings.Contains(r.Problem.Text, says) {
			t.Errorf("%s: %+v: %+v", says, r, r.Problem)
		}
	}
	other.Close()
	f.until(taken, func(r spec.SiteReport) bool { return r.Served && !r.Refused })
	f.serves(takenURL, "later")
	stop()
	check(t, <-failed)

	f.away.Store(true)
	f.kill()
	f.launch()
	f.serves(url, "honey") // its last definition that worked
	f.serves(takenURL, "later")
	check(t, f.registry.Put(t.Context(), spec.SiteKey(good), nil))
	f.away.Store(false)
	f.until(good, func(r spec.SiteReport) bool { return r.Name == "" })
}

func TestSitesNeedTheConsent(t *testing.T) {
	own, ownURL := port(t)
	f := newFollower(t, own+" {\n\trespond own\n}\n")
	check(t, os.WriteFile(f.config, []byte("half an { edit"), 0o600))
	name, url := port(t)
	f.put(spec.Site{Name: name, To: origin(t, "honey")})
	f.serves(url, "honey")
	f.until(name, func(r spec.SiteReport) bool { return r.Probed })
	if r := f.put(spec.Site{Name: own, To: origin(t, "other")}); !r.Refused || r.Served {
		t.Errorf("the colony has taken a site of the machine: %+v", r)
	}
	check(t, spec.AllowedRoles{}.Save(f.node))
	f.until(name, func(r spec.SiteReport) bool { return r.Name == "" })
	if ask(t.Context(), httpClient(false, false), http.MethodGet, url, "") == nil {
		t.Error("it is served without the consent")
	}
	f.serves(ownURL, "own")
	if strings.Contains(f.log.String(), "honeyant-probe") {
		t.Error("probes fill the access log")
	}
}

// The machine's Caddyfile imports a file that breaks, so that no configuration loads any more.
func TestWhatCannotBeUnloadedIsReportedAndLetsNobodyIn(t *testing.T) {
	part := filepath.Join(t.TempDir(), "part")
	check(t, os.WriteFile(part, []byte("(unused) {\n}\n"), 0o600))
	f := newFollower(t, "import "+part+"\n")
	name, _ := port(t)
	if r := f.put(spec.Site{Name: name, Dav: "/files", Dashboard: "off"}); !r.Served {
		t.Fatalf("%+v: %+v", r, r.Problem)
	}
	users := filepath.Join(f.dir, "colony", "users")
	_, err := os.Stat(users)
	check(t, errors.Join(err, os.Remove(part), f.registry.Put(t.Context(), spec.SiteKey(name), nil)))
	later, _ := port(t)
	f.put(spec.Site{Name: later, To: origin(t, "later")}) // its report is from after the removal
	if r := f.until(name, func(spec.SiteReport) bool { return true }); !r.Served {
		t.Errorf("the report hides a site that is still served: %+v", r)
	}
	check(t, spec.AllowedRoles{}.Save(f.node))
	eventually(t, "the end of the colony's logins", time.Minute, func() bool {
		_, err := os.Stat(users)
		return errors.Is(err, os.ErrNotExist)
	})
	check(t, os.WriteFile(part, []byte("(unused) {\n}\n"), 0o600))
	f.until(name, func(r spec.SiteReport) bool { return r.Name == "" })
}

func TestTheReportTellsOfErrorsAndCertificates(t *testing.T) {
	_, plain, _ := net.SplitHostPort(free(t))
	nobody := "https://" + free(t) + "/directory"
	f := newFollower(t, "{\n\thttp_port "+plain+"\n\tacme_ca "+nobody+"\n}\n")
	secure, _ := port(t)
	f.put(spec.Site{Name: "broken.test" + secure, To: []string{"http://" + free(t)}, Internal: true})
	r := f.until("broken.test"+secure, func(r spec.SiteReport) bool { return r.Problem != nil })
	if r.Refused || !strings.Contains(r.Problem.Text, "502") || !r.NeedsCertificate || !r.CertificateUntil.After(time.Now()) {
		t.Errorf("%+v: %+v", r, r.Problem)
	}
	f.put(spec.Site{Name: "example.org" + secure, To: origin(t, "honey")})
	r = f.until("example.org"+secure, func(r spec.SiteReport) bool { return r.CertificateError != "" })
	if !strings.Contains(r.CertificateError, nobody) || !r.CertificateUntil.IsZero() {
		t.Errorf("the authority of the Caddyfile was not asked: %+v", r)
	}

	// Its directory lies on this machine's disk, below a mount that is missing.
	check(t, os.MkdirAll(filepath.Join(f.dir, "colony", "www"), 0o755))
	name, url := port(t)
	f.put(spec.Site{Name: name, Root: "/www"})
	f.until(name, func(r spec.SiteReport) bool {
		return r.Problem != nil && strings.Contains(r.Problem.Text, "not mounted") && r.Problem.Do != ""
	})
	if err := ask(t.Context(), httpClient(false, false), http.MethodGet, url, ""); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("without the mount: %v", err)
	}
}
