package compose

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// overlayEngine is a mock with one container. It counts the comparisons with the image.
func overlayEngine(t *testing.T, upper string) (compared *atomic.Int32) {
	t.Chdir(t.TempDir()) // a socket's path must be short
	l, err := net.Listen("unix", "s")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	t.Setenv("DOCKER_HOST", "unix://s")
	compared = new(atomic.Int32)
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/containers/json":
			fmt.Fprintf(w, `[{"Id": "a", "Created": 2000, "Labels": {%q: "/srv/app"}}]`, dirLabel)
		case "/containers/a/json":
			fmt.Fprintf(w, `{"GraphDriver": {"Data": {"UpperDir": %q}}}`, upper)
		case "/containers/a/changes":
			compared.Add(1)
			fmt.Fprint(w, `[{"Path": "/code/main"}, {"Path": "/srv/app.pid", "Kind": 1}, {"Path": "/state/db", "Kind": 1}]`)
		default:
			http.NotFound(w, r)
		}
	}))
	return compared
}

func TestAnOverlayShowsDataWithoutAComparison(t *testing.T) {
	upper := t.TempDir()
	compared := overlayEngine(t, upper)
	write := func(files ...string) {
		for _, file := range files {
			must(t, os.MkdirAll(path.Dir(upper+file), 0o700))
			must(t, os.WriteFile(upper+file, []byte("1"), 0o600))
			must(t, os.Chtimes(upper+file, time.Time{}, time.Unix(1000, 0)))
		}
	}
	p := Project{Dir: "/srv/app", Ignored: []string{"/logs"}}
	clean := p.Stamp(t.Context())
	write("/tmp/x", "/etc/app.conf", "/logs/x", "/srv/app.pid", "/root/.bash_history")
	layers, err := p.Layers(t.Context())
	if err != nil || len(layers) != 0 || compared.Load() != 0 || p.Stamp(t.Context()) != clean {
		t.Errorf("without data: %v, %v, %d comparisons", layers, err, compared.Load())
	}
	write("/code/main", "/state/db") // the first has only got another owner
	layers, err = p.Layers(t.Context())
	if len(layers) != 1 || fmt.Sprint(layers[0].Dirs) != "[/state]" || p.Stamp(t.Context()) == clean {
		t.Errorf("with data: %v, %v", layers, err)
	}
}

func TestALayerThatIsBeingRemovedIsNoDoubt(t *testing.T) {
	for state, isDoubt := range map[string]bool{"removing": false, "running": true, "exited": true, "dead": true} {
		serveEngine(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/containers/json":
				fmt.Fprintf(w, `[{"Id": "a", "State": "running", "Labels": {%q: "/srv/app"}}]`, dirLabel)
			case "/containers/a/json":
				fmt.Fprintf(w, `{"State": {"Status": %q}}`, state)
			default:
				http.Error(w, "readdirent: no such file or directory", http.StatusInternalServerError)
			}
		})
		if _, err := (Project{Dir: "/srv/app"}).Layers(t.Context()); (err != nil) != isDoubt {
			t.Errorf("a container that is %s: %v", state, err)
		}
	}
}

func TestOnlyADatabaseCountsInADisposableContainer(t *testing.T) {
	upper := t.TempDir()
	compared := overlayEngine(t, upper)
	p := Project{Dir: "/srv/app", Ignored: []string{spec.AllLayers}}
	must(t, os.Mkdir(upper+"/state", 0o700))
	for _, step := range [][2]string{{"a cache", "[] 0"}, {"SQLite format 3\x00", "[/state/db] 1"}} {
		must(t, os.WriteFile(upper+"/state/db", []byte(step[0]), 0o600))
		layers, err := p.Layers(t.Context())
		must(t, err)
		var files []string
		for _, l := range layers {
			files = append(files, l.Files...)
		}
		if got := fmt.Sprint(files, compared.Load()); got != step[1] {
			t.Errorf("%q: %s, %v", step[0], got, layers)
		}
	}
	p.Ignored = append(p.Ignored, ":/state/db")
	if layers, err := p.Layers(t.Context()); len(layers) > 0 || err != nil {
		t.Errorf("a database that may be lost: %v, %v", layers, err)
	}
}

func TestAVolumeMustHideNoFileOfTheImage(t *testing.T) {
	overlayEngine(t, t.TempDir())
	for _, c := range [][3]string{{"/state", "db", ""}, {"/state", ".gitignore", ""}, {"/state", "server.js", "/state/server.js"}, {"/code", "main", "/code/main"}} {
		exported := t.TempDir()
		must(t, os.WriteFile(exported+"/"+c[1], []byte("1"), 0o600))
		must(t, os.Chtimes(exported+"/"+c[1], time.Time{}, time.Unix(1000, 0)))
		if hidden, err := (Project{}).Hidden(t.Context(), Container{ID: "a", Created: 2000}, c[0], exported); hidden != c[2] || err != nil {
			t.Errorf("%q: %q, %v", c, hidden, err)
		}
	}
}
