// This file keeps the live variables and .env when data are restored, since an earlier secret may
// have leaked or expired.

package deploy

import (
	"context"
	"maps"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
)

// passesAlike is false if only one of two releases hands all variables to each container.
func passesAlike(a, b *spec.ReleaseRecord) bool { return a.Spec.AllVariables == b.Spec.AllVariables }

// keepVariables gives the live variables to a release that has earlier ones. It returns a line for
// the question.
func keepVariables(next, live *spec.ReleaseRecord) string {
	earlier := next.Env
	next.Env = map[string]string{}
	if passesAlike(next, live) {
		next.Spec.DotEnv = live.Spec.DotEnv
	} else { // it has no other source for what the live release reads from its .env
		maps.Copy(next.Env, earlier)
	}
	maps.Copy(next.Env, live.Env)
	if next.Spec.Port != live.Spec.Port { // the program must listen where its sites expect it
		delete(next.Env, portVariable)
		if port, isSet := earlier[portVariable]; isSet {
			next.Env[portVariable] = port
		}
	}
	line := "Its variables, host names and login stay as they are now."
	if names := changedVariables(earlier, next.Env); len(names) > 0 {
		line += " These variables were different then: " + someOf(names) + "."
	}
	return line
}

func changedVariables(a, b map[string]string) []string {
	names := slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		one, inA := a[name]
		other, inB := b[name]
		return inA == inB && one == other
	})
}

// keepDotEnv gives a release the .env that the live one has brought, or none if that has none.
func (a wayBack) keepDotEnv(ctx context.Context, next *spec.ReleaseRecord) error {
	if next.Spec.Kind == spec.StaticApp || next.Files == a.Current.Files || !passesAlike(next, a.Current) {
		return nil
	}
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	files, err := tree.Store.Manifest(next.Files)
	live := a.currentManifest(tree)
	if err != nil || live == nil {
		return err
	}
	files = editable(files, next)
	earlier, _ := files.Find(source.EnvFile)
	present, isDeployed := live.Find(source.EnvFile)
	if earlier.SameContent(present) || earlier.Path != "" && earlier.IsDir() || isDeployed && present.IsDir() {
		return nil // a directory of that name is Python's environment
	}
	files.Entries = slices.DeleteFunc(files.Entries, func(e manifest.Entry) bool { return e.Path == source.EnvFile })
	if isDeployed {
		files.Entries = append(files.Entries, present)
		manifest.SortEntries(files.Entries)
	}
	releases, err := a.Releases(ctx)
	if err != nil {
		return err
	}
	text, sum := files.Encode()
	stored := storedFiles(tree.Store, releases, func(name string) bool { return name == sum })
	next.Files = sum
	return release.Durably(tree.Store.Root, func() error { return putText(tree.Store, text, stored) })
}
