package deploy

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/private"
)

func (r *rig) hasPrivate(want string) {
	r.Helper()
	if got := r.live().Sites[0].Private; got != want {
		r.Errorf("the site has --private %q, want %q", got, want)
	}
}

func TestANewApplicationTellsOlderGatewaysToHide(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.hasPrivate(source.Hide)
		r.deploy("index.php=2", again)
		r.hasPrivate(source.Hide)

		a := openShop(r)
		a.Current.Spec.Private = "" // as 0.7.0 has stored it
		_, err := a.Restart(r.Context())
		r.ok(errors.Join(err, a.store(r.Context(), a.Current)))
		r.deploy("index.php=3", again)
		r.hasPrivate("")
	})
}

func TestARollbackPublishesNothingThatEitherReleaseHides(t *testing.T) {
	for _, order := range [][2]string{{source.Hide, source.Publish}, {source.Publish, source.Hide}} {
		play(t, func(r *rig) {
			r.deploy("index.html=1 dump.sql=1", source.Request{Sites: php.Sites, Private: order[0]})
			r.deploy("index.html=2", source.Request{Private: order[1]})
			r.hasPrivate(order[1])
			_, err := r.rollback(RollbackTarget{})
			r.ok(err)
			r.hasPrivate(source.Hide)
		})
	}
}

func TestAProjectsSourceIsNotPublishedByAGuess(t *testing.T) {
	play(t, func(r *rig) {
		const project = "index.html=1 package.json=1 src/main.ts=1"
		r.refuses(project, source.Request{Sites: php.Sites}, "--public dist")
		plain := r.deploy("index.html=1 package.json=1 src/main.js=1", source.Request{Sites: php.Sites})
		r.deploy(project, again) // a site that runs can be deployed again
		meant := r.deploy(project+" members/.htaccess=1", source.Request{Public: "."})
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		if a.ProjectMark(plain.Release) != "package.json" || a.ProjectMark(meant.Release) != "" {
			t.Error("only the guess needs a warning")
		}
		if !a.ChangesAccessRules(plain.Release) || a.ChangesAccessRules(meant.Release) {
			t.Error("only a release with other .htaccess files needs their warnings")
		}
	})
}

func TestAnApplicationOwnsItsPrivateDirectory(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		a.MakePrivateDir()
		info, err := os.Stat(a.Dir() + "/" + private.Dir)
		r.ok(err)
		if uid := info.Sys().(*syscall.Stat_t).Uid; uid != a.App.UID || uid == 0 {
			t.Errorf("it belongs to %d, not %d", uid, a.App.UID)
		}
	})
}
