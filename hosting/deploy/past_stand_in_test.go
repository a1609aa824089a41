package deploy

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestStaticFilesGetASnapshotOnlyIfThatCanStandIn(t *testing.T) {
	play(t, func(r *rig) {
		has := func(want string) {
			t.Helper()
			var names []string
			for _, s := range r.snapshots {
				names = append(names, s.Name)
			}
			if got := fmt.Sprint(names); got != want {
				t.Errorf("the snapshots are %s, want %s", got, want)
			}
		}
		r.deploy("index.html=1", source.Request{Sites: php.Sites})
		r.deploy("index.html=2", again)
		has("[app.shop.2]")
		r.deploy("index.html=3", source.Request{Options: spec.SiteOptions{SPA: true}})
		has("[app.shop.2]")
		r.deploy("index.html=4", again)
		r.deploy("index.html=5", again)
		has("[app.shop.4 app.shop.5]")
	})
}
