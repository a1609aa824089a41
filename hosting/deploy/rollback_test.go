package deploy

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
)

func (r *rig) goesBack(w RollbackTarget) Outcome {
	r.Helper()
	r.events = nil
	out, err := r.rollback(w)
	r.ok(err)
	return out
}

func (r *rig) staysBecause(w RollbackTarget, why string) {
	r.Helper()
	r.events = nil
	if _, err := r.rollback(w); !strings.Contains(fmt.Sprint(err), why) || len(r.events) > 0 {
		r.Errorf("want a refusal for %q: %v after %q", why, err, r.events)
	}
}

func (r *rig) hasRestored(snapshot string) {
	r.Helper()
	if !slices.Contains(r.events, "restore "+snapshot) {
		r.Errorf("%q, want a restore of %s", r.events, snapshot)
	}
}

func (r *rig) changeVariables(set map[string]string, unset ...string) {
	r.Helper()
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	defer a.Close()
	next, err := a.WithEnv(set, unset)
	r.ok(err)
	_, err = a.Try(r.Context(), next, controller.Request{})
	r.ok(err)
}

func TestEachRollbackGoesFurtherBack(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		r.deploy("index.php=bad", again)
		r.goesBack(RollbackTarget{})
		r.runs(4, "index.php=2")
		r.deploy("index.php=worse", again)
		r.goesBack(RollbackTarget{})
		r.runs(6, "index.php=2")
		r.goesBack(RollbackTarget{})
		r.runs(7, "index.php=1")
		r.staysBecause(RollbackTarget{}, "no way further back")
	})
}

func TestDataGoBackOnlyWithConsent(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		r.staysBecause(RollbackTarget{Data: true, Confirm: func(plan []string) error {
			r.said = strings.Join(plan, "\n")
			return errors.New("not done")
		}}, "not done")
		r.says("code      release 1", "just before release 2", "Visitors lose")
		r.runs(2, "index.php=2")
	})
}

func TestThePlanNamesTheDeployBeforeAChangeOfVariables(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		r.changeVariables(map[string]string{"KEY": "1"})
		r.changeVariables(map[string]string{"KEY": "2"})
		r.staysBecause(RollbackTarget{Data: true, Confirm: func(plan []string) error {
			r.said = strings.Join(plan, "\n")
			return errors.New("not done")
		}}, "not done")
		r.says("just before release 4", "app rollback shop --data --before 2")
	})
}

func TestDataGoBackNoFurtherThanAFailedDeploy(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		r.deploy("index.php=3 broken=", again)
		saved := r.snapshots
		r.snapshots = saved[:1] // as if it had failed before its snapshot
		r.staysBecause(RollbackTarget{Data: true}, "just before release 3")
		r.snapshots = saved
		r.goesBack(RollbackTarget{Data: true})
		r.hasRestored("app.shop.3")
		r.runs(4, "index.php=2")
		r.staysBecause(RollbackTarget{Data: true}, "already taken the data back")
	})
}

func TestDataFollowARollbackOfTheCode(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=2", again)
		r.deploy("index.php=bad", again)
		r.goesBack(RollbackTarget{})
		r.goesBack(RollbackTarget{Data: true})
		r.hasRestored("app.shop.3")
		r.runs(5, "index.php=2")
	})
}

func TestNewVariablesKeepTheWayBackFromTheLastDeploy(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.changeVariables(map[string]string{"KEY": "first"})
		r.deploy("index.php=2", again)
		for n := range 2 * keptReleases {
			r.changeVariables(map[string]string{"KEY": fmt.Sprint(n)})
		}
		if len(r.snapshots) != 1+spec.KeptMoments {
			t.Errorf("it keeps %v", r.snapshots)
		}
		r.goesBack(RollbackTarget{Data: true, Before: 3})
		r.hasRestored("app.shop.3")
		r.runs(2*keptReleases+4, "index.php=1")
	})
}

func TestPresentSecretsAndLoginsStayWhenDataReturn(t *testing.T) {
	for _, w := range []RollbackTarget{{Data: true, Before: 2}, {Data: true, At: &When{Name: "night"}}} {
		play(t, func(r *rig) {
			r.Level = previousLevel
			first := php
			first.KeepDotEnv, first.Env = new(true), map[string]string{"KEY": "leaked", "DEBUG": "1"}
			r.deploy("index.php=1 .env=TOKEN=leaked", first)
			r.keep("night", "/apps")
			closed := source.Request{Name: "shop", Sites: append([]string{"www.example.org"}, php.Sites...)}
			closed.Options.Login = []string{"anna"}
			r.deploy("index.php=2 .env=TOKEN=new", closed)
			r.changeVariables(map[string]string{"KEY": "new"}, "DEBUG")
			r.ok(os.Symlink("night", r.Mount+"/.snapshots/app.shop.2"))
			out := r.goesBack(w)
			r.runs(4, "index.php=1 .env=TOKEN=new")
			if !maps.Equal(out.Release.Env, map[string]string{"KEY": "new"}) {
				t.Errorf("its variables: %v", out.Release.Env)
			}
			sites := r.live().Sites
			if len(sites) != 2 || len(sites[0].Login) != 1 || len(sites[1].Login) != 1 {
				t.Errorf("its sites: %+v", sites)
			}
		})
	}
}
