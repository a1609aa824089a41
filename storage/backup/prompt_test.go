package backup_test

import (
	"context"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/backup"
)

func TestHurriedBackupsLeaveTheHourlyOnes(t *testing.T) {
	run(t, func(r *rig) {
		r.files("a", 3)
		for i := range 26 {
			maker := backup.NewMaker(r.o) // the rule outlasts a leader
			maker.Hurry()
			if _, err := maker.Make(context.Background(), false); err != nil {
				t.Fatal(err)
			}
			kept := r.list().Kept
			if age := time.Since(kept[len(kept)-1].Made); len(kept) > 5 || i > 12 && (age < 2*time.Hour || age > 3*time.Hour) {
				t.Errorf("round %d: %d backups, the oldest of %v ago", i, len(kept), age)
			}
			<-time.After(10 * time.Minute)
		}
	})
}
