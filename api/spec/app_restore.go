// This file names the snapshots that an open rollback of data still needs. A repeated step reads
// them again, so they must stay until the rollback ends, even if they belong to a schedule or to
// another application.

package spec

import (
	"context"
	"encoding/json"

	"github.com/honeyant/honeyant/api/registry"
)

// RestoreReads reports whether a rollback still needs a snapshot. A record that cannot be read
// names none, since snapshots that never expire would fill the colony.
func RestoreReads(ctx context.Context, colony registry.Client, snapshot string) bool {
	type procedure struct {
		Ended bool   `json:"ended"`
		Order Packed `json:"order"`
	}
	all, _ := registry.ListJSON[procedure](ctx, colony, ProcedurePrefix)
	for _, p := range all {
		var order struct {
			Files    string `json:"files"`
			Database string `json:"database"`
		}
		_ = json.Unmarshal(p.Order, &order) // see above
		if !p.Ended && (order.Files == snapshot || order.Database == snapshot) {
			return true
		}
	}
	return false
}
