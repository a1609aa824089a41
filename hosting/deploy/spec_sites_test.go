package deploy

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// removeSites does what `site rm` does.
func (r *rig) removeSites(names ...string) {
	for _, name := range names {
		r.ok(r.store.Put(r.Context(), spec.SiteKey(name), nil))
	}
}

// hasSites takes the live names, and the flags that each has after its directory.
func (r *rig) hasSites(names, flags string) {
	r.Helper()
	if got := siteNames(r.live()); !slices.Equal(got, strings.Fields(names)) {
		r.Errorf("the sites are %q, want %s", got, names)
	}
	for _, s := range r.live().Sites {
		got := spec.Site{Internal: s.Internal, SiteOptions: s.SiteOptions}.Flags()
		if got != flags {
			r.Errorf("%s has %q, want %q", s.Name, got, flags)
		}
	}
}

func atSites(names ...string) source.Request { return source.Request{Name: "shop", Sites: names} }

func TestADeployAddsNamesAndKeepsTheirFlags(t *testing.T) {
	play(t, func(r *rig) {
		first := atSites("a.test")
		first.Internal, first.Options.Login = true, []string{"anna"}
		r.deploy("index.html=1", first)
		r.deploy("index.html=1", atSites("a.test", "www.a.test"))
		r.hasSites("a.test www.a.test", "--internal --login anna")
		r.deploy("index.html=2", atSites("typo.test"))
		r.hasSites("a.test typo.test www.a.test", "--internal --login anna")
		r.deploy("index.html=2", source.Request{Options: spec.SiteOptions{SPA: true}})
		r.hasSites("a.test typo.test www.a.test", "--internal --spa --login anna")
		r.deploy("index.html=2", source.Request{Options: spec.SiteOptions{Login: []string{""}}, Named: spec.Named{"login", "internal"}})
		r.hasSites("a.test typo.test www.a.test", "--spa")
	})
}

func TestARemovedNameReturnsOnlyWhenADeployNamesIt(t *testing.T) {
	play(t, func(r *rig) {
		both := atSites("a.test", "b.test")
		r.deploy("index.html=1", both)
		r.removeSites("b.test")
		if r.deploy("index.html=1", both).Repeated {
			t.Error("it says that nothing has changed")
		}
		r.hasSites("a.test b.test", "")
		if !r.deploy("index.html=1", atSites("b.test", "a.test")).Repeated {
			t.Error("the order of the names makes a release")
		}
		r.removeSites("b.test")
		r.deploy("index.html=2", atSites("a.test"))
		r.hasSites("a.test", "")
	})
}

func TestARemovedNameStaysAwayAfterAStop(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", atSites("a.test", "b.test", "typo.test"))
		r.removeSites("typo.test")
		r.Changes.Warn = r.Say // the played gateway confirms no removal
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		r.ok(Remove(r.Context(), a))
		a.Close()
		r.deploy("index.html=1", atSites())
		r.hasSites("a.test b.test", "")
	})
}

func TestANameThatIsNotLiveGivesWayButItsLoginStays(t *testing.T) {
	play(t, func(r *rig) {
		first := atSites("typo.test")
		first.Options.Login = []string{"anna"}
		r.deploy("index.html=1 broken=", first)
		r.deploy("index.html=1", atSites("old.test"))
		r.hasSites("old.test", "--login anna")
		r.removeSites("old.test")
		r.deploy("index.html=1", atSites("new.test"))
		r.hasSites("new.test", "--login anna")
	})
}

func TestALoginNeedsASite(t *testing.T) {
	play(t, func(r *rig) {
		r.refuses("a=1", source.Request{Command: []string{"node"}, Options: spec.SiteOptions{Login: []string{"anna"}}}, "no site to adjust")
	})
}

// A deploy of 0.7.0 that was cut off may have left a name that it was to remove.
func TestALeftoverNameNeverGetsTheReleaseWithoutItsLogin(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", atSites("a.test"))
		leftover := r.live().Sites[0]
		leftover.Name = "old.test"
		text, err := json.Marshal(leftover)
		r.ok(err)
		r.ok(r.store.Put(r.Context(), leftover.Key(), text))
		r.deploy("index.html=2", source.Request{Options: spec.SiteOptions{Login: []string{"anna"}}})
		for _, s := range r.proposed.Sites {
			if len(s.Login) == 0 {
				t.Errorf("%s is open during the trial", s.Name)
			}
		}
		if len(r.proposed.Drop) == 0 {
			t.Errorf("the leader drops %q", r.proposed.Drop)
		}
		r.hasSites("a.test", "--login anna")
	})
}

func TestANewNameNeitherBreaksNorOpensTheOthers(t *testing.T) {
	play(t, func(r *rig) {
		first := atSites("a.test")
		first.Options.Login = []string{"anna"}
		r.deploy("index.html=1", first)
		internal, public, open := atSites("my_shop.test"), atSites("b.test"), atSites("b.test")
		internal.Internal, public.Named, open.Options.Login = true, spec.Named{"internal"}, []string{""}
		r.refuses("index.html=1", internal, "a.test would get an internal certificate")
		r.refuses("index.html=1", open, "a.test would lose its login")
		r.hasSites("a.test", "--login anna")
		internal.Sites = append(internal.Sites, "a.test")
		r.deploy("index.html=1", internal)
		r.refuses("index.html=1", public, "a.test would lose its internal certificate")
		r.hasSites("a.test my_shop.test", "--internal --login anna")
	})
}

func TestADeploySaysWhoIsLockedOutAndWhatItPublishesAgain(t *testing.T) {
	play(t, func(r *rig) {
		request := atSites("a.test")
		request.Options.Login = []string{"anna", "otto"}
		r.deploy("index.html=1", request)
		r.says("!get in", "!publishes")
		request.Options.Login = []string{"ana", "otto"}
		r.deploy("index.html=1", request)
		r.says("anna will no longer get in", "--login anna,ana,otto")
		r.removeSites("a.test")
		r.deploy("index.html=1", atSites())
		r.says("publishes it again at a.test", "!get in")
	})
}
