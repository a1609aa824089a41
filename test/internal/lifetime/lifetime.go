// Package lifetime takes a colony from its installation to its removal, while a database commits
// rows. The tests for systemd, Compose and Kubernetes each run it on their own Installation.
package lifetime

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
)

// Machines is how many machines exist at most. They are numbered from 0. A number that is used
// again after Retire or Destroy stands for a new machine.
const Machines = 4

// Release is a version of the programs. The two must report different versions in `status`.
type Release int

// The releases of an upgrade.
const (
	Previous Release = iota // the last release
	Current                 // this tree
)

// Installation is one way to run a colony at /srv/colony. Its methods use the commands of the
// manual. Those without an error fail the test.
type Installation interface {
	// Begin is called before each step, with the test that failures belong to.
	Begin(t *testing.T)

	// Install makes a colony of the machines 0, 1 and 2.
	Install(Release)
	// InstallForRestore puts the current release on the new machine 0, and creates no colony.
	// Afterwards Honeyant works there.
	InstallForRestore()
	// Switch gives all machines another release, one by one. The scenario holds the formats.
	Switch(Release)
	// Reboot shuts the machines down in order, and then starts them. It starts no program by hand.
	Reboot(machines ...int)
	// Add joins a new machine.
	Add(machine int)
	// Retire takes a working machine out of the colony for good. The database goes on elsewhere.
	Retire(machine int)
	// Destroy ends the machines at once, with their disks. If none is left, all else that the
	// installation knew of the colony goes too.
	Destroy(machines ...int)
	// Uninstall removes Honeyant from all machines, and checks that nothing is left.
	Uninstall()

	// Honeyant runs a command for a machine, and returns its standard output, also after a failure.
	Honeyant(machine int, stdin string, args ...string) (string, error)
	// Type runs a line that `status` has advised, in the shell of whoever looks after the machine.
	// There is no terminal.
	Type(machine int, line string) (string, error)
	// Serve returns a URL at which all machines reach the handler, until the whole test ends.
	Serve(http.Handler) string

	// StartDatabase starts SQLite or PostgreSQL with its files in the colony, and keeps those that
	// it finds. It is called again after a promotion and a restore, which end the mounts.
	StartDatabase()
	// SQL runs a statement in a transaction, and returns the values of its result with white
	// space between them. It is called while other methods run, and must not fail the test.
	SQL(statement string) (string, error)
}

// StepsEnv names the variable that selects steps, such as "quorum,restore". By default all run.
const StepsEnv = "STEPS"

type step struct {
	name string
	run  func(*life)
}

// The upgrade comes first, so that the other steps test this tree.
var steps = []step{
	{"upgrade", (*life).upgrade},
	{"reboot-one", (*life).rebootOne},
	{"reboot-all", (*life).rebootAll},
	{"add", (*life).add},
	{"replace", (*life).replace},
	{"quorum", (*life).loseQuorum},
	{"restore", (*life).loseEverything},
	{"uninstall", (*life).uninstall},
}

// selected returns the steps of a list in their own order, and the words that name none.
func selected(list string) (chosen []step, unknown []string) {
	unknown = strings.Fields(strings.ReplaceAll(list, ",", " "))
	if len(unknown) == 0 {
		return steps, nil
	}
	for _, s := range steps {
		if slices.Contains(unknown, s.name) {
			chosen = append(chosen, s)
		}
		unknown = slices.DeleteFunc(unknown, func(name string) bool { return name == s.name })
	}
	return chosen, unknown
}

// Run installs a colony, starts the database, and takes the selected steps until one fails.
func Run(t *testing.T, in Installation) {
	chosen, unknown := selected(os.Getenv(StepsEnv))
	if len(unknown) > 0 {
		t.Fatalf("%s: there are no steps %q; test/internal/lifetime/lifetime.go lists them", StepsEnv, unknown)
	}
	first := Current
	if chosen[0].name == "upgrade" {
		first = Previous
	}
	l := &life{in: in}
	l.rows = &Ledger{Commit: l.insert, Pace: rowPace}
	defer in.Begin(t)
	defer l.rows.Pause()
	install := step{"install", func(l *life) { l.install(first) }}
	for _, s := range append([]step{install}, chosen...) {
		passed := t.Run(s.name, func(t *testing.T) {
			l.t = t
			in.Begin(t)
			s.run(l)
		})
		if !passed {
			return
		}
	}
}
