package deploy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestAttemptsThatNeverWentLivePushNoReleaseOut(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", source.Request{Sites: php.Sites})
		for n := 2; n <= 4; n++ {
			r.deploy(fmt.Sprint("index.html=", n), again)
		}
		r.snapshotError = fmt.Errorf("no room")
		for range keptReleases {
			if _, err := r.try("index.html=5", again); err == nil {
				t.Fatal("the deploy was not refused")
			}
		}
		r.snapshotError = nil
		r.deploy("index.html=5", again)

		var names []string
		for _, s := range r.snapshots {
			names = append(names, s.Name)
		}
		if got, want := fmt.Sprint(names), "[app.shop.3 app.shop.4 app.shop.15]"; got != want {
			t.Errorf("the snapshots are %s, want %s", got, want)
		}
		for _, name := range names {
			if spec.IsSpentSnapshot(r.Context(), r.store, name) {
				t.Errorf("%s could be removed without a warning", name)
			}
		}
		_, err := r.rollback(RollbackTarget{To: 1})
		r.ok(err)
		r.runs(16, "index.html=1")
	})
}

func TestARollbackOfDataAfterARefusedDeployNamesTheWayBack(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", source.Request{Sites: php.Sites})
		r.deploy("index.html=2", again)
		r.snapshotError = fmt.Errorf("no room")
		r.refuses("index.html=3", again, "no room")
		r.snapshotError = nil

		_, err := r.rollback(RollbackTarget{Data: true})
		if err == nil || !strings.HasSuffix(err.Error(), "honeyant app rollback shop --data --before 2") {
			t.Errorf("the rollback has ended with %v", err)
		}
		r.runs(2, "index.html=2")
		_, err = r.rollback(RollbackTarget{Data: true, Before: 2})
		if err != nil || !slices.Contains(r.events, "restore app.shop.2") {
			t.Errorf("%v after %q", err, r.events)
		}
	})
}

func TestTheNamedWayBackLosesTheLeast(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", source.Request{Sites: php.Sites})
		r.deploy("index.html=2", again)
		r.deploy("index.html=3 broken=1", again)
		r.snapshotError = fmt.Errorf("no room")
		r.refuses("index.html=4", again, "no room")

		for _, advice := range []string{"--data --before 3", "--data --before 2", "see: honeyant snapshot ls"} {
			if _, err := r.rollback(RollbackTarget{Data: true}); err == nil || !strings.Contains(err.Error(), advice) {
				t.Errorf("want %q: %v", advice, err)
			}
			r.snapshots = r.snapshots[:max(len(r.snapshots)-1, 0)]
		}
	})
}
