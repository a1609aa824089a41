package backup_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/backup"
)

func TestABackupWaitsForTheFirstReports(t *testing.T) {
	none := func([]honeyant.Store) []honeyant.Store { return nil }
	silent := func(n int, used int64) func([]honeyant.Store) []honeyant.Store {
		return func(stores []honeyant.Store) []honeyant.Store {
			for i := range n {
				stores[i].Used, stores[i].Available = used, 0
			}
			return stores
		}
	}
	cases := map[string]struct {
		early  func([]honeyant.Store) []honeyant.Store
		lasts  time.Duration
		waits  time.Duration
		copies int // 0: no space
	}{
		"no store is a member yet": {none, 2 * time.Second, 2 * time.Second, 3},
		"no store has reported":    {silent(3, 0), 2 * time.Second, 2 * time.Second, 3},
		"one store is late":        {silent(1, 0), 2 * time.Second, 2 * time.Second, 3},
		"one store never reports":  {silent(1, 0), time.Hour, 5 * time.Second, 2},
		"all stores are full":      {silent(3, 1<<30), time.Hour, time.Second, 0},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			run(t, func(r *rig) {
				began := time.Now()
				r.o.Map = func() *honeyant.Map {
					m := *r.log.MapUp()
					if time.Since(began) < c.lasts {
						m.Stores = c.early(slices.Clone(m.Stores))
					}
					return &m
				}
				made, err := backup.NewMaker(r.o).Make(r.t.Context(), false)
				switch {
				case c.copies == 0:
					if !errors.Is(err, honeyant.NoSpace) {
						r.t.Errorf("%v, want no space", err)
					}
				case err != nil:
					r.t.Fatal(err)
				case made.Copies() != c.copies:
					r.t.Errorf("%d copies, want %d", made.Copies(), c.copies)
				}
				if took := time.Since(began).Truncate(time.Second); took != c.waits {
					r.t.Errorf("it took %v, want %v", took, c.waits)
				}
			})
		})
	}
}
