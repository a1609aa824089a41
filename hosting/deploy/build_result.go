// This file decides what a release takes of a build's result. Data stay as they are, and any other
// path that the build makes is the release's, even if the application has written there.

package deploy

import (
	"context"
	"maps"
	"path"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/shell"
)

// buildLogs would replace the application's own. A database may have a 000003.log.
var buildLogs = source.Patterns{"**/*.log", "!**/[0-9]*.log"}

func (b *builder) collect(ctx context.Context, w *build.Workspace, sources *manifest.Manifest) (*manifest.Manifest, error) {
	isSource, made := spec.Paths{}, spec.Paths{}
	for _, e := range sources.Entries {
		isSource[e.Path] = true
	}
	entries, err := w.Collect(ctx, func(name string) bool {
		made[name] = true
		if name == source.EnvFile && !isSource[name] && !slices.Contains(b.roles.Data, name) {
			b.Say("Left out: the .env that the build has made. To set variables: honeyant app env " + b.App.Name)
		}
		return name != source.EnvFile && (isSource[name] || spec.IsPackagePath(name) || !buildLogs.Match(name, false))
	})
	if err != nil {
		return nil, err
	}
	m := sources.WithBuild(entries)
	inherit(m, sources, func(name string) bool { return name == source.EnvFile })
	if err := b.checkMade(m, made); err != nil {
		return nil, err
	}
	if b.next.Spec.Kind == spec.StaticApp {
		keepServed(m, b.next.Spec.Public)
	}
	if err := b.spareData(m, sources); err != nil {
		return nil, err
	}
	return m, m.Check()
}

// checkMade refuses a result that lacks what the release needs, or what the live one has been sent.
func (b *builder) checkMade(m *manifest.Manifest, made spec.Paths) error {
	s := &b.next.Spec
	if public, found := m.Find(s.Public); s.Public != "" && s.Public != "." && !(found && public.IsDir()) {
		return refusal("the build has not made the directory of --public %s", s.Public)
	}
	commands := [][]string{s.Command}
	for _, line := range s.Workers {
		commands = append(commands, spec.LineCommand(line))
	}
	for _, command := range commands {
		if len(command) > 0 && supervisor.IsOwnProgram(command[0]) && checkProgram(command[0], &source.Request{Manifest: m}) != nil {
			return refusal("the build has not made %s, or not as a program that can be started", command[0])
		}
	}
	if len(b.toBuild) == 0 {
		return nil
	}
	live := livePaths(b.Application)
	for _, name := range b.toBuild.Sorted() {
		isNeeded := s.Kind != spec.StaticApp || isServed(name, s.Public)
		if live[name] && !made[name] && isNeeded && !b.excluded.Match(name, true) {
			return refusal("the live release has %s, which git ignores, and the build has not made it. "+
				"To go on sending it, add --include %s. To remove it, add --exclude %[2]s", printable([]string{name})[0], shell.Word(source.Literal(name)))
		}
	}
	return nil
}

// keepServed drops what a static site's build has added outside the served directory, such as
// node_modules. It keeps all if a link leads out of that directory.
func keepServed(m *manifest.Manifest, public string) {
	leadsOut := func(e manifest.Entry) bool {
		return e.Target != "" && isServed(e.Path, public) && !filepath.IsAbs(e.Target) && !isServed(path.Join(path.Dir(e.Path), e.Target), public)
	}
	if slices.ContainsFunc(m.Entries, leadsOut) {
		return
	}
	m.Entries = slices.DeleteFunc(m.Entries, func(e manifest.Entry) bool { return !isServed(e.Path, public) })
	inherit(m, m.Unbuilt(), func(name string) bool { return !isServed(name, public) })
}

// spareData makes the result say about the live data what the sources say.
func (b *builder) spareData(m, sources *manifest.Manifest) error {
	v, err := b.files.Preview(m)
	if err != nil {
		return err
	}
	unused := spec.Paths{}
	for name := range m.Built() {
		if thing := v.Data.Above(name); thing != "" && !b.roles.DataPaths()[thing] {
			unused[thing] = true
		}
	}
	if len(unused) > 0 {
		b.Say("The build's copy of " + someOf(printable(unused.Sorted())) + " is not deployed, because a deploy never replaces data. If the application only reads it, add --code PATH.")
	}
	m.Entries = slices.DeleteFunc(m.Entries, func(e manifest.Entry) bool { return v.Data.Holds(e.Path) })
	inherit(m, sources, v.Data.Holds)
	return nil
}

// replaceWritten stores the application's versions of built files, so that a rollback returns them.
func (b *builder) replaceWritten(m *manifest.Manifest, stored map[string]bool) error {
	plain := *m
	plain.Sources = nil // an install takes a built path without a question
	conflicts, err := b.files.Conflicts(&plain)
	built := m.Built()
	conflicts = slices.DeleteFunc(conflicts, func(name string) bool { return !built[name] })
	if err != nil || len(conflicts) == 0 {
		return err
	}
	var earlier []manifest.Entry
	if b.Current != nil && m.Base == b.Current.Files { // by --changed replace in the same deploy
		earlier = m.Replaces
	}
	if err := b.saveReplaced(b.files, m, conflicts, stored); err != nil {
		return err
	}
	m.Replaces = append(m.Replaces, earlier...)
	b.Say("Replaces " + someOf(printable(spelled(grouped(conflicts)))) + ": the application has written what the build makes. To keep such a path, add --data PATH.")
	return nil
}

// withoutBuilt takes from a preview the conflicts that replaceWritten settles after the build.
func withoutBuilt(conflicts []string, expected *manifest.Manifest) []string {
	built := expected.Built()
	return slices.DeleteFunc(conflicts, func(name string) bool { return built[name] })
}

// tellOfUnsent names what the directory has, and the build is to make instead.
func tellOfUnsent(a *Application, r *source.Request) {
	unsent := maps.Clone(a.toBuild)
	maps.DeleteFunc(unsent, func(name string, _ bool) bool { return !has(r.Manifest, name) })
	if len(unsent) > 0 {
		a.Say("Skips    " + someOf(printable(unsent.Sorted())) + ": ignored by git, and left to the build. --include PATH sends such a path.")
	}
}
