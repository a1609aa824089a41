package gateway_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// store makes a release as a deploy does.
func (m member) store(app string, number int, files map[string]string) spec.Release {
	t, dir, store := m.t, m.t.TempDir(), spec.StoreDir(app)+"/"
	for name, text := range files {
		check(t, os.MkdirAll(filepath.Dir(dir+"/"+name), 0o755))
		check(t, os.WriteFile(dir+"/"+name, []byte(text), 0o644))
	}
	list, _, err := source.Scan(t.Context(), dir)
	check(t, err)
	for _, e := range list.Entries {
		if !e.IsDir() {
			m.save(store+e.Sum, files[e.Path])
		}
	}
	text, sum := list.Encode()
	m.save(store+sum, string(text))
	check(t, os.MkdirAll(m.Mount+spec.AppDir(app), 0o755))
	r := spec.ReleaseRecord{App: app, Number: number, Files: sum}
	record, _ := json.Marshal(r)
	colony := registry.Client{Call: api.NewClient(m.Dir).Call}
	_, err = spec.UpdateApp(t.Context(), colony, app, func(a *spec.App) { a.Last = number })
	check(t, err)
	check(t, colony.Put(t.Context(), spec.ReleaseKey(app, number), record))
	return r.Named()
}

func (m member) try(r controller.Request, works bool, why string) {
	m.t.Helper()
	r.Replace = true
	if works { // a busy host must not fail it
		r.Trial = 2 * time.Minute
	}
	began := time.Now()
	c, err := (&controller.Client{Call: api.NewClient(m.Dir).Call, Mount: m.Mount}).Try(m.t.Context(), r)
	m.t.Logf("%v is %s after %s", r.Keys(), c.State, time.Since(began))
	if err != nil || controller.Works(c) != works || !strings.Contains(controller.Explain(c), why) {
		m.t.Fatalf("want works=%v for %q: %+v, %v", works, why, c, err)
	}
}

// visit returns the page and its status, or the error.
func (m member) visit(url string) string {
	client := &http.Client{Transport: &http.Transport{DialContext: localcluster.Dialer{From: m.Machine}.DialContext, DisableKeepAlives: true}}
	resp, err := client.Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprintf("%s %d", bytes.TrimSpace(body), resp.StatusCode)
}

// visitors ask both gateways until seen is called, which waits for a last answer from each.
func visitors(t *testing.T, url string, gateways ...member) (seen func(last string) map[string]bool) {
	var mu sync.Mutex
	all, latest := map[string]bool{}, map[string]string{}
	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	t.Cleanup(asking.Wait)
	for _, m := range gateways {
		asking.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				answer := m.visit(url)
				mu.Lock()
				all[answer], latest[m.Name] = true, answer
				mu.Unlock()
			}
		})
	}
	return func(last string) map[string]bool {
		for _, m := range gateways {
			m.Colony.Until(2*time.Minute, last, func() bool {
				mu.Lock()
				defer mu.Unlock()
				return latest[m.Name] == last
			})
		}
		stop()
		asking.Wait()
		return all
	}
}

func onlyAnswers(t *testing.T, seen map[string]bool, want ...string) {
	t.Helper()
	for _, answer := range want {
		delete(seen, answer)
	}
	if len(seen) > 0 {
		t.Errorf("visitors got %v", seen)
	}
}

const releasedServer = `import http.server, sys, time
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == '/slow':
            open('slow has begun', 'w').close()
            time.sleep(8)
        time.sleep(0.2)
        self.send_response(200); self.end_headers(); self.wfile.write(open('name', 'rb').read())
    def do_HEAD(self):
        self.send_response(200); self.end_headers()
    def log_message(self, *_): pass
http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[1])), Page).serve_forever()
`

