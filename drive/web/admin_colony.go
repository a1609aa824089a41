// The dashboard's acts on snapshots and services. None of them destroys anything: for that, the
// page shows the command.

package web

import (
	"cmp"
	"net/http"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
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
	var begun begunSnapshot
	a.Path = parse.EscapePath(path.Clean("/" + a.Path))
	err := snapshotBeginMethod.Call(c.ctx, c.colony.Registry.Call, a, &begun)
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
	var all []api.ServiceStatus
	if err := api.ServiceListMethod.Query(c.ctx, c.colony.Registry.Call, &all); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(s api.ServiceStatus) bool { return s.Path == a.Path && s.Epoch == a.Epoch && s.Node != "" })
	if i < 0 {
		return nil, refuse(http.StatusConflict, "the service has moved or ended meanwhile; look at it again")
	}
	if all[i].Copies != nil {
		return nil, refuse(http.StatusConflict, "that application runs in copies, so it has no single machine to leave")
	}
	return nil, api.ServiceHandOverMethod.Call(c.ctx, c.colony.Registry.Call, api.HandOverRequest{Dir: honeyant.Ino(all[i].Inode), Epoch: a.Epoch, To: a.To}, nil)
}
