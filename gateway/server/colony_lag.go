// This file delays loading a site's new release until the daemon has paused its requests, for
// gateLag at most. Until then, requests need the previous release's port and directory.

package server

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// gateLag is how long the gateway waits for its daemon to close a gate.
const gateLag = 5 * time.Second

// awaitClosing returns when no changed site leads to a gate that has yet to close.
func awaitClosing(ctx context.Context, nodeDir string, before, now []registry.Entry) {
	ctx, cancel := context.WithTimeout(ctx, gateLag)
	defer cancel()
	known := map[string][]byte{}
	for _, e := range before {
		known[e.Key] = e.Value
	}
	for _, e := range now {
		var s spec.Site
		if bytes.Equal(known[e.Key], e.Value) || json.Unmarshal(e.Value, &s) != nil || s.Release.App == "" {
			continue
		}
		gate := spec.GateOf(nodeDir, s.Release.App)
		for ctx.Err() == nil && hasYetToClose(gate, s) {
			_ = wait.For(ctx, closedPace) // the loop sees the end
		}
	}
}

func hasYetToClose(gate spec.Gate, s spec.Site) bool {
	var open spec.GateNote
	since := gate.Opened(&open)
	if !since.IsZero() && open.Release != s.Release && !open.StaysOpen(s.SumOfGuards()) {
		return true
	}
	var standIn spec.GateNote
	return !gate.StandIn().Opened(&standIn).IsZero() && !standIn.Static.Cover(s)
}
