// This file reports to whom the directories of drives, PHP sites and services are open. It changes
// nothing. A wall is a directory of mode 0700; the files in it may have any mode, so no upload or
// installer can open it by mistake.

package controller

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

// WallMode is the mode of a wall.
const WallMode = 0o700

// WallQuery asks the leader for the walls.
type WallQuery struct {
	Mount string `json:"mount,omitempty"` // of the caller, for advice and for absolute symlinks
	// Snapshots bounds how many are looked at, from the oldest on. 0 is all.
	Snapshots int `json:"snapshots,omitempty"`

	// These count as if they were stored.
	Sites    []spec.Site    `json:"sites,omitempty"`
	Services []spec.Service `json:"services,omitempty"`
}

// Wall is a directory, with all drives, PHP sites and services in it.
type Wall struct {
	Path  string `json:"path"` // from the volume's root
	Owner uint32 `json:"owner"`
	Mode  uint32 `json:"mode"`

	Drives   []string        `json:"drives,omitempty"`
	Sites    []spec.Site     `json:"sites,omitempty"`
	Services []WalledService `json:"services,omitempty"`

	Gaps []Gap `json:"gaps,omitempty"`
}

// WalledService is what counts of one here.
type WalledService struct {
	Path string `json:"path"`
	UID  uint32 `json:"uid"`
	Own  bool   `json:"own_user,omitempty"`
	// OpenedPort is one that a person has opened.
	OpenedPort int `json:"opened_port,omitempty"`

	recipe, containers bool
	def                spec.Service
}

// Gap is one way in which a wall is open.
type Gap struct {
	Path string  `json:"path"`
	Step GapStep `json:"step"`
	spec.Problem
}

// GapStep is what closes a gap.
type GapStep string

// `walls close` takes all steps but the last.
const (
	GiveUser      GapStep = "own-user"
	CloseTop      GapStep = "mode"
	HideSnapshots GapStep = "snapshots"
	ByHand        GapStep = "by-hand"
)

// CloseWallsCommand takes those steps.
const CloseWallsCommand = "honeyant walls close"

// ListWalls asks the leader.
func ListWalls(ctx context.Context, call Call, q WallQuery) (all []Wall, err error) {
	err = WallsListMethod.Call(ctx, call, q, &all)
	return all, err
}

// Gaps returns those of all walls.
func Gaps(all []Wall) (gaps []Gap) {
	for _, w := range all {
		gaps = append(gaps, w.Gaps...)
	}
	return gaps
}

// Sentence says what is open to whom.
func (g Gap) Sentence(mount string) string { return path.Join(mount, g.Path) + " " + g.Text }

// Needs reports whether a step would close one of its gaps.
func (w *Wall) Needs(step GapStep) bool {
	return slices.ContainsFunc(w.Gaps, func(g Gap) bool { return g.Step == step })
}

// OwnID returns the own user of a site or service in it, or 0.
func (w *Wall) OwnID() (id uint32) {
	for _, s := range w.Sites {
		id = max(id, s.UID)
	}
	for _, s := range w.Services {
		if s.Own {
			id = s.UID
		}
	}
	return id
}

// runsAs reports whether a site or service in it has that user, who is not root.
func (w *Wall) runsAs(id uint32) bool {
	found := w.OwnID() == id
	for _, s := range w.Services {
		found = found || s.UID == id
	}
	return found && id != 0
}

// twin returns another wall behind which something runs as that user, or "".
func (w *Wall) twin(all []Wall, id uint32) string {
	for _, other := range all {
		if other.Path != w.Path && other.runsAs(id) {
			return other.Path
		}
	}
	return ""
}

// KeptID returns its own user or else its owner. It is 0 if that runs elsewhere, as after `cp -a`.
func (w *Wall) KeptID(all []Wall) uint32 {
	id := cmp.Or(w.OwnID(), w.Owner)
	if w.twin(all, id) != "" {
		return 0
	}
	return id
}

// RightOwner returns who must own a directory without PHP sites. root is the daemon's user.
func (w *Wall) RightOwner(root uint32) uint32 {
	switch {
	case len(w.Services) == 0:
		return root
	case w.Services[0].UID == 0: // it may become that user
		return w.Owner
	}
	return w.Services[0].UID
}

// Applications counts the directories of its PHP sites.
func (w *Wall) Applications() int {
	dirs := map[string]bool{}
	for _, s := range w.Sites {
		dirs[s.PHP] = true
	}
	return len(dirs)
}
