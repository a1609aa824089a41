package alerts

// A fenced process gets EIO until a person acts, and often tells only its own log. The finding
// stands for as long as its machine lists such a process.

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
)

// FencedProcess is a process whose calls on a mount are refused.
type FencedProcess struct {
	PID     uint32 `json:"pid"` // 0: those that the daemon cannot see
	Command string `json:"command,omitempty"`
	Unit    string `json:"unit,omitempty"` // of systemd
	Path    string `json:"path,omitempty"` // a file that it must close; empty if it has lost a name
}

const (
	fencedKey = "fenced/"
	// fencedHold lets a program reopen its files, or a service restart, before anybody is called.
	fencedHold  = 30 * time.Second
	namedFenced = 20
)

// Fenced lists the machine's fenced processes.
func (m *Machine) Fenced() []FencedProcess {
	f := cmp.Or(m.Latest, m.Facts)
	if f == nil || f.Fenced == nil || m.State != honeyant.NodeUp {
		return nil
	}
	return *f.Fenced
}

func (p FencedProcess) sentence() string {
	who := fmt.Sprintf("Process %d (%s)", p.PID, parse.Clean(p.Command))
	if p.PID == 0 {
		who = "A process outside the daemon's PID namespace"
	}
	if p.Unit != "" {
		who += " of " + parse.Clean(p.Unit)
	}
	if p.Path == "" {
		return who + " has lost a name to another machine."
	}
	return fmt.Sprintf("%s has lost a lock or an owned directory, and still has %s open.", who, parse.Clean(p.Path))
}

func fencedProcesses(v *view, m *Machine) {
	key, all := fencedKey+m.ID.String(), m.Fenced()
	if len(all) == 0 {
		if v.standing(key) && m.mayHideMappings() {
			v.add(Finding{Key: key, Keep: true})
		}
		return
	}
	var causes []string
	for _, p := range all[:min(len(all), namedFenced)] {
		causes = append(causes, p.sentence())
	}
	if len(all) > namedFenced {
		causes = append(causes, "`honeyant status --json` lists the others.")
	}
	title, them := fmt.Sprintf("A program on %s is fenced, and gets I/O errors.", m.displayName()), "it"
	if len(all) > 1 {
		title, them = fmt.Sprintf("%d programs on %s are fenced, and get I/O errors.", len(all), m.displayName()), "them"
	}
	v.add(Finding{Key: key, Level: Warning, Effect: Failing, Hold: fencedHold, Repeat: day, Stage: len(all),
		Over:  fmt.Sprintf("No program on %s is fenced any more.", m.displayName()),
		Title: title,
		Cause: strings.Join(causes, " "),
		Do:    fmt.Sprintf("Restart %s on that machine. Then see what was set aside: honeyant losses", them)})
}
