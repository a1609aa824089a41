// This file finds services' data on a machine's own disk, which a drain does not copy, so that the
// machine is not called empty. It names no local path, since clients may ask.

package handlers

import (
	"context"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

// localData warns of the services that have data on a machine's own disk, or returns "".
func (nc *nodeCommands) localData(ctx context.Context, id honeyant.NodeID) string {
	if nc.registry == nil {
		return ""
	}
	var dirs []string
	var read availability.Colony
	prefix := spec.DataKey("")
	err := eachStored(ctx, nc.registry, &read, prefix, func(e registry.Entry, r spec.DataRecord) {
		if len(r.On(spec.DataMachine{ID: id.String()})) > 0 {
			dirs = append(dirs, "/"+strings.TrimPrefix(e.Key, prefix))
		}
	})
	switch {
	case len(dirs) > 0:
		return fmt.Sprintf("These services have data that are only on the disk of %s, and are LOST with it: %s. To keep them, first run: %s",
			id, parse.Clean(strings.Join(dirs, ", ")), spec.DataCommand("DIRECTORY", "--move-in"))
	case err != nil || read.Damage != "":
		return fmt.Sprintf("It is not known whether a service has data on the disk of %s. See: honeyant service ls", id)
	}
	return ""
}

// tryNode adds that to the other warnings of a change.
func (d *departures) tryNode(ctx context.Context, req api.NodeChange) (api.Warning, error) {
	w, err := d.trees.tryNode(ctx, req)
	if err != nil || !req.Remove && !req.Drain {
		return w, err
	}
	one, _, err := d.nodes.roster.find(req.Node)
	if err != nil {
		return w, err
	}
	w.Warning = strings.TrimSpace(w.Warning + "\n" + d.nodes.localData(ctx, one.ID))
	return w, nil
}
