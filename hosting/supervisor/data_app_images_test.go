package supervisor

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

// prunedEngine has no image until the line that it returns has built one.
func prunedEngine(t *testing.T) *compose.Line {
	dir := t.TempDir()
	serveEngine(t, dir, func(w http.ResponseWriter, _ *http.Request) {
		if !exists(dir + "/build") {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, `{"ID": "new"}`)
	})
	check(t, os.WriteFile("docker-compose", []byte("#!/bin/sh\n: >\"${0%/*}/build\"\n"), 0o700))
	return compose.Parse(dir, []string{dir + "/docker-compose", "up"})
}

// serveEngine changes to dir, since a socket's path must be short.
func serveEngine(t *testing.T, dir string, answer http.HandlerFunc) *http.Server {
	t.Chdir(dir)
	t.Setenv("DOCKER_HOST", "unix://engine")
	l, err := net.Listen("unix", "engine")
	check(t, err)
	server := &http.Server{Handler: answer}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { server.Close() })
	return server
}

func TestALostImageIsBuiltAgain(t *testing.T) {
	const named, old = "built for web", "built for web (old)"
	r, ctx := newRig(t), t.Context()
	r.Release = spec.Release{App: "shop", Number: 3, Files: "same"}
	var said string
	r.Say = func(text string) { said += text + "\n" }
	pin := spec.PinnedImage{Sum: "old", Archive: "stored"}
	record := &spec.DataRecord{Last: ada, Images: map[string]spec.PinnedImage{old: pin},
		Uses: []spec.ImageUse{{Number: 1, Files: "same", Images: map[string]string{named: old}}}}
	line := prunedEngine(t)
	project := &compose.Config{Services: map[string]*compose.Service{"web": {Tag: "shop-web", Build: "."}}}
	chosen := func() string {
		w := newWorkshop(&r.Service, r.Release, record)
		w.line = line
		check(t, w.pin(ctx, project))
		record.NoteUse(w.use, w.pins, w.lineage)
		return w.use.Images[named]
	}

	archive := filepath.Join(r.Dir, r.archiveOf(old, pin))
	check(t, os.MkdirAll(filepath.Dir(archive), 0o700))
	check(t, os.WriteFile(archive, nil, 0o600))
	if key := chosen(); key != old || said != "" {
		t.Fatalf("with an archive, it takes %q, and says %q", key, said)
	}

	check(t, os.Remove(archive))
	k := &DataWatch{Service: r.Service}
	k.engine.enrolled = time.Now()
	k.record.Store(record)
	if v, err := k.checkApp(ctx); err != nil || !v.ready || v.tried {
		t.Fatalf("its last machine says %+v, %v", v, err)
	}
	key := chosen()
	if key == old || !strings.Contains(said, "is gone, so it is built again") {
		t.Fatalf("it takes %q, and says %q", key, said)
	}
	said = ""
	if again := chosen(); again != key || said != "" {
		t.Fatalf("the next start takes %q, and says %q", again, said)
	}
}

func TestFailedDeploysLeaveTheImagesOfEarlierReleases(t *testing.T) {
	const lastGood = 3
	r, ctx := newRig(t), t.Context()
	record := &spec.DataRecord{Images: map[string]spec.PinnedImage{}}
	for n := 1; n <= 15; n++ {
		release := spec.ReleaseRecord{App: "shop", Number: n, Previous: min(n-1, lastGood), Files: fmt.Sprint(n)}
		text, _ := json.Marshal(release)
		check(t, registry.Client{Call: r.Call}.Put(ctx, spec.ReleaseKey("shop", n), text))
		chosen, err := newWorkshop(&r.Service, release.Named(), record).choose(ctx, &compose.Config{})
		check(t, err)
		chosen.note(record, release.Named())
	}
	var numbers []int
	for _, use := range record.Uses {
		numbers = append(numbers, use.Number)
	}
	if got, want := fmt.Sprint(numbers), "[1 2 3 9 10 11 12 13 14 15]"; got != want {
		t.Errorf("the releases %s have their images, want %s", got, want)
	}
}
