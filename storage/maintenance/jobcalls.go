// This file names what the leader's background jobs call, so that a test can stand in
// between.

package maintenance

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
)

// JobCalls are the ways of the jobs to the metadata and the stores.
type JobCalls struct {
	Meta     meta.Doer // the leader's own
	Chunks   JobChunks
	SyncLogs SyncLogs
}

// JobChunks is what all jobs together do to stores; replica.Client implements it.
type JobChunks interface {
	Chunks
	Data
	Stat(context.Context, honeyant.StoreID, honeyant.ChunkID, honeyant.Generation) (chunk.Info, error)
	CheckObject(context.Context, honeyant.ChunkID, honeyant.Replica) error
}

// JobWrapper replaces the calls.
type JobWrapper interface{ Wrap(JobCalls) JobCalls }
