// Package jobcalls names what the leader's background jobs call, so that a test can stand in
// between.
package jobcalls

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// Calls are the ways of the jobs to the metadata and the stores.
type Calls struct {
	Meta     meta.Doer // the leader's own
	Chunks   Chunks
	SyncLogs maintenance.SyncLogs
}

// Chunks is what all jobs together do to stores; replica.Client implements it.
type Chunks interface {
	maintenance.Chunks
	maintenance.Data
	Stat(context.Context, honeyant.StoreID, honeyant.ChunkID, honeyant.Generation) (chunk.Info, error)
	CheckObject(context.Context, honeyant.ChunkID, honeyant.Replica) error
}

// Wrapper replaces the calls.
type Wrapper interface{ Wrap(Calls) Calls }
