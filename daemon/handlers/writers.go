// This file asks each machine which files it has open for writing, since a restore would lose those
// writes. A machine that does not answer in time is left out, so that a restore stays possible
// during an outage.

package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/rpc"
)

// MethodWriters asks a node for the inodes that its machine has open for writing, as JSON.
const MethodWriters = cluster.MethodFree + 27

// Writer is a machine that has files open for writing outside the directories of services.
type Writer struct {
	Machine string         `json:"machine"`
	Inodes  []honeyant.Ino `json:"inodes"`
}

type writerCommands struct {
	self    honeyant.NodeID
	control rpc.Caller
	known   func() *honeyant.Map
	mounts  Mounts
}

func (wc *writerCommands) here() []honeyant.Ino {
	v := wc.mounts.Current()
	if v == nil {
		return nil
	}
	return vfs.OwnersOf(v).Written()
}

// list answers writers.ls.
func (wc *writerCommands) list(ctx context.Context, _ api.None) ([]Writer, error) {
	colony := wc.known()
	if colony == nil {
		return nil, honeyant.E("node.Writers", honeyant.Unavailable, "", nil)
	}
	all := make([]Writer, len(colony.Nodes))
	var asked sync.WaitGroup
	for i, n := range colony.Nodes {
		if n.ID == wc.self || n.State == honeyant.NodeUp {
			asked.Go(func() { all[i] = Writer{cmp.Or(n.Name, n.ID.String()), wc.ask(ctx, n.ID)} })
		}
	}
	asked.Wait()
	return slices.DeleteFunc(all, func(w Writer) bool { return len(w.Inodes) == 0 }), ctx.Err()
}

func (wc *writerCommands) ask(ctx context.Context, id honeyant.NodeID) (inodes []honeyant.Ino) {
	if id == wc.self {
		return wc.here()
	}
	ctx, cancel := context.WithTimeout(ctx, bystanderDeadline)
	defer cancel()
	answer, err := wc.control.Call(ctx, id, MethodWriters, nil)
	if err != nil || json.Unmarshal(answer, &inodes) != nil {
		return nil
	}
	return inodes
}

// ServeWriters answers MethodWriters.
func (n *Node) ServeWriters() ([]byte, error) { return json.Marshal(n.families().writers.here()) }
