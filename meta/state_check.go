package meta

import (
	"context"
	"math"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/fsck"
)

// Fault is a contradiction in the metadata.
type Fault = fsck.Fault

// Check is fsck.Run without a limit on memory.
func Check(db kv.Reader) ([]Fault, error) { return fsck.Run(context.Background(), db, math.MaxInt) }