func TestReleasesOfAColony(t *testing.T) {
	need(t, "python3")
	a, b := twoWithPHP(t, "", "{\n\tacme_ca https://127.0.0.1:14000/dir\n}\n") // their own networks have no authority
	t.Cleanup(func() {
		for _, file := range []string{a.Log + ".gateway", b.Log + ".gateway", a.Log + ".api"} {
			if text, _ := os.ReadFile(file); t.Failed() {
				t.Logf("%s:\n%s", file, text[max(0, len(text)-4000):])
			}
		}
	})
	var kinds sync.WaitGroup
	defer kinds.Wait()
	run := func(name string, test func(t *testing.T, a member)) {
		kinds.Go(func() { t.Run(name, func(t *testing.T) { test(t, member{a.Machine, t}) }) })
	}
	run("php", func(t *testing.T, a member) {
		// A request that ran across an install would have two names.
		deploy := func(number int, name, more string) controller.Request {
			page := "<?php " + more + `echo file_get_contents('a'); usleep(200000); echo file_get_contents('z');`
			r := a.store("blog", number, map[string]string{"index.php": page, "a": name, "z": name})
			return controller.Request{Sites: []spec.Site{{Name: ":8080", PHP: "/apps/blog", Release: r}}}
		}
		a.try(deploy(1, "1", ""), true, "")
		seen := visitors(t, "http://127.0.0.1:8080/", a, b)
		a.try(deploy(2, "2", ""), true, "")
		a.try(deploy(3, "3", "if ($_SERVER['REQUEST_METHOD'] == 'HEAD') exit; http_response_code(500);"), false, "it answers 500")
		onlyAnswers(t, seen("22 200"), "11 200", "22 200", "33 500")
	})
	run("static", func(t *testing.T, a member) {
		deploy := func(number int, public string) controller.Request {
			r := a.store("www", number, map[string]string{filepath.Join(public, "index.html"): fmt.Sprint("page ", number)})
			return controller.Request{Sites: []spec.Site{{Name: ":8081", Root: filepath.Join("/apps/www", public), Release: r}}}
		}
		a.try(deploy(1, "dist"), true, "")
		seen := visitors(t, "http://127.0.0.1:8081/", a, b)
		a.try(deploy(2, "."), true, "")
		b.gets("http://127.0.0.1:8081/.release", " 404")
		check(t, os.Mkdir(a.Mount+"/apps/www/.release.next", 0o755))
		check(t, os.WriteFile(a.Mount+"/apps/www/.release.next/page", []byte("page 9"), 0o644))
		b.gets("http://127.0.0.1:8081/.release.next/page", " 404")
		torn := deploy(3, ".")
		sum, _, _ := manifest.Digest(strings.NewReader("page 3"))
		check(t, os.Remove(a.Mount+spec.StoreDir("www")+"/"+sum))
		a.try(torn, false, "the release lacks index.html")
		onlyAnswers(t, seen("page 2 200"), "page 1 200", "page 2 200")
		a.says(2, "belongs to the application www", "site", "add", ":8081", "--redirect", "http://a.test", "--replace")

		// The commands print one verdict, and the database is a part of it.
		record, _ := json.Marshal(spec.App{Name: "www", Database: &spec.AppDatabase{Server: "/gone"}})
		check(t, registry.Client{Call: api.NewClient(a.Dir).Call}.Put(t.Context(), spec.AppKey("www"), record))
		for _, command := range [][]string{{"status", "--json"}, {"app", "ls", "www", "--json"}} {
			a.Colony.Until(time.Minute, "the verdict of "+command[0], func() bool {
				said, _ := a.Call(time.Minute, command...) // it is asked again
				return strings.Contains(said.Out, "because the server of its database was removed")
			})
		}
	})
	run("static from a snapshot", func(t *testing.T, a member) {
		const url = "http://127.0.0.1:8083/"
		deploy := func(number int) controller.Request {
			r := a.store("docs", number, map[string]string{"index.html": fmt.Sprint("page ", number)})
			return controller.Request{Sites: []spec.Site{{Name: ":8083", Root: "/apps/docs", Release: r}}}
		}
		a.try(deploy(1), true, "")
		second := deploy(2)
		a.says(0, "app.docs.2", "snapshot", "create", a.Mount+"/apps/docs", "--name", spec.FilesSnapshot("docs", 2))
		lock, err := os.Open(a.Mount + spec.StoreDir("docs") + "/" + agent.InstallLockFile)
		check(t, err)
		check(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
		seen := visitors(t, url, a, b)
		var deploying sync.WaitGroup
		defer deploying.Wait()
		defer lock.Close()
		deploying.Go(func() { a.try(second, true, "") })
		for _, m := range []member{a, b} {
			a.Colony.Until(time.Minute, "a closed gate", func() bool { return spec.GateOf(m.Dir, "docs").Opened(&spec.GateNote{}).IsZero() })
			if page, state := m.visit(url), m.visit(url+".release"); page != "page 1 200" || !strings.HasSuffix(state, " 404") {
				t.Errorf("during the install, %s gives %q and %q", m.Name, page, state)
			}
		}
		check(t, lock.Close())
		onlyAnswers(t, seen("page 2 200"), "page 1 200", "page 2 200")
	})
	run("service", func(t *testing.T, a member) {
		deploy := func(number, port int) controller.Request {
			r := a.store("api", number, map[string]string{"server.py": releasedServer, "name": fmt.Sprint("api ", number)})
			return controller.Request{
				Services: []spec.Service{{Path: "/apps/api", Port: port, Command: []string{"python3", "server.py", fmt.Sprint(port)}, Release: r,
					StopSignal: "TERM", StopTimeout: 10 * time.Second, Timeout: 5 * time.Minute}},
				Sites: []spec.Site{{Name: ":8082", Follow: fmt.Sprint("/apps/api:", port), Release: r}},
			}
		}
		first := deploy(1, 7001)
		check(t, spec.AllowedRoles{Sites: true, Services: true}.Save(a.Dir))
		check(t, api.NewClient(a.Dir).Call(t.Context(), "hosting.consent", nil, nil))
		const supervisor = `while :; do "$@"; sleep 0.5; done`
		a.Spawn(a.Command(context.Background(), "sh", "-c", supervisor, "sh", a.Program, "--dir", a.Dir, "service", "run", a.Mount+"/apps/api"), a.Log+".api")
		a.try(first, true, "")
		seen := visitors(t, "http://127.0.0.1:8082/", a, b)
		second := deploy(2, 7002)
		// This request runs for longer than the daemons take to hear of the new port.
		slow := make(chan string, 1)
		go func() { slow <- b.visit("http://127.0.0.1:8082/slow") }()
		a.Colony.Until(time.Minute, "the slow request", func() bool {
			_, err := os.Stat(a.Mount + "/apps/api/slow has begun")
			return err == nil
		})
		a.try(second, true, "")
		onlyAnswers(t, seen("api 2 200"), "api 1 200", "api 2 200")
		if answer := <-slow; answer != "api 1 200" {
			t.Errorf("the request that ran during the deploy got %q", answer)
		}
	})
	run("without a certificate", func(t *testing.T, a member) {
		deploy := func(app, host, page string) controller.Request {
			r := a.store(app, 1, map[string]string{"index.php": page})
			return controller.Request{Sites: []spec.Site{{Name: host, PHP: spec.AppDir(app), Release: r}}}
		}
		a.try(deploy("good", "good.example.org:8443", "<?php echo 1;"), true, "")
		a.try(deploy("bad", "bad.example.org:8443", "<?php http_response_code(500);"), false, "it answers 500")
	})
}
