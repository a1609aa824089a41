// This file completes a deploy's settings from the earlier ones. Source code is never published as
// a static site by a guess.

package deploy

import (
	"cmp"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/shell"
)

var kindNames = map[spec.AppKind]string{
	spec.StaticApp: "static files", spec.PHPApp: "PHP", spec.CommandApp: "a command", spec.ComposeApp: "a Compose project",
	spec.DockerfileApp: "the image of a Dockerfile",
}

// present returns the spec of the current release, without the sites that `site rm` has taken.
func (a *Application) present() (s spec.AppSpec) {
	if a.Current != nil {
		s = a.Current.Spec
	}
	// A service may also be without its sites because its first release has failed.
	if live := siteNames(a.Live); len(live) > 0 || a.IsLive() && a.Live.Release.Number == a.App.Worked {
		gone := func(name string) bool { return spec.FindSite(live, name) < 0 }
		s.Sites = slices.DeleteFunc(slices.Clone(s.Sites), gone)
	}
	return s
}

// completeSpec returns what a request makes of the spec before.
func completeSpec(s spec.AppSpec, r *source.Request, isLive bool) (spec.AppSpec, error) {
	kind := kindOf(s.Kind, r)
	if s.Kind != "" && kind != s.Kind {
		return s, refusal("the application is %s, and cannot become %s; deploy it under another --name", kindNames[s.Kind], kindNames[kind])
	}
	s.Kind = kind
	if len(r.Command) > 0 {
		s.Command = r.Command
	}
	if r.Build != nil {
		s.Build = *r.Build
	}
	if r.Changed != "" {
		s.KeepChanged = r.Changed == source.Keep
	}
	if !s.Dockerfile { // else --port is inside the container
		s.Port = cmp.Or(r.Port, s.Port)
	}
	s.Public = cmp.Or(r.Public, s.Public)
	if kind == spec.ComposeApp {
		s.AskedPort = cmp.Or(r.Port, s.AskedPort)
	}
	if kind == spec.PHPApp && s.Public == "" && !has(r.Manifest, "index.php") && has(r.Manifest, "public/index.php") {
		s.Public = "public"
	}
	return s, cmp.Or(checkBuild(&s), checkSpec(&s, r, isLive))
}

func kindOf(before spec.AppKind, r *source.Request) spec.AppKind {
	switch named := namedKind(r); {
	case named != "":
		return named
	case before != "":
		return before
	case len(r.Compose) > 0 && r.Public == "":
		return spec.ComposeApp
	}
	return spec.StaticApp
}

func has(m *manifest.Manifest, name string) bool {
	_, found := m.Find(name)
	return found
}

func checkSpec(s *spec.AppSpec, r *source.Request, isLive bool) error {
	switch {
	case len(r.Manifest.Entries) == 0:
		return refusal("%s has no files; build it first", r.Source)
	case s.Kind == spec.StaticApp && s.Public == "" && has(r.Manifest, "index.php"):
		return refusal("%s has an index.php; add --php", r.Source)
	case s.Kind == spec.StaticApp && s.Public == "" && !has(r.Manifest, "index.html") && isLive:
		return refusal("%s has no index.html, so the site would lose its front page. Check the directory, or name the one with its pages, such as --public dist", r.Source)
	case s.Kind == spec.StaticApp && s.Public == "" && !has(r.Manifest, "index.html"):
		return refusal("%s has no index.html, Dockerfile or compose.yaml. Say how it runs, with --php or -- COMMAND, or name the directory with its pages, such as --public dist", r.Source)
	case s.Kind == spec.StaticApp && r.Database != "":
		return refusal("static files cannot use a database; leave --db out")
	case s.Kind == spec.StaticApp || s.Kind == spec.PHPApp:
		return checkServed(s, r.Manifest)
	case s.Public != "":
		return refusal("--public is for static files and --php")
	case s.Kind == spec.ComposeApp && len(r.Compose) == 0 && !s.Dockerfile:
		return refusal("%s has no compose.yaml", r.Source)
	case s.Kind == spec.CommandApp:
		return checkProgram(s.Command[0], r)
	}
	return nil
}

func checkServed(s *spec.AppSpec, m *manifest.Manifest) error {
	public, found := m.Find(s.Public)
	switch {
	case len(s.Sites) == 0:
		return refusal("name the site, such as --site example.org")
	case s.Port != 0:
		return refusal("--port is for a command or a Compose project")
	case s.HasBuild() && fs.ValidPath(cmp.Or(s.Public, ".")): // the build may make it
	case s.Public != "" && s.Public != "." && !(found && public.IsDir()):
		return refusal("--public %s: the release has no such directory. If a build makes it, add --build 'COMMAND'", s.Public)
	}
	return nil
}

func checkProgram(word string, r *source.Request) error {
	name := path.Clean(word)
	e, found := r.Manifest.Find(name)
	isAbove := func(link manifest.Entry) bool { return link.Target != "" && strings.HasPrefix(name, link.Path+"/") }
	switch {
	case strings.ContainsAny(word, " ="):
		return refusal("%q is no program. Write the command's words apart, or: -- sh -c 'LINE'. Variables go into --env-file", word)
	case !supervisor.IsOwnProgram(word), r.HasBuild():
	case !found && !slices.ContainsFunc(r.Manifest.Entries, isAbove):
		return refusal("%s has no %s; build or install it there first, or add --build 'COMMAND'", r.Source, word)
	case found && e.Target == "" && (e.IsDir() || e.Mode&0o100 == 0):
		return refusal("%s cannot be started; run: chmod +x %s", word, shell.Word(path.Join(r.Source, word)))
	}
	return nil
}

// checkStoredProgram is for a command that the colony remembers, and so the sender does not know.
// Any other fault is left to the trial.
func checkStoredProgram(a *Application, next *spec.ReleaseRecord) error {
	if next.Spec.Kind != spec.CommandApp || !supervisor.IsOwnProgram(next.Spec.Command[0]) {
		return nil
	}
	tree, err := a.tree()
	if err != nil {
		return nil
	}
	defer tree.Close()
	m, err := tree.Store.Manifest(next.Files)
	if err != nil {
		return nil
	}
	e, found := m.Find(path.Clean(next.Spec.Command[0]))
	if !found || e.Sum == "" {
		return nil
	}
	f, err := tree.Store.Open(e.Sum)
	if err != nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 4)) // a shorter one is no Mac's
	if err := source.CheckProgramHead(next.Spec.Command[0], head); err != nil {
		return refusal("%w", err)
	}
	return nil
}
