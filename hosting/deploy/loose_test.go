package deploy

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// olderProject leaves a project as 0.7.0 has stored it: in its directory, and not disposable.
func (r *rig) olderProject(files string) {
	r.Level = feature.Conversion
	r.project(files, source.Request{InPlace: new(true)})
	r.editData(func(data *spec.DataRecord) { data.SetDisposable(false) })
	r.Level = previousLevel
}

// inPlaceProject returns such a project after the upgrade.
func inPlaceProject(r *rig) *Application {
	r.olderProject(".env=TAG=1")
	r.Level = feature.Conversion
	return openShop(r)
}

func openShop(r *rig) *Application {
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	a.Close()
	return a
}

func TestAProjectLeavesItsDirectoryOnlyIfItLosesNothing(t *testing.T) {
	for added, want := range map[string]string{
		"":                                      "",
		"notes.yaml=1":                          "",
		".env=KEY=a":                            ".env",
		`compose.override.yaml={"services":{}}`: "compose.override.yaml",
		`compose.yaml={"services":{"a":{"env_file":"b.env"}}} b.env=A=1`: "b.env and compose.yaml",
	} {
		play(t, func(r *rig) {
			a := inPlaceProject(r)
			r.write(a.Dir(), added)
			why, err := ReadFromRelease(r.Context(), a)
			now := openShop(r).Current
			if err != nil || !strings.HasSuffix(why, want) || (why != "") != (want != "") || now.Spec.InPlace != (want != "") {
				t.Errorf("with %q: %q, %v, %+v", added, why, err, now.Spec)
			}
			if !now.Spec.AllVariables || now.Env["TAG"] != "1" {
				t.Errorf("with %q, it has lost variables: %+v", added, now)
			}
		})
	}
}

func TestAProjectWithDataInItsContainersStaysAsItIs(t *testing.T) {
	play(t, func(r *rig) {
		a := inPlaceProject(r)
		r.editData(func(data *spec.DataRecord) { data.Add(spec.DataItem{Container: "web", Path: "/app/uploads"}) })
		why, err := ReadFromRelease(r.Context(), a)
		if err != nil || !strings.Contains(why, "/app/uploads") || openShop(r).App.Last != 1 {
			t.Errorf("%q, %v", why, err)
		}
	})
}

func TestARollbackLeadsNoProjectBackIntoItsDirectory(t *testing.T) {
	play(t, func(r *rig) {
		no := false
		inPlaceProject(r)
		if got := r.project("code=2", source.Request{AllVariables: &no}); got.Spec.InPlace || got.Spec.AllVariables {
			t.Fatalf("%+v", got.Spec)
		}
		out, err := openShop(r).Rollback(r.Context(), RollbackTarget{To: 1}, controller.Request{})
		if err != nil || out.Release.Spec.InPlace || !out.Release.Spec.AllVariables {
			t.Errorf("%+v, %v", out.Release, err)
		}
	})
}
