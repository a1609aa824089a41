package deploy

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/hosting/source"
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
