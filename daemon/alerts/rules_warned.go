package alerts

// After a lost file, one change by its writer or that writer's script fails, possibly much later
// and in an unrelated file. Status names the process, so that the error can be explained. Nobody is
// called for it: the loss has an alert of its own.

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
)

// WarnedProcess is a process that gets one error, because a file was lost before its change.
type WarnedProcess struct {
	PID     uint32 `json:"pid"`
	Command string `json:"command,omitempty"`
	Unit    string `json:"unit,omitempty"`   // of systemd
	Failed  bool   `json:"failed,omitempty"` // it has got the error
}

const warnedKey = "warned/"

func (p WarnedProcess) sentence() string {
	who := fmt.Sprintf("Process %d (%s)", p.PID, parse.Clean(p.Command))
	if p.Unit != "" {
		who += " of " + parse.Clean(p.Unit)
	}
	if p.Failed {
		return who + " got that error within the last hour."
	}
	return who + " will get that error from its next change, or a command that it starts will."
}

func warnedProcesses(v *view, m *Machine) {
	f := cmp.Or(m.Latest, m.Facts)
	if f == nil || f.Warned == nil || m.State != honeyant.NodeUp {
		return
	}
	all := *f.Warned
	var causes []string
	for _, p := range all[:min(len(all), namedFenced)] {
		causes = append(causes, p.sentence())
	}
	if len(all) > namedFenced {
		causes = append(causes, fmt.Sprintf("The list has %d more.", len(all)-namedFenced))
	}
	v.add(Finding{Key: warnedKey + m.ID.String(), Level: Notice, Shown: true,
		Title: fmt.Sprintf("A file that was written on %s went to /.conflicts, so its writer or the writer's parent gets one I/O error.", m.displayName()),
		Cause: strings.Join(causes, " "),
		Do:    "Repeat the step that fails. See what was set aside: honeyant losses"})
}
