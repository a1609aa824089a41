// Package isolation says how an application's processes run: its command, its PHP, its workers, its
// jobs and `app exec`. They have its user, share one slice of systemd with its limits, have a /tmp
// of their own, and are the first to go when memory runs out.
//
// Invariant: the limits leave room for whatever an application could use before it had any.
package isolation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant/api/spec"
)

// The kernel adds these, in thousandths of the memory, to a process's size when it chooses which
// to end. The daemon has -500, and the gateway and other programs have 0.
const (
	// Score is that of an application without memory. See Rank.
	Score = 300
	// DatabaseScore is that of the colony's database servers.
	DatabaseScore = -300
)

// reserve is the most memory that the slice's limit keeps for the daemon, the gateway and the
// system. A lower limit would end applications that fit their machine.
const reserve = 256 << 20

// A unit without a limit of its own may have 15% of the processes.
const limitsText = `# Honeyant writes this file at each boot. To change it for one application: systemctl edit colony-ID.slice
[Slice]
MemoryMax=%d
TasksMax=33%%
`

// Sandbox is that of one application. Static files and Compose projects have the zero value.
type Sandbox struct {
	UID    uint32
	OwnTmp bool
}

// Of returns the envelope of an application, on a machine that has the colony at mount.
func Of(app *spec.App, mount string) Sandbox {
	hidden := spec.KeyWithin(mount, tmpDirs...)
	return Sandbox{UID: app.UID, OwnTmp: app.UID != 0 && !app.SharedTmp && !hidden}
}

// Slice names the slice of a user. id may be a specifier of systemd.
func Slice(id any) string { return fmt.Sprint("colony-", id, ".slice") }

// Settings returns the lines for a unit of the application, as a file and systemd-run take them.
// They leave the user and the score out: the unit's first process is root's, and must outlive the
// application's. See Enter.
func (e Sandbox) Settings() []string {
	if e.UID == 0 {
		return nil
	}
	return []string{"Slice=" + Slice(e.UID)}
}

// WriteLimits gives all slices their limits. dir has systemd's units.
func WriteLimits(dir string) error {
	total, _ := Memory()
	if total == 0 {
		return errors.New("the machine's memory is unknown")
	}
	dir = filepath.Join(dir, Slice("")+".d") // for each name that begins so: systemd.unit(5)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	text := fmt.Appendf(nil, limitsText, total-min(total/5, reserve))
	return os.WriteFile(filepath.Join(dir, "10-limits.conf"), text, 0o644)
}
