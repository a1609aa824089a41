package alerts

import (
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// MissingMount is a mount of a machine that is to be there and is not.
type MissingMount struct {
	Path      string `json:"path"`
	Reason    string `json:"reason"`
	Unmounted bool   `json:"unmounted,omitempty"` // by somebody, so it is not tried again
}

// MissingMounts lists the machine's missing mounts.
func (f *Facts) MissingMounts() []MissingMount {
	if f.Missing == nil {
		return nil
	}
	return *f.Missing
}

// AddMissingMount records a missing mount.
func (f *Facts) AddMissingMount(m MissingMount) { f.Missing = new(append(f.MissingMounts(), m)) }

// Losses are the files and directories of which a machine has lost what its programs had written or
// changed.
type Losses struct {
	Count  int    `json:"count"`
	Newest string `json:"newest"` // its path, as far as it is known
	Reason string `json:"reason"`
}

const mountKey = "mount/"

// missedAfter is how long a mount may be away: a daemon that is started again takes some seconds.
const missedAfter = 30 * time.Second

// mounts is about a machine's programs that do not reach the colony, or have lost something on the
// way there.
func (v *view) mounts(m *Machine) {
	missing, lost := mountKey+m.ID.String(), "lost/"+m.ID.String()
	if m.State != honeyant.NodeUp || m.Facts == nil {
		for _, key := range []string{missing, lost} {
			if v.standing(key) {
				v.add(Finding{Key: key, Keep: true})
			}
		}
		return
	}
	if all := m.Facts.MissingMounts(); len(all) > 0 {
		var paths, reasons []string
		again := fmt.Sprintf("The daemon keeps retrying. If you no longer need the mount, run on that machine: honeyant umount %s", all[0].Path)
		for _, one := range all {
			paths = append(paths, one.Path)
			reasons = append(reasons, fmt.Sprintf("%s: %s.", one.Path, one.Reason))
			if one.Unmounted {
				again = fmt.Sprintf("On that machine: honeyant mount %s, or, if it is not wanted any more, honeyant umount %[1]s", one.Path)
			}
		}
		v.add(Finding{Key: missing, Level: Critical, Hold: missedAfter, Repeat: day, Over: m.displayName() + " has all its mounts again.", Effect: Unmounted,
			Title: fmt.Sprintf("%s %s not mounted on %s.", strings.Join(paths, ", "), plural(uint64(len(paths)), "is", "are"), m.displayName()),
			Cause: strings.Join(reasons, " "), Do: again})
	}
	v.held(lost, m)
}
