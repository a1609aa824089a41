package handlers

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/meta"
)

// shownVolumes bounds the answer.
const shownVolumes = 12

// VolumeList is what the dashboard shows of the containers' volumes.
type VolumeList struct {
	Shown []VolumeStatus `json:"shown"` // those with an owner first, then by name
	More  int            `json:"more"`
}

// VolumeStatus is a volume of containers. Its usage is counted only if it has a size.
type VolumeStatus struct {
	Name      string `json:"name"`
	Shared    bool   `json:"shared,omitempty"`
	Removing  bool   `json:"removing,omitempty"`
	Owner     string `json:"owner,omitempty"`  // the machine's name
	Holder    string `json:"holder,omitempty"` // the owner's label, such as docker or csi
	SizeBytes int64  `json:"size_bytes,omitempty"`
	UsedBytes int64  `json:"used_bytes,omitempty"`
}

func (cr *contentsReport) volumes(ctx context.Context, _ api.None) (list VolumeList, _ error) {
	state := applied{cr.state}
	all, err := (&volumeCommands{meta: state}).list(ctx, api.None{})
	if list.Shown = []VolumeStatus{}; err != nil || len(all) == 0 {
		return list, err
	}
	trees, err := meta.Do(ctx, state, &meta.ListOwners{Volume: honeyant.MainVolume, Paths: true})
	if err != nil {
		return list, err
	}
	owners := map[string]meta.Owner{}
	for _, o := range trees.Owners {
		owners[o.Path] = o
	}
	var owned, others []VolumeStatus
	for _, v := range all {
		one := VolumeStatus{Name: v.Name, Shared: v.Shared, Removing: v.Removing, SizeBytes: v.Size, UsedBytes: v.UsedBytes}
		if o := owners[path.Join("/", volumes.Dir, v.Name)]; o.Node != 0 {
			one.Owner, one.Holder = cmp.Or(o.Name, o.Node.String()), o.Holder
			owned = append(owned, one)
		} else {
			others = append(others, one)
		}
	}
	list.More = max(0, len(all)-shownVolumes)
	list.Shown = slices.Concat(owned, others)[:len(all)-list.More]
	return list, nil
}
