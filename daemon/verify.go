package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	verifyFirst = 10 * time.Second // after the start
	verifyPause = time.Minute      // at least, between two passes
	verifyMean  = 32 << 10         // bytes per second over passes and pauses
	verifySpeed = 8 << 20          // bytes per second within a pass
	handWait    = time.Second      // for another voter to take over
)

// damage is what a node knows about the soundness of its metadata.
type damage struct {
	failed    chan error             // holds the failure of the database, or damage that was found
	suspected chan struct{}          // holds one token when a pass is due at once
	onlyCopy  atomic.Pointer[string] // what to do about damage that the start could not repair
}

func newDamage() *damage {
	return &damage{failed: make(chan error, 1), suspected: make(chan struct{}, 1)}
}

func (d *damage) fail(err error) {
	select {
	case d.failed <- err:
	default:
	}
}

func (d *damage) suspect() { wait.Wake(d.suspected) }

func unpaced(int64) error { return nil }

// verifier looks for damage in the metadata while the node runs.
type verifier struct {
	log         *slog.Logger
	control     rpc.Caller
	known       func() *honeyant.Map // this node's newest map
	damage      *damage
	halt        func(error)
	leads       func() bool
	transfer    func(context.Context) error
	verifyLog   func(pebblekv.Pace) error
	verifyState func(pebblekv.Pace) error
	home        *nodeDir
	trust       *trust
	asked       askedPasses
}

// monitorDatabase ends the metadata role when the database fails, not only at the next write.
func (v *verifier) monitorDatabase(ctx context.Context) {
	select {
	case <-ctx.Done():
	case err := <-v.damage.failed:
		if v.leads() {
			hand, done := context.WithTimeout(ctx, handWait)
			_ = v.transfer(hand) // else the others elect one
			done()
		}
		v.halt(err)
	}
}

// verifyAlways reads all metadata again and again. A follower reads hardly any by itself, and would
// find damage only once it leads.
func (v *verifier) verifyAlways(ctx context.Context) {
	defer v.asked.close()
	if trouble := v.trust.troubleText(); trouble != "" {
		v.log.Error("this machine cannot trust its metadata", "why", trouble)
	}
	for pause := verifyFirst; ; {
		select {
		case <-ctx.Done():
			return
		case <-v.damage.suspected:
		case <-worker.After(pause):
		}
		read := int64(0)
		err := v.verify(func(bytes int64) error {
			read += bytes
			select {
			case <-time.After(time.Duration(bytes) * (time.Second / verifySpeed)):
			case <-ctx.Done():
			}
			return ctx.Err()
		})
		if err != nil && ctx.Err() == nil {
			v.log.Warn("cannot verify the metadata", "error", err)
		}
		pause = max(verifyPause, time.Duration(read/verifyMean)*time.Second)
	}
}

// verify reads state, log and snapshot once. Damage stops the node, unless that cannot repair it.
func (v *verifier) verify(pace pebblekv.Pace) error {
	err := v.verifyState(pace)
	if err == nil {
		err = v.verifyLog(pace)
	}
	switch only := v.damage.onlyCopy.Load() != nil; {
	case errors.Is(err, honeyant.Corrupt) && !only:
		v.damage.fail(fmt.Errorf("%w: %w", errDamaged, err))
	case err == nil && only: // the damaged file has been replaced
		v.damage.onlyCopy.Store(nil)
		return v.home.unmark(damagedFile)
	}
	return err
}
