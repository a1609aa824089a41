// This file reads an application's workers from --worker or a Procfile. A faulty Procfile stops
// only a deploy that uses it.

package deploy

import (
	"maps"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// These keep a release's record small.
const (
	maxWorkers    = 16
	maxWorkerLine = 400
)

// idleCommand is that of an application with only workers. Its service gives them their machine.
var idleCommand = []string{"sleep", "infinity"}

// usesProcfile reports whether that file says how the next release runs.
func usesProcfile(before *spec.AppSpec, r *source.Request) bool {
	return r.UseProcfile || before.Procfile && namedKind(r) == ""
}

// readProcfile gives a request the flags that its Procfile stands for, if that counts.
func readProcfile(a *Application, before *spec.AppSpec, r *source.Request) error {
	before.Procfile = usesProcfile(before, r)
	present := has(r.Manifest, source.Procfile)
	if !before.Procfile {
		if present && before.Kind == "" && r.PHP && len(r.Workers) == 0 {
			a.notice("The Procfile is not read, because the application is PHP. Give it its workers with --worker NAME=COMMAND.")
		}
		return nil
	}
	p, err := source.ParseProcfile(r.Checkout.Procfile)
	switch {
	case !present && a.excluded.Match(source.Procfile, false):
		return refusal("--exclude or .honeyantignore leaves the Procfile out; add --include Procfile, or give the command after --")
	case !present && r.UseProcfile:
		return refusal("%s has no Procfile; write one, or give the command after --", r.Source)
	case !present:
		return refusal("%s has no Procfile any more; bring it back, or give the command after --", r.Source)
	case err != nil:
		return refusal("Procfile: %w", err)
	case len(r.Workers) > 0, r.Migrate != nil:
		return refusal("the Procfile names the workers and the migration; change it instead of giving --worker or --migrate")
	}
	dropOneOffs(a, p.Workers)
	hasVisitors := len(before.Sites)+len(r.Sites) > 0 || before.Port != 0 || r.Port != 0
	switch {
	case p.Web != "":
		r.Command = spec.LineCommand(p.Web)
	case hasVisitors:
		return refusal("the Procfile has no line `web: COMMAND`, which a site or a port needs; add one, or give the command after --")
	case len(p.Workers) == 0:
		return refusal("the Procfile has no line `web: COMMAND`, and no worker; add one, or give the command after --")
	default:
		r.Command = idleCommand
	}
	before.Workers = nil
	r.Workers, r.Migrate = p.Workers, &p.Release
	return nil
}

// dropOneOffs keeps a line that is a worker of a release that has worked.
func dropOneOffs(a *Application, lines map[string]string) {
	var dropped []string
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		runs := a.Current != nil && a.Current.Number == a.App.Worked && a.Current.Spec.Workers[name] != ""
		if source.IsOneOff(name) && !runs {
			delete(lines, name)
			dropped = append(dropped, name)
		}
	}
	if len(dropped) > 0 {
		a.notice("The colony does not start the Procfile's %s. Run such a command with: honeyant app exec %s -- COMMAND. For a worker, rename the line.",
			spec.Listed(dropped), a.App.Name)
	}
}

func chooseWorkers(a *Application, s *spec.AppSpec, r *source.Request) error {
	all := map[string]string{}
	maps.Copy(all, s.Workers)
	maps.Copy(all, r.Workers)
	maps.DeleteFunc(all, func(_, line string) bool { return strings.TrimSpace(line) == "" })
	s.Workers = nil
	switch err := chooseScale(a, s, all, r.Scale); {
	case err != nil, len(all) == 0:
		return err
	case s.Kind == spec.StaticApp:
		return refusal("static files cannot have a worker; leave --worker out, or add a job: honeyant help jobs")
	case s.Kind == spec.ComposeApp && !s.Dockerfile:
		return refusal("a Compose project has its workers in its file; add a service there, and leave --worker out")
	case len(all) > maxWorkers:
		return refusal("an application can have %d workers; run several of one with --scale", maxWorkers)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := checkWorker(s, name, all[name], r); err != nil {
			return err
		}
	}
	if s.WorkersOff {
		a.notice("Its workers stay off. To start them: %s", spec.StartJobsCommand(a.App.Name))
	}
	s.Workers = all
	return nil
}

// chooseScale forgets the number of a worker that is removed.
func chooseScale(a *Application, s *spec.AppSpec, workers map[string]string, asked map[string]int) error {
	for _, name := range slices.Sorted(maps.Keys(asked)) {
		switch {
		case workers[name] == "" && name == "web":
			return refusal("--scale is for workers. To run the site's program several times, give --copies %d", asked[name])
		case workers[name] == "":
			return refusal("--scale names %q, which is none of its workers; see: honeyant help jobs#workers", name)
		}
	}
	all := map[string]int{}
	maps.Copy(all, s.Scale)
	maps.Copy(all, asked)
	maps.DeleteFunc(all, func(name string, count int) bool { return count <= 1 || workers[name] == "" })
	s.Scale = nil
	if len(all) == 0 {
		return nil
	}
	s.Scale = all
	return a.needLevel(feature.RunsInCopies, "--scale")
}

func checkWorker(s *spec.AppSpec, name, line string, r *source.Request) error {
	switch {
	case !spec.IsAppName(name):
		return refusal("the worker %q needs a name of up to 32 small letters, digits and inner hyphens", name)
	case len(line) > maxWorkerLine:
		return refusal("the command of the worker %s has more than %d bytes; put it into a script", name, maxWorkerLine)
	case s.Dockerfile: // its program is in the image
		return nil
	}
	if err := checkProgram(spec.LineCommand(line)[0], r); err != nil {
		return refusal("the worker %s: %w", name, err)
	}
	return nil
}
