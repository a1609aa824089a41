// Package extract reads files out of a recovery point, for `honeyant backup extract`.
//
// The command does the work in its own process, so that the daemon's memory is not at stake:
//
//  1. It gets a Point from a bucket (bucket.go), or from the daemon (client.go, server.go).
//  2. It unpacks the metadata into a scratch database (scratch.go).
//  3. Package transfer copies a Tree of that (tree.go, data.go).
//
// Nothing here writes to a far place.
package extract

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
)

// Head describes a recovery point.
type Head struct {
	Made  time.Time `json:"made"`
	Bytes uint64    `json:"bytes"` // of its keys and values
}

// Label names a path of the point.
func (h Head) Label(path string) string { return path + " as of " + h.when() }

func (h Head) when() string { return h.Made.UTC().Format(time.DateTime + " MST") }

// Records hands out the keys and values of the metadata. They count only if it returns nil.
type Records func(each func(key, value []byte) error) error

// Chunks fills p with verified bytes of a chunk. It fails with Unavailable if a later try may
// succeed.
type Chunks func(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error

// Point is a recovery point with the way to its file data.
type Point struct {
	Head
	Records Records
	Chunks  Chunks
}
