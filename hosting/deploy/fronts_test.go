package deploy

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// finds takes pairs such as "a.test=works", for the live release.
func (r *rig) finds(pairs string) {
	r.gateway = &spec.GatewayReport{}
	for pair := range strings.FieldsSeq(pairs) {
		name, does, _ := strings.Cut(pair, "=")
		site := spec.SiteReport{Name: name, Served: true, Probed: true, Release: r.live().Release, RefusesFront: does == "refuses"}
		if does == "fails" {
			site.Problem = &spec.Problem{Text: "it answers 500"}
		}
		r.gateway.Sites = append(r.gateway.Sites, site)
	}
}

func (r *rig) expects(fronts, checks string) {
	r.Helper()
	record, err := spec.LoadRelease(r.Context(), r.store, "shop", r.live().Release.Number)
	r.ok(err)
	if strings.Join(record.Fronts, " ") != fronts || strings.Join(record.Spec.Checks, " ") != checks {
		r.Errorf("release %d expects %q and %q, want %q and %q", record.Number, record.Fronts, record.Spec.Checks, fronts, checks)
	}
	if !r.proposed.Unvisited {
		r.Error("visitors reach the release before it has worked")
	}
}

func TestAFrontPageThatHasWorkedMustGoOnWorking(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", source.Request{Sites: []string{"a.test", "b.test"}})
		r.expects("", "")
		r.refuses("index.html=2", source.Request{Checks: []string{"https://a.test/up"}}, "such as /login")
		r.finds("a.test=works b.test=refuses")
		r.deploy("index.html=3", source.Request{Checks: []string{"/up"}})
		r.expects("a.test", "/up")
		r.finds("a.test=fails b.test=works")
		r.deploy("index.html=4", source.Request{Name: "shop", Sites: []string{"new.test"}})
		r.expects("a.test b.test new.test", "/up")
		r.removeSites("a.test", "b.test")
		r.finds("new.test=works")
		r.deploy("index.html=5", source.Request{Checks: []string{""}})
		r.expects("new.test", "")
		r.finds("new.test=works")
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.expects("", "/up")
	})
}
