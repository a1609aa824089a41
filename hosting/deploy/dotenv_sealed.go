// This file seals a deployed .env: the registry gets its text, and the manifest a link. An older
// release's plain file leaves the store only once the registry has its text under the file's sum,
// so a rollback still finds it.

package deploy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"path"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// sealer is an application while its .env is stored or moved.
type sealer struct{ *Application }

// sealsDotEnv is false if the application is to write to its .env.
func (a sealer) sealsDotEnv() bool {
	return a.Level >= feature.SealedDotEnv && !slices.Contains(a.roles.Data, source.EnvFile)
}

// loadDotEnvs also chooses the ID under which the offered .env is stored. The same text keeps its
// ID, so that it makes no new release.
func (a sealer) loadDotEnvs(ctx context.Context, r *source.Request) (err error) {
	a.dotEnvs, a.dotEnvLink = nil, ""
	if a.Level >= feature.SealedDotEnv {
		a.dotEnvs, err = spec.LoadDotEnvs(ctx, a.registry(), a.App.Name)
	}
	isNewData := slices.Contains(r.Data, source.EnvFile) && !slices.Contains(a.App.Roles.Data, source.EnvFile)
	if isNewData && len(a.dotEnvs) > 0 && a.dotEnv == nil { // the link would stay, and lose its text
		return refusal("--data .env makes a plain file of yours, but this deploy has no .env; deploy a directory that has one, with --dotenv")
	}
	if len(a.dotEnv) > 0 && a.sealsDotEnv() {
		a.dotEnvLink = spec.DotEnvTarget(a.App.Name, idOfText(a.dotEnvs, a.dotEnv))
	}
	return err
}

// idOfText makes a random ID for a new text. A sum would let people check their guesses.
func idOfText(texts map[string][]byte, text []byte) string {
	ids := slices.SortedFunc(maps.Keys(texts), func(a, b string) int { return len(a) - len(b) }) // sums come last
	for _, id := range ids {
		if bytes.Equal(texts[id], text) {
			return id
		}
	}
	return rand.Text()
}

// dotEnvEntry returns that of the offered .env.
func (c *choices) dotEnvEntry() manifest.Entry {
	if c.dotEnvLink != "" {
		return manifest.Entry{Path: source.EnvFile, Target: c.dotEnvLink}
	}
	e := textEntry(c.dotEnv)
	e.Path, e.Mode = source.EnvFile, 0o600
	return e
}

// storeDotEnv stores the offered .env, unless the manifest does without it.
func (a sealer) storeDotEnv(ctx context.Context, store release.Store, m *manifest.Manifest, stored map[string]bool) error {
	switch {
	case a.dotEnv == nil || !slices.Contains(m.Entries, a.dotEnvEntry()):
		return nil
	case a.dotEnvLink == "":
		return putText(store, a.dotEnv, stored)
	case a.dotEnvs[path.Base(a.dotEnvLink)] != nil:
		return nil
	}
	return spec.StoreDotEnv(ctx, a.registry(), a.App.Name, path.Base(a.dotEnvLink), a.dotEnv)
}

// dotEnvText returns that of a manifest's entry, or nil if it is lost.
func dotEnvText(store release.Store, texts map[string][]byte, e manifest.Entry) []byte {
	if e.Target != "" {
		return texts[path.Base(e.Target)]
	}
	for _, text := range [][]byte{texts[e.Sum], readStored(store, e.Sum)} {
		if textEntry(text).Sum == e.Sum {
			return text
		}
	}
	return nil
}

func readStored(store release.Store, sum string) []byte {
	text, _ := store.ReadFile(sum) // then it has another sum
	return text
}

func isClearDotEnv(e manifest.Entry) bool { return e.Path == source.EnvFile && e.Size > 0 }

// reviseFiles rewrites a release that has an earlier one's files, so that it brings no .env in
// clear. Nor does a rollback bring back what has been left out since.
func (a sealer) reviseFiles(ctx context.Context, next *spec.ReleaseRecord) error {
	if a.Level < feature.SealedDotEnv || !next.Spec.DotEnv && !a.goesBack {
		return nil
	}
	return a.rewriteFiles(ctx, next)
}

