package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/meta"
)

// Rule 48: a snapshot overwrites no state that is known to differ from another.
func TestSnapshotKeepsAContestedState(t *testing.T) {
	for standing, want := range map[string]int{`{}`: 0, `{"disputed":true}`: 1, `{"odd":true}`: 1} {
		t.Run(standing, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			log := slog.New(slog.DiscardHandler)
			dir := filepath.Join(t.TempDir(), "meta")
			d, err := openDatabase(vfs.Default, dir, config.PoolsFor(0), log)
			check(err)
			defer d.Close()
			snapshot := filepath.Join(filepath.Dir(dir), "snapshot")
			check(d.State.Checkpoint(snapshot))
			_, err = d.Apply(7, 1, meta.MarkCommand())
			check(err)
			check(os.WriteFile(filepath.Join(dir, "standing"), []byte(standing), 0o600))
			d.replica = consistency.NewReplica(1, nil, vfs.Default, dir, log)
			check(d.Restore(snapshot))
			kept, err := filepath.Glob(dir + disputedSuffix + "*")
			if err != nil || len(kept) != want || d.applied() != 0 || d.replica.Contested() {
				t.Fatalf("%q are kept, and the state is at %d: %v", kept, d.applied(), err)
			}
			for _, path := range kept {
				db, err := pebblekv.Open(path, pebblekv.Options{})
				check(err)
				old, err := meta.OpenState(db)
				check(err)
				if at := old.Position(); at.Index != 7 {
					t.Errorf("the kept state is at %+v", at)
				}
				check(old.Close())
			}
		})
	}
}
