package alerts

// The machines compare their replicas of the metadata. An odd one is refilled without help, but a
// person should hear of it. Without a majority, only a person can decide which replica is right.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// Replicas reports how the comparisons of the metadata stand.
type Replicas struct {
	Agreed      time.Time         // when a majority was last equal; zero: never
	Odd         []honeyant.NodeID // they differ from the majority, and are not refilled yet
	Dispute     string            // if no version has a majority, a sentence about each replica
	Unconfirmed time.Duration     // for how long deletions have waited for a comparison
}

// OddCopy is a replica that a machine has moved aside, because it differed from the others.
type OddCopy struct {
	Path string    `json:"path"`
	At   time.Time `json:"at"`
}

const (
	oddKey       = "odd/"
	replicasKey  = "replicas"
	oddShownFor  = 7 * day // unless the copy is deleted earlier
	replicasHelp = "honeyant help failures#the-metadata-differs"
)

func isDispute(f Finding) bool { return f.Key == replicasKey && f.Level == Critical }

// unproven takes back what a headline claims from metadata that is in dispute.
var unproven = strings.NewReplacer(
	"All files are there, and you can go on working.", "Files may be missing until that is settled.",
	"All files are there, but nothing", "Files may be missing, and nothing",
	"all files are there", "more files may be missing",
)

// oddReplica is about a machine whose metadata differs, or has differed.
func oddReplica(v *view, m *Machine) {
	f := Finding{Key: oddKey + m.ID.String(), Level: Warning}
	switch {
	case slices.Contains(v.Replicas.Odd, m.ID):
		f.Effect, f.Repeat = Weaker, day
		f.Title = fmt.Sprintf("The metadata on %s differs from that of the other machines.", m.displayName())
		f.Cause = "The machine will not lead. It is refilled as soon as enough other machines are up."
		f.Do = "Start the machines that are down. If this lasts, see: " + replicasHelp
	case m.Facts == nil && v.standing(f.Key):
		f.Keep = true
	case m.Facts != nil && v.Now.Sub(m.Facts.OddCopy.At) < oddShownFor:
		f.Title = fmt.Sprintf("The metadata on %s differed from that of the other machines, and was replaced.", m.displayName())
		f.Cause = "A fault of its memory, its disk or the program had changed it. The old state is kept in " + m.Facts.OddCopy.Path + "."
		f.Do = "Run honeyant fsck. If all is well, delete the directories *.odd-* there. See: " + replicasHelp
	default:
		return
	}
	v.add(f)
}

// disputedReplicas is about metadata that no majority has confirmed.
func disputedReplicas(v *view) {
	const held = "Meanwhile no unknown data and no backup from before is deleted, and far copies are not updated."
	f := Finding{Key: replicasKey, Repeat: day, Over: "The metadata is confirmed again."}
	switch {
	case v.Replicas.Dispute != "":
		f.Level, f.Stage, f.Effect = Critical, 1, Weaker
		f.Title = "The machines disagree about the metadata, and no version has a majority."
		f.Cause = v.Replicas.Dispute + " Nothing was discarded. " + held
		f.Do = "Start the machines that are down, which may settle it. Otherwise choose the version to keep: " + replicasHelp
	case v.Replicas.Unconfirmed >= time.Hour:
		f.Level = Warning
		f.Title = "No comparison has confirmed the metadata for an hour or more."
		f.Cause = held
		f.Do = "To compare it now, or to see why that fails: honeyant fsck"
	default:
		return
	}
	v.add(f)
}
