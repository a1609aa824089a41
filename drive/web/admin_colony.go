// The dashboard's acts on snapshots and services. None of them destroys anything: for that, the
// page shows the command.

package web

import (
	"cmp"
	"net/http"
	"path"
	"slices"

	"github.com/honeyant/honeyant/internal/parse"
)

var colonyActs = map[string]adminHandler{
	"snapshot.create":  change(snapshotAct.describe, takeSnapshot),
	"service.handover": change(handOverAct.describe, handOver),
}

type snapshotAct struct {
	Path string `json:"path"`           // from the volume's root
	Name string `json:"name,omitempty"` // "": after the path and the time
}

func (a snapshotAct) describe() string { return "take a snapshot of " + path.Clean("/"+a.Path) }

func takeSnapshot(c *adminCall, a snapshotAct) (any, error) {
	var begun struct {
		Name string `json:"name"`
	}
	a.Path = parse.EscapePath(path.Clean("/" + a.Path))
	err := c.colony.Registry.Call(c.ctx, "snapshot.begin", a, &begun)
	return begun, err
}

type handOverAct struct {
	Path  string `json:"path"`
	Epoch uint64 `json:"epoch"` // of the run that the page shows, so that a second click moves nothing
	To    string `json:"to"`
}

func (a handOverAct) describe() string {
	return "hand the service " + a.Path + " over to " + cmp.Or(a.To, "another machine")
}

func handOver(c *adminCall, a handOverAct) (any, error) {
	type service struct {
		Path  string `json:"path"`
		Inode uint64 `json:"inode"`
		Epoch uint64 `json:"epoch"`
		Node  string `json:"node"`
	}
	var all []service
	if err := c.colony.Registry.Call(c.ctx, "service.list", nil, &all); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(s service) bool { return s.Path == a.Path && s.Epoch == a.Epoch && s.Node != "" })
	if i < 0 {
		return nil, refuse(http.StatusConflict, "the service has moved or ended meanwhile; look at it again")
	}
	return nil, c.colony.Registry.Call(c.ctx, "service.handover", map[string]any{"inode": all[i].Inode, "epoch": a.Epoch, "to": a.To}, nil)
}
