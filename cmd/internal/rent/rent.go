// Package rent does the work of `honeyant vm`: it rents machines at a provider, joins them to the
// colony, and gives them back once they hold no data.
package rent

import (
	"context"
	"os"
	"time"

	"github.com/honeyant/honeyant/api"
)

// Desk is the machine on which the command runs.
type Desk struct {
	Dir    string // of its node, which may not exist
	Client *api.Client
	JSON   bool
	// Confirm shows a plan, and fails unless the person agrees.
	Confirm func(plan string) error
	// Warning returns what a step would end, or nothing.
	Warning func(context.Context, api.NodeChange) string
	// Drained waits until a node holds nothing, or nothing has moved for as long as patience.
	Drained func(ctx context.Context, node string, patience time.Duration) error
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
