// This file reads --copies, which lets several machines run an application at once. It refuses the
// settings that cannot hold for more than one program.

package deploy

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// sqliteAddress matches what frameworks take for a database in a file.
var sqliteAddress = lazyregexp.New(`(?i)^((jdbc:)?sqlite[\w+]*:|file:.*\.(db|sqlite3?)\b)`)

// notInCopies is why a release cannot run in copies, and what would change that.
type notInCopies struct{ why, step string }

func (e *notInCopies) Error() string {
	return fmt.Sprintf("it cannot run in copies, because %s\nNothing was changed. %s. Or deploy with --copies off", e.why, e.step)
}

func refuseCopies(why, step string) error { return refusal("%w", &notInCopies{why, step}) }

func chooseCopies(a *Application, s *spec.AppSpec, r *source.Request) error {
	if r.Copies != nil {
		s.Copies = *r.Copies
	}
	switch {
	case s.Copies == 0:
		return nil
	case s.Kind == spec.PHPApp:
		return refusal("PHP already runs on each machine that serves sites; leave --copies out")
	case s.Kind == spec.StaticApp:
		return refusal("each machine that serves sites already serves static files; leave --copies out")
	}
	return a.needLevel(feature.RunsInCopies, "--copies")
}

// isCommandInCopies is false for containers, whose data are their volumes.
func isCommandInCopies(s *spec.AppSpec) bool { return s.Copies != 0 && s.Kind == spec.CommandApp }

// checkCopiesSpec needs no file of the release.
func checkCopiesSpec(ctx context.Context, a *Application, next *spec.ReleaseRecord) error {
	s := &next.Spec
	switch {
	case s.Copies != 0 && s.Opening().Flag() != "":
		return refuseCopies("it has "+s.Opening().Flag()+", and each copy listens on another port.", "Add --open-port=false, and let others reach it through a --site")
	case !isCommandInCopies(s):
		return nil
	case hasFixedPort(s):
		return refuseCopies(fmt.Sprintf("its command names the port %d. Two releases share a machine during a deploy, so each copy gets a port of its own.", s.Port),
			"Write $PORT in its place, in a line for a shell: -- sh -c 'exec PROGRAM --port $PORT'")
	}
	for _, name := range slices.Sorted(maps.Keys(next.Env)) {
		value := next.Env[name]
		isRead := func(code string) bool { return strings.Contains(value, code) }
		if sqliteAddress.MatchString(value) && !strings.Contains(value, ":memory:") && !slices.ContainsFunc(a.roles.Code, isRead) {
			return refuseCopies("its variable "+name+" names a SQLite database.", serverStep+". If the program only reads that file, add --code PATH")
		}
	}
	return checkNoLocalData(ctx, a)
}

// hasFixedPort lets a default pass, as in ${PORT:-8000}.
func hasFixedPort(s *spec.AppSpec) bool {
	line := strings.Join(s.Command, " ")
	port := regexp.MustCompile(fmt.Sprintf(`(^|[\s:="']|\s-p)%d($|[\s"';&/])`, s.Port))
	return s.Port != 0 && port.MatchString(line) && !strings.Contains(line, "$PORT") && !strings.Contains(line, "${PORT")
}

// checkNoLocalData finds what the program has written outside its directory, which no copy sees.
func checkNoLocalData(ctx context.Context, a *Application) error {
	r, err := spec.LoadData(ctx, a.registry(), spec.AppDir(a.App.Name))
	const move = "Move those files into a --data directory, and let the program use them there"
	switch {
	case err != nil:
		return err
	case len(r.Local) > 0:
		return refuseCopies(fmt.Sprintf("it has data on the own disk of %s: %s.", r.Local[0].On.Name, spec.NameItems(r.Local)),
			move+". Then, or if they may be lost, run: "+spec.DataCommand(a.Dir(), "--ignore", r.Local[0].Key()))
	case len(r.Moved) > 0:
		place := (&supervisor.Service{Dir: a.Dir()}).Place(r.Moved[0])
		return refuseCopies(fmt.Sprintf("its data of %s were moved to %s, where no copy finds them.", r.Moved[0], place),
			move+". Then remove that place, and run: "+spec.DataCommand(a.Dir(), "--abandon", r.Moved[0]))
	}
	return nil
}

func noticeFewMachines(a *Application, wanted spec.CopyCount, machines []spec.Machine) {
	able := len(slices.DeleteFunc(slices.Clone(machines), func(m spec.Machine) bool { return !m.Report.Allowed.Services }))
	if able > 0 && able < int(wanted) {
		a.notice("Only %d of its %d copies can run, because a machine runs one. The others start when more machines allow services.", able, wanted)
	}
}
