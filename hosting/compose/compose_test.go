package compose

import (
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
)

func serveEngine(t *testing.T, answer http.HandlerFunc) {
	dir, err := os.MkdirTemp("", "engine") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", dir+"/s")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close(); os.RemoveAll(dir) })
	t.Setenv("DOCKER_HOST", "unix://"+dir+"/s")
	go http.Serve(l, answer)
}

// engine starts a mock with some containers, and returns a function that lists those that are left.
func engine(t *testing.T) (left func() string) {
	var mu sync.Mutex
	containers := map[string]map[string]string{
		"a": {nameLabel: "app", dirLabel: "/srv/app", filesLabel: "/srv/app/compose.yaml"},
		"b": {nameLabel: "sub", dirLabel: "/srv/app/sub", filesLabel: "/srv/app/sub/compose.yaml"},
		"c": {nameLabel: "app2", dirLabel: "/srv/app2", filesLabel: "/srv/app2/compose.yaml"},
		"d": {nameLabel: "one", dirLabel: "/opt", filesLabel: "/opt/one.yaml,/opt/more.yaml"},
		"e": {nameLabel: "two", dirLabel: "/opt", filesLabel: "/opt/two.yaml"},
		"f": {nameLabel: "old"},
	}
	serveEngine(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodDelete && r.URL.RawQuery == "force=1" { // and no volume
			delete(containers, path.Base(r.URL.Path))
			w.WriteHeader(http.StatusNoContent)
			return
		}
		var all []map[string]any
		for id, labels := range containers {
			all = append(all, map[string]any{"Id": id, "Labels": labels})
		}
		json.NewEncoder(w).Encode(all)
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(slices.Sorted(maps.Keys(containers)), "")
	}
}

func TestOnlyTheServicesContainersAreRemoved(t *testing.T) {
	for line, want := range map[string]string{
		"docker compose up":                                        "cdef",
		"env A=1 docker compose -p two up":                         "cdf",
		"./start.sh -p two":                                        "cdef",
		"docker compose -f /opt/one.yaml -f /opt/more.yaml up":     "cef",
		"/usr/bin/docker-compose --file=../../opt/two.yaml up":     "cdf",
		"docker compose -f /opt/one.yaml --project-name two up":    "cdf",
		"docker compose --profile one --project-directory . up -p": "cdef",
	} {
		left := engine(t)
		if err := Of("/srv/app", strings.Fields(line)).Remove(); err != nil || left() != want {
			t.Errorf("%s: %s are left, want %s; %v", line, left(), want, err)
		}
	}
	if left := engine(t); (Project{}).Remove() != nil || left() != "abcdef" {
		t.Errorf("without a project, %s are left", left())
	}
}

func TestOnlyDockersCommandsNeedAnEngine(t *testing.T) {
	t.Setenv("DOCKER_HOST", "unix://"+t.TempDir()+"/none")
	if err := Of("/srv/app", []string{"mariadbd"}).Remove(); err != nil {
		t.Error(err)
	}
	if err := Of("/srv/app", []string{"docker", "compose", "up"}).Remove(); err == nil || !strings.Contains(err.Error(), "systemctl start docker") {
		t.Error(err)
	}
}
