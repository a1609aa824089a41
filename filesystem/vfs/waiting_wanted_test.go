package vfs_test

import (
	"context"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Whoever wants a waiting file waits too, and its lease is revoked at last. That delays no other.
func TestWantedWaitingFilesHoldNothing(t *testing.T) {
	for name, want := range map[string]func(context.Context, *waitingRig){
		"by a reader": func(ctx context.Context, r *waitingRig) {
			other, _ := r.c.OpenLeased(r, nil)
			for ctx.Err() == nil {
				_, _ = other.Lookup(ctx, r.strict, "f1")
				time.Sleep(time.Second)
			}
		},
		"by a snapshot": func(ctx context.Context, r *waitingRig) {
			_, _ = r.c.Leader.Direct().Do(ctx, &meta.OpenView{Volume: honeyant.MainVolume, Path: []string{"top"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withWaiting(t, storeFaults[0], func(r *waitingRig) {
				r.fail()
				r.leave(r.strict, 40, 20_000)
				time.Sleep(3 * time.Second)
				ctx, cancel := context.WithTimeout(bg, time.Minute)
				defer cancel()
				r.writers.Go(func() { want(ctx, r) })
				r.standBy()
			})
		})
	}
}
