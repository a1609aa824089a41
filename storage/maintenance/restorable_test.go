package maintenance_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/storage/backup"
)

// withBackups gives the jobs a Maker, and returns a function that makes a backup. No other does.
func (r *rig) withBackups() (backUp func()) {
	chunks := struct {
		*content
		*stores
	}{newContent(r, 1), r.stores}
	state := r.log.States[0].View()
	maker := backup.NewMaker(backup.Options{Meta: r.o.Meta, Chunks: chunks, Map: r.theMap,
		Copy: func(use func(kv.Reader) error) error { return use(state) }})
	r.o.Points, r.o.State, r.o.Changes = maker, state, func() uint64 { return 1 }
	r.t.Cleanup(maker.Close)
	return func() {
		r.t.Helper()
		if _, err := maker.Make(r.t.Context(), true); err != nil {
			r.t.Fatal(err)
		}
	}
}

// Below level 4, a chunk that was rewritten looks like that of a deleted file.
func TestChunksThatDiedUnmarkedWaitForABackup(t *testing.T) {
	for name, c := range map[string]struct {
		level       wire.Level
		full, waits bool
	}{
		"level 3":                 {level: feature.Rewrites - 1, waits: true},
		"level 3, short of space": {level: feature.Rewrites - 1, full: true},
		"level 4":                 {level: feature.Rewrites},
	} {
		t.Run(name, func(t *testing.T) {
			runFrom(t, c.level, 2, func(r *rig) {
				backUp := r.withBackups()
				r.o.Map = func() *honeyant.Map {
					m := r.theMap()
					if m != nil && c.full {
						m.Stores[0].Available = m.Stores[0].Capacity / 100
					}
					return m
				}
				id := r.write(1, 2)
				backUp()
				r.unlink()
				for leader := range 2 {
					r.stop()
					r.start()
					time.Sleep(3 * time.Minute)
					if stays := r.stores.has(1, id) && r.stores.has(2, id); stays != c.waits {
						r.t.Fatalf("leader %d: the chunk stays: %v, want %v", leader, stays, c.waits)
					}
				}
				backUp()
				r.eventually("it is deleted", 2*time.Minute, func() bool { return r.dead() == 0 })
			})
		})
	}
}
