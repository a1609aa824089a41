package alerts

import (
	"fmt"
	"slices"
)

// Here is what only one machine knows, or knows better than the leader: what its own programs see.
type Here struct {
	Machine Machine  // with the facts of this moment
	Waits   []string // who keeps others waiting; sentences
	Hidden  []string // of files that lie below a mount; sentences

	Unwatched string // of inotify watches that do not fit; sentences
}

// Judge adds to the leader's findings, and replaces what the leader has heard of the same.
func (h *Here) Judge(found []Finding) []Finding {
	v := &view{Snapshot: &Snapshot{}, set: &Settings{}, standing: func(string) bool { return false }}
	v.mounts(&h.Machine)
	v.unstored(&h.Machine)
	fencedProcesses(v, &h.Machine)
	warnedProcesses(v, &h.Machine)
	for i, text := range h.Waits {
		v.add(Finding{Key: fmt.Sprintf("wait/%d", i+1), Level: Notice, Shown: true, Title: text})
	}
	for i, text := range h.Hidden {
		v.add(Finding{Key: fmt.Sprintf("hidden/%d", i+1), Level: Notice, Shown: true, Title: text})
	}
	if h.Unwatched != "" {
		v.add(Finding{Key: "unwatched", Level: Notice, Shown: true, Title: h.Unwatched})
	}
	id := h.Machine.ID.String()
	own := []string{"mount/" + id, "lost/" + id, unstoredKey + id, fencedKey + id, warnedKey + id}
	found = slices.DeleteFunc(slices.Clone(found), func(f Finding) bool { return slices.Contains(own, f.Key) })
	return append(v.found, found...)
}
