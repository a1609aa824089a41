package deploy

import (
	"os"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func TestAStaticApplicationGetsAUserUnlessItsJobsHaveRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	play(t, func(r *rig) {
		has := func(want uint32) {
			t.Helper()
			app, err := spec.LoadApp(t.Context(), r.store, "shop")
			r.ok(err)
			for _, name := range []string{"", "/style.css"} {
				info, err := os.Stat(r.Mount + "/apps/shop" + name)
				r.ok(err)
				if app.UID != want || spec.OwnerOf(info) != want {
					t.Errorf("the user is %d, and %q belongs to %d; want %d", app.UID, name, spec.OwnerOf(info), want)
				}
			}
		}
		r.deploy("index.html=1 style.css=a", source.Request{Sites: []string{"shop.example.org"}})
		has(0)
		job := spec.JobID{App: "shop", Name: "feed"}
		r.ok(r.store.Put(t.Context(), job.Key(), []byte(`{"schedule":"@daily","command":["true"]}`)))
		r.Level = feature.ChosenUsers
		r.deploy("index.html=2 style.css=a", again)
		has(0)
		r.deploy("index.html=3 style.css=a", source.Request{RootJobs: new(false)})
		has(spec.FirstOwnUser)
		r.refuses("index.html=3 style.css=a", source.Request{RootJobs: new(true)}, "cannot get root")
		r.runs(3, "index.html=3 style.css=a")
	})
}
