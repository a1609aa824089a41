package alerts

// Written bytes that stay in one machine's memory are lost if it stops. Only that machine knows of
// them, so it tells in its facts.

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

// Unstored is what programs have written on a machine, and what is late in leaving its memory.
type Unstored struct {
	Files   int            `json:"files"`
	Bytes   int64          `json:"bytes"`
	Stalled bool           `json:"stalled,omitempty"` // storing has failed; otherwise it is only slow
	Oldest  []UnstoredFile `json:"oldest"`
}

// UnstoredFile is one such file.
type UnstoredFile struct {
	Path   string    `json:"path"`
	Inode  uint64    `json:"inode"`
	Bytes  int64     `json:"bytes"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
}

const unstoredKey = "unstored/"

// Unstored returns what the machine has last told of such files, or nil.
func (m *Machine) Unstored() *Unstored {
	if f := cmp.Or(m.Latest, m.Facts); f != nil && m.State == honeyant.NodeUp {
		return f.Unstored
	}
	return nil
}

func (v *view) unstored(m *Machine) {
	key, u := unstoredKey+m.ID.String(), m.Unstored()
	if u == nil || len(u.Oldest) == 0 {
		if v.standing(key) && (m.State != honeyant.NodeUp || cmp.Or(m.Latest, m.Facts) == nil) {
			v.add(Finding{Key: key, Keep: true})
		}
		return
	}
	var names []string
	for _, f := range u.Oldest[:min(len(u.Oldest), namedWaiting)] {
		names = append(names, parse.Clean(f.Path))
	}
	if more := u.Files - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	n, reason := uint64(u.Files), strings.ReplaceAll(u.Oldest[0].Reason, "\n", "; ")
	f := Finding{Key: key, Level: Warning, Effect: Weaker, Hold: 30 * time.Second, Repeat: day,
		Over:  fmt.Sprintf("No file waits on %s any more.", m.displayName()),
		Title: fmt.Sprintf("%s %s on %s to be stored: %s exist only in its memory.", count(n, "file"), plural(n, "waits", "wait"), m.displayName(), human.Size(u.Bytes)),
		Cause: fmt.Sprintf("%s %s: %s.", and(names), plural(n, "waits", "wait"), parse.Clean(reason)),
		Do:    "Do not stop that machine or its daemon meanwhile. "}
	if u.Stalled {
		f.Level, f.Effect, f.Hold = Critical, Unreadable, 10*time.Second
		f.Do += "Bring the missing stores back, or let the policy do without them: honeyant help failures#written-files-wait"
	} else {
		f.Do += "If it lasts, check its links and disks there: honeyant doctor"
	}
	v.add(f)
}
