package drill

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// check is the drill of one source.
type check struct {
	*Options
	source
	all  bool
	pace *worker.Pace // nil: at once
	room int          // bytes left for the names of lost files

	then     kv.DB        // the backup's metadata, and the marks
	members  honeyant.Map // of the backup
	silent   silence
	marked   [fates]uint64 // chunks
	inUse    [fates]uint64 // those of them that the colony still uses
	replaced bool          // the source has a newer backup by now
}

// unrestorable is the error of a backup that a restore could not use. All other errors leave a
// source unchecked.
type unrestorable struct{ error }

// run fills in the report. It fails only if the whole drill has ended.
func (c *check) run(ctx context.Context) error {
	err := c.unpack(ctx)
	if err == nil {
		if err = c.findChunks(ctx); err == nil {
			err = c.nameFiles(ctx)
		}
		err = errors.Join(err, c.then.Close())
	}
	jobs, leads := c.Jobs()
	if leads && !c.place.IsZero() && err == nil {
		err = c.readPast(ctx, jobs)
	}
	m := c.Map()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case m == nil, !leads:
		return errNotLeader
	case err == nil: // a sound backup says nothing of the changes since
		err = jobs.Stuck(ctx, m, c.place)
	}
	c.report.SilentStores = c.silent.names(m)
	c.report.State, c.report.Problem = c.verdict(err)
	return nil
}

// readPast checks the kept points. Damage that status has stated before is no failure of the drill.
func (c *check) readPast(ctx context.Context, jobs *maintenance.Service) error {
	if err := c.advance(ctx, "checking the older recovery points", 0, 0); err != nil {
		return err
	}
	past, err := jobs.PastAuditor().Drill(ctx, c.place, c.all)
	r := &c.report
	r.PastMade, r.PastChunksRead, r.PastBytesRead, r.PastDamaged = past.Made, past.ChunksRead, past.BytesRead, past.Damaged
	switch {
	case past.New > 0:
		return unrestorable{fmt.Errorf("kept recovery points have lost data: %d; honeyant backup keep lists them", past.New)}
	case err == nil && past.Unreadable != nil:
		return unrestorable{fmt.Errorf("its oldest recovery point cannot be read: %s", honeyant.Plain(past.Unreadable))}
	}
	return err
}

func (c *check) verdict(err error) (state, problem string) {
	r := &c.report
	switch {
	case r.Lost == 1:
		return api.VerifyFailed, "1 file would be lost"
	case r.Lost > 0:
		return api.VerifyFailed, fmt.Sprintf("%d files would be lost", r.Lost)
	case errors.As(err, new(unrestorable)):
		return api.VerifyFailed, honeyant.Plain(err)
	case err != nil:
		return api.VerifyUnchecked, honeyant.Plain(err)
	case r.Unchecked+c.inUse[unchecked] > 0:
		return api.VerifyUnchecked, "some data is only in stores that do not answer: " + strings.Join(r.SilentStores, ", ")
	case r.Pending+c.inUse[pending] > 0:
		return api.VerifyUnchecked, "some data is still on its way there, or waits for the next backup"
	}
	return api.VerifyOK, ""
}

// advance tells the progress, and rests as the pace wants.
func (c *check) advance(ctx context.Context, stage string, done, total uint64) error {
	stage = strings.TrimSpace(c.report.Kind+" "+c.report.Name) + ": " + stage
	if job.Tell(ctx, stage, done, total); c.pace != nil {
		c.pace.Progress(stage, done, total)
		return c.pace.Wait(ctx)
	}
	return context.Cause(ctx)
}
