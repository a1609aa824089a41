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
	write("/tmp/x", "/etc/app.conf", "/logs/x", "/srv/app.pid")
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
