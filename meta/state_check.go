package meta

import (
	"context"
	"math"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/fsck"
)

// Check is fsck.Run without a limit on memory.
func Check(db kv.Reader) ([]fsck.Fault, error) {
	return fsck.Run(context.Background(), db, math.MaxInt)
}