func (a sealer) rewriteFiles(ctx context.Context, next *spec.ReleaseRecord) error {
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	whole, err := tree.Store.Manifest(next.Files)
	if err != nil { // the trial tells of that, if it needs the store
		return nil
	}
	m := editable(whole, next)
	before, excluded := slices.Clone(m.Entries), m.Excluded
	if a.goesBack {
		picker(a).dropExcluded(m, cmp.Or(a.currentManifest(tree), &manifest.Manifest{}), next)
	}
	if err := a.checkSealed(ctx, m); err != nil {
		return err
	}
	if i := slices.IndexFunc(m.Entries, isClearDotEnv); i >= 0 {
		m.Entries[i], err = a.seal(ctx, tree.Store, m.Entries[i])
	}
	if err != nil || slices.Equal(before, m.Entries) && slices.Equal(excluded, m.Excluded) {
		return err
	}
	releases, err := a.Releases(ctx)
	if err != nil {
		return err
	}
	if m != whole && slices.Equal(before, m.Entries) { // the same sources need no new build
		m = m.WithBuild(whole.Entries)
	}
	m.Revises = next.Files
	text, sum := m.Encode()
	stored := storedFiles(tree.Store, releases, func(name string) bool { return name == sum })
	next.Files = sum
	return release.Durably(tree.Store.Root, func() error { return putText(tree.Store, text, stored) })
}

// checkSealed refuses a link whose text has been pruned, as that of an old snapshot may be.
func (a sealer) checkSealed(ctx context.Context, m *manifest.Manifest) error {
	e, _ := m.Find(source.EnvFile)
	if !spec.IsDotEnvTarget(e.Target) || !a.sealsDotEnv() {
		return nil
	}
	texts, err := spec.LoadDotEnvs(ctx, a.registry(), a.App.Name)
	if err == nil && texts[path.Base(e.Target)] == nil {
		return refusal("the colony does not have the .env of that release; deploy again with that file")
	}
	return err
}

// seal returns the link for a clear entry.
func (a sealer) seal(ctx context.Context, store release.Store, e manifest.Entry) (manifest.Entry, error) {
	if !a.sealsDotEnv() && readStored(store, e.Sum) != nil {
		return e, nil
	}
	texts, err := spec.LoadDotEnvs(ctx, a.registry(), a.App.Name)
	if err != nil {
		return e, err
	}
	text := dotEnvText(store, texts, e)
	if text == nil {
		return e, refusal("the release lacks its .env; deploy again with that file")
	}
	id := idOfText(texts, text)
	if texts[id] == nil {
		err = spec.StoreDotEnv(ctx, a.registry(), a.App.Name, id, text)
	}
	return manifest.Entry{Path: e.Path, Target: spec.DotEnvTarget(a.App.Name, id)}, err
}

// pruneDotEnvs deletes the texts that no kept release has. It moves the clear ones into the
// registry, except that of the live release, and takes them from the store's needed files.
func (a sealer) pruneDotEnvs(ctx context.Context, store release.Store, kept []spec.ReleaseRecord, liveFiles string, needed map[string]bool) error {
	if a.Level < feature.SealedDotEnv {
		return nil
	}
	texts, err := spec.LoadDotEnvs(ctx, a.registry(), a.App.Name)
	if err != nil || len(texts) == 0 && !slices.ContainsFunc(kept, func(r spec.ReleaseRecord) bool { return r.Spec.DotEnv }) {
		return err
	}
	ids, inClear, inUse := map[string]bool{}, map[manifest.Entry]bool{}, map[string]bool{}
	for _, r := range kept {
		m, err := store.Manifest(r.Files)
		if err != nil { // any text may be this one's
			return nil
		}
		for _, e := range slices.Concat(m.Entries, m.Replaces) {
			switch {
			case e.Path == source.EnvFile && e.Target != "":
				ids[path.Base(e.Target)] = true
			case isClearDotEnv(e) && r.Files != liveFiles && !slices.Contains(m.Replaces, e):
				ids[e.Sum], inClear[e] = true, true
			default:
				inUse[e.Sum] = true
			}
		}
	}
	for e := range inClear {
		text := dotEnvText(store, texts, e)
		if inUse[e.Sum] || text == nil || !a.sealsDotEnv() {
			continue
		}
		if !bytes.Equal(texts[e.Sum], text) {
			if err := spec.StoreDotEnv(ctx, a.registry(), a.App.Name, e.Sum, text); err != nil {
				return err
			}
		}
		delete(needed, e.Sum)
	}
	return spec.PruneDotEnvs(ctx, a.registry(), a.App.Name, ids)
}
