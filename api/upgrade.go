// This file has the request and the reply about the format level.

package api

import (
	"fmt"
	"strings"
)

// UpgradeRequest holds back or releases new formats.
type UpgradeRequest struct {
	Hold   bool `json:"hold,omitempty"`
	Finish bool `json:"finish,omitempty"`
}

// UpgradeReply lists the running versions and the format level in use.
type UpgradeReply struct {
	Level     uint32           `json:"level"` // in force
	Next      uint32           `json:"next"`  // what all machines know
	Held      bool             `json:"held"`
	InSeconds float64          `json:"in_seconds"` // until next comes into force
	Waits     []UpgradeWaiting `json:"waits"`
	Off       []string         `json:"laptops_off,omitempty"` // nothing waits for these
}

// StoredColony is what a machine's directory says of its colony, also while no daemon runs.
type StoredColony struct {
	Self    string         `json:"self"`
	Level   uint32         `json:"level"` // 0: the machine has no map
	Members []StoredMember `json:"members"`
	// Age is the map's incarnation, epoch and version, by which newer maps sort later.
	Age []uint64 `json:"age"`
}

// StoredMember is a machine in a stored map.
type StoredMember struct {
	Node string `json:"node"`
	Name string `json:"name"`
	Off  bool   `json:"off"` // it is a laptop or a client, and was not up
}

// UpgradeWaiting is a machine that does not support the next level yet.
type UpgradeWaiting struct {
	Node    string `json:"node"`
	Name    string `json:"name"`
	Version string `json:"version,omitempty"` // not there: it was not heard since the leader changed
}

func (w *UpgradeWaiting) String() string {
	if w.Version == "" {
		return fmt.Sprintf("%s (%s), which has not been heard since the leader changed", w.Node, w.Name)
	}
	return fmt.Sprintf("%s (%s), which runs %s", w.Node, w.Name, w.Version)
}

// Text describes the state and the possible next steps. finish says that a finish was asked for.
func (r *UpgradeReply) Text(finish bool) string {
	text := r.state(finish)
	if len(r.Off) == 0 {
		return text
	}
	return text + "\nNew formats do not wait for laptops that are off: " + strings.Join(r.Off, ", ") +
		". One that comes back too old for them is refused until you install this version there."
}

func (r *UpgradeReply) state(finish bool) string {
	var waits []string
	for n := range r.Waits {
		waits = append(waits, r.Waits[n].String())
	}
	switch {
	case len(waits) > 0:
		return fmt.Sprintf("New formats wait for %s.\nUpgrade it, or take it out for good: honeyant node remove. Until then, an upgrade that went one by one can be rolled back.\nWhat the colony lacks meanwhile: honeyant help older-releases", strings.Join(waits, ", "))
	case r.Next > r.Level && r.Held:
		return "All machines support the new formats. These are held back, so that an upgrade that went one by one can be rolled back.\nTo use them: honeyant upgrade --finish"
	case r.Next > r.Level:
		return fmt.Sprintf("All machines support the new formats. These are used in %.0f s; then no machine can go back to its old version.\nTo keep the way back from an upgrade that went one by one: honeyant upgrade --hold", r.InSeconds)
	case r.Held:
		return "The colony uses all formats that its machines know. New ones will be held back; to let them come: honeyant upgrade --finish"
	case finish:
		return "The upgrade is finished. The colony uses all formats that its machines know."
	}
	return "The colony uses all formats that its machines know. There is nothing to do."
}
