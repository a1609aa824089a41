// Which paths are data, and which stay out, is said once. It holds for each later deploy, from any
// machine, and for each rollback.
//
// Invariant: that is in the application's record before a release that relies on it is stored.

package rollout

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/util/feature"
)

// maxChoices keeps an application's record small.
const maxChoices = 100

// choices is what a deploy has asked for, with what is remembered.
type choices struct {
	roles      hosting.PathRoles
	newData    []string // those of this request
	exclusions []string
	excluded   source.Patterns // also by the directory's own file
	offered    []source.Entry  // without what is excluded
	dotEnv     []byte          // nil unless the release gets this one
}

// choosePaths adds the flags of a request to the application, and takes what they leave out from
// the request's manifest. It stores nothing.
func (a *Application) choosePaths(r *source.Request) (err error) {
	if len(r.Data)+len(r.Code)+len(r.Exclude) > 0 {
		if err := a.needLevel(feature.AppData, "--data, --code or --exclude"); err != nil {
			return err
		}
	}
	a.roles, err = a.App.Roles.With(r.Data, r.Code)
	if err != nil {
		return refusal("%w", err)
	}
	a.newData = r.Data
	a.exclusions = withExclusions(a.App.Exclude, r.Exclude)
	if len(a.roles.Data)+len(a.roles.Code)+len(a.exclusions) > maxChoices {
		return refusal("an application remembers %d paths and patterns at most; name whole directories, or use %s", maxChoices, source.IgnoreFile)
	}
	patterns, err := source.ParsePatterns(".", a.exclusions...)
	if err != nil {
		return refusal("--exclude: %w", err)
	}
	excluded := patterns.Roots(r.Manifest.Entries)
	a.offered = slices.DeleteFunc(slices.Clone(r.Manifest.Entries), func(e source.Entry) bool { return excluded.Covers(e.Path) })
	a.excluded = slices.Concat(checkout(r).Excluded, patterns)
	return a.checkReadable(checkout(r).Unreadable, excluded, a.exists)
}

// checkout is empty if the sender is 0.7.0.
func checkout(r *source.Request) *source.Checkout {
	if r.Checkout == nil {
		return &source.Checkout{}
	}
	return r.Checkout
}

// checkReadable lets pass what would not be sent anyway, such as data that the colony has.
func (c *choices) checkReadable(unread source.Unreadable, excluded hosting.Paths, exists func(string) bool) error {
	for _, name := range unread {
		data := hosting.PathsOf(c.roles.Data).Above(name)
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
	a.App, err = hosting.UpdateApp(ctx, a.registry(), a.App.Name, func(app *hosting.App) { app.Roles, app.Exclude = a.roles, a.exclusions })
	return err
}
