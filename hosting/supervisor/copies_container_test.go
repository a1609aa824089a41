package supervisor

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

var secondInCopies = spec.Release{App: "shop", Number: 2, Files: "second", Copies: spec.OnEachMachine}

func TestACopyStartsOnlyWhereItsDatabaseIs(t *testing.T) {
	onAda, onBob := &Service{Self: ada, Release: secondInCopies}, &Service{Self: bob, Release: secondInCopies}
	r := &spec.DataRecord{Last: bob}
	onAda.replaceLayers(r, []spec.DataItem{{On: ada, Container: "web", Path: "/db"}})
	refused(t, onBob.begin(r), "on the disk of ada")
	onBob.replaceLayers(r, []spec.DataItem{{On: bob, Container: "web", Path: "/db"}})
	check(t, errors.Join(onBob.begin(r), onAda.begin(r)))
}

func TestAFailedMoveLeavesACopyItsContainer(t *testing.T) {
	r := &spec.DataRecord{Started: secondInCopies, Failure: "nothing was moved", Local: []spec.DataItem{{Container: "web", Path: "/db"}}}
	refused(t, checkMovedOut(&Service{Release: spec.Release{App: "shop", Number: 3}}, r), "nothing was moved")
	check(t, checkMovedOut(&Service{Release: secondInCopies}, r))
}

func TestOnlyOneCopyBuildsAnImage(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	r.Release = secondInCopies
	empty, err := r.change(ctx, func(record *spec.DataRecord) { record.Local, record.Move = nil, false })
	check(t, err)
	project := &compose.Config{Services: map[string]*compose.Service{"web": {Tag: "shop-web", Build: "."}}}
	for _, machine := range []spec.DataMachine{bob, ada} {
		r.Self = machine
		w := newWorkshop(&r.Service, r.Release, empty)
		w.line = prunedEngine(t)
		check(t, errors.Join(w.buildOnce(ctx, project), w.pin(ctx, project)))
		if hasBuilt := exists("build"); hasBuilt != (machine == bob) {
			t.Errorf("%s has built: %v", machine.Name, hasBuilt)
		}
	}
	r.Release.Number--
	if record, err := r.update(ctx, r.begin); err != nil || record.Last != bob {
		t.Errorf("a restart of the release before would build it again: %+v, %v", record, err)
	}
}

func TestCopiesTakeTurns(t *testing.T) {
	s := &Service{Dir: t.TempDir(), Release: secondInCopies}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	nothing := func() error { return nil }
	check(t, inTurn(t.Context(), s, storing, func() error {
		refused(t, inTurn(ctx, s, storing, nothing), "the other copies")
		return inTurn(t.Context(), s, givingVolumes, nothing)
	}))
	check(t, inTurn(t.Context(), s, storing, nothing))
}

func TestACopyKeepsThePortOfItsContainer(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	r.Release, r.Command = secondInCopies, strings.Fields("docker-compose -p honeyant-shop up")
	engine := serveEngine(t, t.TempDir(), func(w http.ResponseWriter, req *http.Request) {
		if strings.HasPrefix(req.URL.Path, "/containers/json") {
			fmt.Fprintf(w, `[{"Id": "own", "Labels": {"com.docker.compose.project": %q, "com.docker.compose.project.working_dir": %q}}]`,
				compose.NameOf(r.Release), r.Dir)
			return
		}
		fmt.Fprint(w, `{"HostConfig": {"PortBindings": {"80/tcp": [{"HostPort": "61234"}]}}}`)
	})
	if port, err := keptPort(ctx, &r.Service); port != 61234 || err != nil {
		t.Errorf("it takes the port %d: %v", port, err)
	}

	check(t, engine.Close())
	if port, err := keptPort(ctx, &r.Service); port != 0 || err != nil {
		t.Errorf("without an engine or data, it takes the port %d: %v", port, err)
	}
	_, err := r.change(ctx, func(record *spec.DataRecord) { record.Add(spec.DataItem{On: ada, Container: "web", Path: "/db"}) })
	check(t, err)
	_, err = keptPort(ctx, &r.Service)
	refused(t, err, "its container has data")
}

func TestCopiesShareNoDatabaseOfTheirImage(t *testing.T) {
	volume := fstest.MapFS{"data/logo.png": {Data: []byte("a picture")}}
	serveEngine(t, t.TempDir(), func(w http.ResponseWriter, req *http.Request) {
		if !strings.HasSuffix(req.URL.Path, "/archive") {
			fmt.Fprint(w, `{"Id": "look"}`)
			return
		}
		files := tar.NewWriter(w)
		if err := errors.Join(files.AddFS(volume), files.Close()); err != nil {
			t.Error(err)
		}
	})
	w := newWorkshop(&Service{Dir: t.TempDir(), Release: secondInCopies}, secondInCopies, &spec.DataRecord{})
	check(t, w.checkNewVolume(t.Context(), &compose.Image{}, "/data"))
	volume["data/shop"] = &fstest.MapFile{Data: []byte("SQLite format 3\x00" + strings.Repeat("\x00", 100))}
	refused(t, w.checkNewVolume(t.Context(), &compose.Image{}, "/data"), "the database /data/shop")
}
