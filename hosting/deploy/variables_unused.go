// This file tells `app env` which variables no container uses. It reads the Compose files from the
// release's store, which no container can alter.

package deploy

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// TellOfUnused names the variables that were set and that no container of the next release gets.
// It says nothing about a project that it cannot read.
func TellOfUnused(ctx context.Context, a *Application, next *spec.ReleaseRecord, set map[string]string) {
	if next.Spec.Kind != spec.ComposeApp || next.Spec.AllVariables || next.Spec.Dockerfile || len(set) == 0 {
		return
	}
	r := storedProject(a)
	if r == nil {
		return
	}
	project, err := readProject(ctx, a, next, r)
	if err != nil {
		return
	}
	unused := slices.DeleteFunc(project.Unused(r.Compose, a.projectDotEnv(&next.Spec)), func(name string) bool {
		_, isSet := set[name]
		return !isSet
	})
	a.variables(&next.Spec, "").tellOfUnused(unused)
}

// storedProject returns the current release with the files that Compose may read, or nil.
func storedProject(a *Application) *source.Request {
	tree, err := a.tree()
	if err != nil {
		return nil
	}
	defer tree.Close()
	r := &source.Request{Manifest: a.currentManifest(tree), Compose: map[string][]byte{}}
	if r.Manifest == nil {
		return nil
	}
	for _, e := range r.Manifest.Entries {
		if !source.ComposeMayRead(e) || e.Size > source.MaxComposeBytes {
			continue
		}
		r.Compose[e.Path], err = tree.Store.ReadFile(e.Sum)
		if err != nil {
			return nil
		}
	}
	return r
}
