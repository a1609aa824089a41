//go:build linux && !desk

package agent

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
)

// playDocker serves an engine with two containers of the application, of which web publishes the
// port. Its docker command records its arguments for isolationtest.Seen.
func playDocker(t *testing.T, port int) {
	const script = "#!/bin/sh\nprintf '[%s]' \"$@\" >/mnt/.cache/next && mv /mnt/.cache/next /mnt/.cache/seen\n"
	dir := t.TempDir()
	l, err := net.Listen("unix", "/mnt/engine")
	if err := errors.Join(err, os.WriteFile(dir+"/docker", []byte(script), 0o755)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	t.Setenv("DOCKER_HOST", "unix:///mnt/engine")
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	container := func(name string, port int) compose.Container {
		return compose.Container{ID: "id-of-" + name, State: "running", Ports: []struct{ PublicPort int }{{port}}, Labels: map[string]string{
			"com.docker.compose.service":             name,
			"com.docker.compose.project.working_dir": isolationtest.Mount + spec.AppDir(isolationtest.App),
		}}
	}
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode([]compose.Container{container("db", 0), container("web", port)})
	}))
}

func TestEachFieldOfAJobReachesItsContainer(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	store, release := isolationtest.Deploy(t, spec.CommandApp)
	service := spec.Service{Path: spec.AppDir(release.App), Command: []string{"docker", "compose", "up"}, Port: 3000, Release: release}
	text, err := json.Marshal(service)
	err = errors.Join(err, store.Put(t.Context(), spec.ServiceKey(service.Path), text))
	live, unlisted := spec.ListLiveApps(t.Context(), store)
	lock, unlocked := failover.TakeLock(t.Context(), t.TempDir()+"/lock", nil)
	if err := errors.Join(err, unlisted, unlocked); err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	playDocker(t, service.Port)
	m := JobMachine{NodeDir: isolationtest.NodeDir, Self: 1, Mount: isolationtest.Mount}
	m.Colony.Call = func(ctx context.Context, method string, params, result any) error {
		if method == string(spec.ServiceOwnerMethod) {
			*result.(*honeyant.NodeID) = m.Self
			return nil
		}
		return store.Call(ctx, method, params, result)
	}
	job := spec.Job{JobID: spec.JobID{App: release.App, Name: "dump"}, Command: []string{"dump", "--to", "it's $HOME"}}
	for name, id := range map[string]string{"": "id-of-web", "web": "id-of-web", "db": "id-of-db"} {
		job.Container = name
		start, lack := m.prepare(t.Context(), live[release.App], &job, lock)
		if lack != nil {
			t.Fatalf("container %q: %s", name, lack.Text)
		}
		p, err := start(time.Now().Add(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		if out := <-p.Ended(); out.Code != 0 {
			t.Fatalf("container %q: %+v", name, out)
		}
		want := "[exec][--interactive][--env][HONEYANT_JOB=" + job.JobID.String() + "][" + id + "][dump][--to][it's $HOME]"
		if got := isolationtest.Seen(t); got != want {
			t.Errorf("container %q: docker got %s, want %s", name, got, want)
		}
	}
	job.Container = "gone"
	if _, lack := m.prepare(t.Context(), live[release.App], &job, lock); lack == nil || !strings.Contains(lack.Text, "db, web") {
		t.Errorf("a container that does not run: %+v", lack)
	}
}
