// This file remembers which paths are data and which are excluded, for all later deploys and
// rollbacks. That is in the application's record before any release relies on it.

package deploy

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"sync"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/shell"
)

// maxChoices keeps an application's record small.
const maxChoices = 100

// choices is what a deploy has asked for, with what is remembered.
type choices struct {
	roles      spec.PathRoles
	newData    []string // those of this request
	exclusions []string
	excluded   source.Patterns  // also by the directory's own file
	fresh      source.Patterns  // the exclusions that this request adds
	offered    []manifest.Entry // without what is excluded or stays behind
	dotEnv     []byte           // nil unless the release gets this one

	dotEnvLink string            // the target of the link that stands for it; "" for a plain file
	dotEnvs    map[string][]byte // the texts in the registry

	ignoredFrom string // see manifest.Manifest

	left     spec.Paths     // stay behind without being excluded
	toBuild  spec.Paths     // are neither sent nor inherited, since the build makes them
	settings []string       // the local settings among those, and the file of --env-file
	unnamed  source.Unnamed // are offered, but refuse the deploy
}

// picker is an application while a deploy chooses what it sends.
type picker struct{ *Application }

// choosePaths adds the flags of a request to the application, and takes what they leave out from
// the request's manifest. It stores nothing.
func (a *Application) choosePaths(r *source.Request) (err error) {
	a.roles, err = a.App.Roles.With(r.Data, r.Code)
	if err != nil {
		return refusal("%w", err)
	}
	a.newData = r.Data
	patterns, err := picker{a}.chooseExclusions(r)
	if err != nil {
		return err
	}
	excluded := patterns.Roots(r.Manifest.Entries)
	if err := checkIncluded(r, excluded); err != nil {
		return err
	}
	a.offered = without(r.Manifest.Entries, excluded)
	picker{a}.leaveBehind(r)
	noticeLinks(a)
	maps.DeleteFunc(r.Compose, func(name string, _ []byte) bool { return a.left.Covers(name) || a.excluded.Covers(path.Clean(name)) })
	return a.checkReadable(r.Checkout.Unreadable, excluded, a.exists)
}

func without(entries []manifest.Entry, paths spec.Paths) []manifest.Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e manifest.Entry) bool { return paths.Covers(e.Path) })
}

// chooseExclusions returns the patterns that the colony is to remember. The file of --env-file
// becomes one, since the next deploy may come without that flag.
func (a picker) chooseExclusions(r *source.Request) (source.Patterns, error) {
	lines := withInclusions(withExclusions(a.App.Exclude, r.Exclude), r.Include)
	patterns, err := source.ParsePatterns(".", lines...)
	if err != nil {
		return nil, refusal("--exclude or --include: %w", err)
	}
	a.settings = nil
	if all := slices.Concat(r.Checkout.Excluded, patterns); r.EnvFile != "" && !all.Spells(r.EnvFile) && !all.Covers(r.EnvFile) {
		a.settings = []string{r.EnvFile}
		lines = append(lines, source.Literal(r.EnvFile))
		patterns, _ = source.ParsePatterns(".", lines...) // a literal is valid
	}
	if len(a.roles.Data)+len(a.roles.Code)+len(lines) > maxChoices {
		return nil, refusal("an application remembers %d paths and patterns at most; name whole directories, or use %s", maxChoices, manifest.IgnoreFile)
	}
	a.exclusions = lines
	a.excluded = slices.Concat(r.Checkout.Excluded, patterns)
	isKnown := func(line string) bool { return slices.Contains(a.App.Exclude, line) }
	a.fresh, _ = source.ParsePatterns(".", slices.DeleteFunc(slices.Clone(lines), isKnown)...) // as above
	if r.KeepDotEnv == nil && (slices.Contains(r.Include, source.EnvFile) || slices.Contains(r.Include, source.Literal(source.EnvFile))) {
		r.KeepDotEnv = new(true)
	}
	return patterns, nil
}

// checkIncluded refuses a path in an excluded directory, which git's patterns cannot bring back.
func checkIncluded(r *source.Request, excluded spec.Paths) error {
	included, _ := source.ParsePatterns(".", r.Include...) // chooseExclusions has checked them
	for _, name := range included.Roots(r.Manifest.Entries).Sorted() {
		isSpelt := slices.Contains(r.Include, name) || slices.Contains(r.Include, source.Literal(name))
		if above := excluded.Above(name); above != "" && isSpelt {
			return refusal("--include cannot send %s, because all of %s is excluded. Add --include %s --exclude %s",
				name, above, shell.Word(source.Literal(above)), shell.Word(source.Literal(above)+"/*"))
		}
	}
	return nil
}

// leaveBehind takes what is only the laptop's from the offered entries.
func (a picker) leaveBehind(r *source.Request) {
	appSpec := a.present()
	s := newSorter(&a.choices, r.Checkout.Git, cmp.Or(r.Public, appSpec.Public), commandWords(appSpec, r))
	live := sync.OnceValue(func() spec.Paths { return livePaths(a.Application) }) // most deploys need not read that list here
	s.isLive = func(name string) bool { return live()[name] }
	left, open := s.sort()
	a.left, a.offered = left, without(a.offered, left)
	a.settings = append(a.settings, slices.DeleteFunc(s.local.Sorted(), func(name string) bool { return !left[name] })...)
	a.unnamed = questions(a.offered, open, s.ignored, s.isLive)
}

// checkReadable lets pass what would not be sent anyway, such as data that the colony has.
func (c *choices) checkReadable(unread source.Unreadable, excluded spec.Paths, exists func(string) bool) error {
	for _, name := range unread {
		data := spec.PathsOf(c.roles.Data).Above(name)
		if !excluded.Covers(name) && !c.excluded.Match(name, true) && (data == "" || !exists(data)) {
			return refusal("%w", source.Unreadable{name})
		}
	}
	return nil
}

func (a *Application) exists(name string) bool {
	tree, err := a.tree()
	if err != nil {
		return false
	}
	defer tree.Close()
	_, err = tree.Dir.Lstat(name)
	return err == nil
}

func (a *Application) rememberPaths(ctx context.Context) (err error) {
	if slices.Equal(a.roles.Data, a.App.Roles.Data) && slices.Equal(a.roles.Code, a.App.Roles.Code) && slices.Equal(a.exclusions, a.App.Exclude) {
		return nil
	}
	a.App, err = spec.UpdateApp(ctx, a.registry(), a.App.Name, func(app *spec.App) { app.Roles, app.Exclude = a.roles, a.exclusions })
	return err
}
