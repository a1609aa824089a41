package meta

import (
	"context"
	"math"

	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/check"
)

// Fault is a contradiction in the metadata.
type Fault = check.Fault

// Check is check.Run without a limit on memory.
func Check(db kv.Reader) ([]Fault, error) { return check.Run(context.Background(), db, math.MaxInt) }
