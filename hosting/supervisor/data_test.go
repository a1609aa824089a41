package supervisor

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

var ada, bob = spec.DataMachine{ID: "n1", Name: "ada"}, spec.DataMachine{ID: "n2", Name: "bob"}

func refused(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("%v; want an error with %q", err, want)
	}
}

// dataRig is a service with a volume on ada's disk, which is to be moved.
type dataRig struct {
	Service
	t        *testing.T
	original string
	owned    api.Ownership
	puts     int // until one fails; negative: none does
}

func newRig(t *testing.T) *dataRig {
	r, colony := &dataRig{t: t, original: t.TempDir(), puts: -1}, registrytest.New()
	r.Service = Service{Path: "/app", Dir: t.TempDir(), Self: ada, Command: []string{"docker-compose", "up"}, Say: func(string) {}}
	r.Call = func(ctx context.Context, method string, params, result any) error {
		switch method {
		case "owner.get":
			*result.(*api.Ownership) = r.owned
			return nil
		case "hosting.machines": // ada was replaced
			*result.(*[]spec.Machine) = []spec.Machine{{ID: "n3", Name: "ada", Up: true}}
			return nil
		case "registry.put":
			r.puts--
			if r.puts == -1 {
				return errors.New("power cut")
			}
		}
		return colony.Call(ctx, method, params, result)
	}
	check(t, os.WriteFile(r.original+"/file", []byte("first"), 0o600))
	_, err := r.change(t.Context(), func(record *spec.DataRecord) {
		record.Add(spec.DataItem{On: ada, Path: r.original, Volume: "data"})
		record.Last, record.Enrolled, record.Move = ada, []string{ada.ID}, true
	})
	check(t, err)
	return r
}

func (r *dataRig) start(m spec.DataMachine) error {
	r.Self = m
	root, err := os.OpenRoot(r.Dir)
	check(r.t, err)
	defer root.Close()
	record, err := r.update(r.t.Context(), r.begin)
	if err == nil {
		_, err = r.moveIn(r.t.Context(), root, record)
	}
	return err
}

func TestAMoveThatIsCutShortLosesNothing(t *testing.T) {
	for puts, want := range []string{"second", "first"} { // the original counts until the record says otherwise
		r := newRig(t)
		check(t, os.MkdirAll(r.Dir+"/"+stagingDir+"/copy/half", 0o700))
		r.puts = puts
		refused(t, r.start(ada), "power cut")
		refused(t, r.start(bob), "on the disk of ada")
		check(t, os.WriteFile(r.original+"/file", []byte("second"), 0o600))
		check(t, r.start(ada))
		check(t, r.start(bob))
		if got, err := os.ReadFile(r.Place("data") + "/file"); string(got) != want || exists(r.Place("data")+"/half") {
			t.Errorf("cut after %d changes: %q, %v", puts, got, err)
		}
	}
}

func TestAFailedMoveLeavesTheServiceWhereItIs(t *testing.T) {
	r := newRig(t)
	outside := t.TempDir()
	check(t, os.Symlink(outside, r.Dir+"/"+topDir))
	check(t, r.start(ada))
	refused(t, r.awaitMove(t.Context()), "stays on ada")
	refused(t, r.start(bob), "on the disk of ada")
	if hasFiles(outside) {
		t.Error("the copy has followed a link")
	}
}

func TestOnlyAPersonGivesDataUp(t *testing.T) {
	r := newRig(t)
	r.owned.Node = ada.ID
	refused(t, r.Abandon(t.Context(), "ada"), "runs on ada")
	refused(t, r.Abandon(t.Context(), "eve"), "no machine")
	refused(t, r.Ignore(t.Context(), "dat"), "neither")
	r.owned.Silent = true
	refused(t, r.start(spec.DataMachine{ID: "n3", Name: "ada"}), "on the disk of ada")
	k := DataWatch{Service: r.Service}
	k.Self, k.Command = bob, nil
	check(t, k.refresh(t.Context()))
	if lacks := k.Lacks(t.Context(), nil); len(lacks) != 1 || !strings.HasSuffix(lacks[0].Do, r.step("--abandon", "ada")) {
		t.Errorf("%+v", lacks)
	}
	check(t, r.Abandon(t.Context(), "ada"))
	check(t, r.start(bob))
}

func TestARestoredDirectoryStartsNoOlderData(t *testing.T) {
	r := newRig(t)
	check(t, r.start(ada))
	check(t, os.RemoveAll(r.Place("data")))
	refused(t, r.start(ada), "--abandon data")
	check(t, r.Abandon(t.Context(), "data"))
	check(t, os.MkdirAll(r.Place("/var/lib/app"), 0o700))
	refused(t, r.start(ada), "--move-in /var/lib/app")
	_, err := r.update(t.Context(), func(record *spec.DataRecord) error { return r.request(record, []string{"/var/lib/app"}, nil) })
	check(t, err)
	check(t, r.start(bob))
}

func TestTwoHistoriesWaitForAPerson(t *testing.T) {
	for volume, want := range map[string]bool{"data": true, "": false} {
		var record spec.DataRecord
		for _, m := range []spec.DataMachine{ada, bob} {
			(&Service{Self: m}).offer(&record, []spec.DataItem{{On: m, Path: "/opt/x", Volume: volume}}, nil)
		}
		_, first := record.Bars(ada)
		_, second := record.Bars(bob)
		if first != want || !second {
			t.Errorf("volume %q: barred are %v and %v", volume, first, second)
		}
	}
}

func TestAWriteNamesItsProgramsDirectory(t *testing.T) {
	s := Service{Dir: "/disk/colony/app", NodeDir: "/var/lib/honeyant"}
	for file, want := range map[string]string{
		"/home/an-app/.node-red/lib/flows.json": "/home/an-app/.node-red",
		"/home/an-app/notes":                    "/home/an-app",
		"/home/an-app/.local/share/x/y":         "/home/an-app/.local/share/x",
		"/root/notes":                           "/root/notes",
		"/var/lib/an-app/db/000003.log":         "/var/lib/an-app",
		"/disk/an-app/x":                        "/disk/an-app",
		"/tmpfiles/x":                           "/tmpfiles",
		"/opt/caf\xe9/x":                        "/opt",
		"/var/log/an-app/x":                     "",
		"/opt/an-app/__pycache__/x.pyc":         "",
	} {
		if got := s.itemOf(file).Path; spec.IsScratchPlace(file) != (want == "") || want != "" && got != want {
			t.Errorf("%s: %s, want %q", file, got, want)
		}
	}
}
