// This file turns machine IDs into names. If a name is unknown, the ID is printed.

package console

import (
	"context"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/human"
)

// Names has the names of machines by their IDs.
type Names map[string]string

// NamesOf takes the names from a status.
func NamesOf(nodes []api.NodeStatus) Names {
	names := Names{}
	for _, n := range nodes {
		names[n.ID] = n.Name
	}
	return names
}

// Of calls a machine by its ID and name.
func (m Names) Of(id string) string { return human.Machine(id, m[id]) }

// Join is Of for several machines.
func (m Names) Join(ids []string, separator string) string {
	var all []string
	for _, id := range ids {
		all = append(all, m.Of(id))
	}
	return strings.Join(all, separator)
}

// namesDeadline is short, because a table is complete without the names.
const namesDeadline = 2 * time.Second

// Names returns no names if the daemon does not tell them in time.
func (c Console) Names(ctx context.Context) Names {
	ctx, cancel := context.WithTimeout(ctx, namesDeadline)
	defer cancel()
	var s api.Status
	err := api.StatusMethod.Query(ctx, c.Client().Call, &s)
	if err != nil {
		return nil
	}
	return NamesOf(s.Nodes)
}
