package backup_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// hourly starts the job, waits for the first backup, and returns a function that waits
// for the next attempt.
func (r *rig) hourly() (next func() *backup.Kept) {
	r.ok(meta.RaiseLevel(wire.Newest))
	r.files("a", 600)
	g := &worker.Group{}
	if err := g.Start(context.Background(), backup.NewMaker(r.o).Job()); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { g.Close() })
	next = func() *backup.Kept {
		for last := r.list().Last; r.list().Last == last; {
			<-time.After(59 * time.Second)
		}
		<-time.After(time.Second)
		return r.list().Newest()
	}
	next()
	return next
}

// wantRestorable checks that each store alone has the present state.
func (r *rig) wantRestorable() {
	r.t.Helper()
	want := r.state()
	maps.DeleteFunc(want, inList)
	for only := 1; only <= 3; only++ {
		got := map[string]string{}
		err := r.find(only)[0].Read(func(k, v []byte) error { got[string(k)] = string(v); return nil })
		maps.DeleteFunc(got, inList)
		if err != nil || !maps.Equal(got, want) {
			r.t.Fatalf("store %d: %d pairs, want %d: %v", only, len(got), len(want), err)
		}
	}
}

func TestHourlyBackupsAreDifferential(t *testing.T) {
	run(t, func(r *rig) {
		next := r.hourly()
		full := r.list().Newest()
		for hour := range 5 {
			r.files(fmt.Sprint("h", hour), 2)
			r.ok(&meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: fmt.Sprint("a", hour)})
			if k := next(); k.Base < full.Number || k.Length > full.Length/5 {
				t.Fatalf("hour %d: base %d, %d bytes of %d", hour, k.Base, k.Length, full.Length)
			}
			r.crash()
			r.wantRestorable()
		}
		part := full.Refs[1]
		at := part.Replicas[0]
		if err := r.Delete(context.Background(), at.Store, part.ID, at.Generation); err != nil {
			t.Fatal(err)
		}
		if f := r.find(int(at.Store))[0]; f.Missing != 1 || f.Read(nil) == nil {
			t.Errorf("a backup with a damaged base counts as whole")
		}
		if next().Base != 0 {
			t.Error("a damaged base is used")
		}
		r.wantRestorable()
		r.files("b", 600)
		if large, after := next(), next(); large.Base == 0 || after.Base != 0 {
			t.Errorf("after many changes: bases %d and %d", large.Base, after.Base)
		}
		r.tidy()
	})
}

// Wherever a differential backup stops, each listed backup is whole after a power cut.
func TestDifferentialBackupCrashes(t *testing.T) {
	run(t, func(r *rig) {
		next := r.hourly()
		for step, reached := 1, true; reached; step += 3 {
			next()
			n := 0
			r.mu.Lock()
			r.fail = func(string) error {
				if n++; n > step {
					return honeyant.Unavailable
				}
				return nil
			}
			r.mu.Unlock()
			next()
			r.mu.Lock()
			r.fail, reached = nil, n > step
			r.mu.Unlock()
			r.crash()
			whole := r.backups()
			for _, k := range r.list().Kept {
				if !slices.Contains(whole, k.Number) {
					t.Fatalf("step %d: backup %d is listed, and a scan finds %v", step, k.Number, whole)
				}
			}
		}
	})
}
