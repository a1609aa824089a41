package extract

// The daemon gives up on a far place within seconds, but a copy of many hours must outlast its bad
// minutes. So the command asks again. It waits only for a daemon that answers.

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	firstOutagePause = time.Second
	maxOutagePause   = 15 * time.Second
)

// Outlast repeats try while the daemon reports that something does not answer, for up to
// bucket.OutageDeadline. It calls waiting before each pause.
func Outlast(ctx context.Context, waiting func(error), try func() error) error {
	began := time.Now()
	for n := 0; ; n++ {
		err := try()
		remote, answered := errors.AsType[*api.Remote](err)
		if !answered || remote.Kind != honeyant.Unavailable || time.Since(began) >= bucket.OutageDeadline {
			return err
		}
		waiting(err)
		if wait.For(ctx, wait.Nth(n, firstOutagePause, maxOutagePause)) != nil {
			return err
		}
	}
}

// Outlasting returns c with Outlast around each read.
func (c Chunks) Outlasting(waiting func(error)) Chunks {
	return func(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
		return Outlast(ctx, waiting, func() error { return c(ctx, ref, p, off) })
	}
}
