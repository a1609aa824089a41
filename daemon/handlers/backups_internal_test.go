package handlers

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/meta"
)

// Leaders that each begin a backup and lose their office record no failure.
func TestBackupsThatNeverFinishAreReported(t *testing.T) {
	withRig(t, func(r *rig) {
		bc := &backupCommands{began: time.Now().Add(-3 * time.Hour), every: time.Hour, state: r, leading: newLeader{}}
		for begun, want := range []bool{false, false, false, true} {
			list := []byte{1, byte(begun), 0, 0} // version, last number, no alarm, no backups
			r.ok(meta.Do(r.ctx, r.direct, &meta.PutSetting{Name: "backups", Value: list}))
			if late := bc.backupFacts().Late; strings.Contains(late, "not finished") != want {
				t.Errorf("after %d attempts: %q", begun, late)
			}
		}
	})
}
