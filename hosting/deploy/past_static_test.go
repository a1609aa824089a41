package deploy

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func TestTheDataOfStaticFilesGoBackOrTheRollbackIsRefused(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", source.Request{Sites: php.Sites})
		r.deploy("index.html=2", again)
		no := errors.New("not done")
		if _, err := r.rollback(RollbackTarget{Data: true, Confirm: func([]string) error { return no }}); !errors.Is(err, no) {
			t.Errorf("it has not asked: %v", err)
		}
		_, err := r.rollback(RollbackTarget{Data: true})
		if err != nil || !slices.Contains(r.events, "restore app.shop.2") {
			t.Errorf("%v after %q", err, r.events)
		}

		r.deploy("index.html=4", again)
		r.snapshots = nil // as after a deploy by 0.8.0
		if _, err := r.rollback(RollbackTarget{Data: true}); err == nil || !strings.Contains(err.Error(), "Leave --data out") {
			t.Errorf("without a snapshot: %v", err)
		}
		r.runs(4, "index.html=4")
	})
}

func TestStaticFilesDoNotChangeWithoutTheirSnapshot(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", source.Request{Sites: php.Sites})
		r.snapshotError = honeyant.Unavailable
		many := "index.html=2"
		for i := range 100 {
			many += fmt.Sprint(" page", i, ".html=2")
		}
		if _, err := r.try(many, again); !errors.Is(err, honeyant.Unavailable) {
			t.Errorf("the deploy has ended with %v", err)
		}
		if _, err := os.Lstat(r.Mount + "/apps/shop/.release.next"); !strings.Contains(r.said, "Preparing") || err == nil {
			t.Errorf("after %q, the prepared files: %v", r.said, err)
		}
		r.runs(1, "index.html=1")
	})
}

func TestRestoredStaticFilesGetTheirUserAndLoseWhatWasPrepared(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.ChosenUsers
		r.deploy("index.html=1 css/style.css=a", source.Request{Sites: php.Sites})
		r.deploy("index.html=2 css/style.css=a", again)

		// The rig's restore changes nothing. This is what it would bring from the time of root.
		dir := r.Mount + "/apps/shop"
		r.write(r.Mount+"/"+honeyant.SnapshotDir+"/app.shop.2/apps/shop", "index.html=1")
		r.write(dir, ".release.next/sum/index.html=2")
		r.ok(errors.Join(os.Chown(dir+"/css", 0, 0), os.Chown(dir+"/css/style.css", 0, 0)))
		_, err := r.rollback(RollbackTarget{Data: true})
		r.ok(err)

		for _, name := range []string{"/css", "/css/style.css"} {
			info, err := os.Stat(dir + name)
			r.ok(err)
			if owner := spec.OwnerOf(info); owner != spec.FirstOwnUser {
				t.Errorf("%s belongs to %d", name, owner)
			}
		}
		if _, err := os.Lstat(dir + "/.release.next"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the prepared files: %v", err)
		}
	})
}

func TestStaticFilesKeepTheirFrontPage(t *testing.T) {
	play(t, func(r *rig) {
		r.refuses("about.html=1", source.Request{Sites: php.Sites}, "Say how it runs")
		r.deploy("index.html=1 broken=1", source.Request{Sites: php.Sites})
		r.refuses("about.html=1", again, "Say how it runs")
		r.deploy("index.html=2", source.Request{Sites: php.Sites})
		r.refuses("about.html=3", again, "has no index.html, so the site would lose its front page")
		r.runs(2, "index.html=2")
	})
}
