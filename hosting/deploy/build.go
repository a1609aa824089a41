// This file builds a release before it gets its number, so a build that fails changes nothing. A
// release's built files always come from its own sources, line and variables.

package deploy

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/human"
)

// builder gives one release its built files.
type builder struct {
	*Application
	next     *spec.ReleaseRecord
	files    *release.Tree
	releases []spec.ReleaseRecord
	origin   string // the files that the command has chosen, before any revision
}

// buildRelease runs the build, unless the release's files have been built from the same inputs.
func buildRelease(ctx context.Context, a *Application, next *spec.ReleaseRecord) (err error) {
	if !next.Spec.HasBuild() {
		return nil
	}
	keepCommit(a.Current, next) // before the build changes the files
	b := &builder{Application: a, next: next, origin: next.Files}
	if err := (sealer{a}).reviseFiles(ctx, next); err != nil {
		return err
	}
	b.releases, err = a.Releases(ctx)
	if err != nil {
		return err
	}
	b.files, err = a.tree()
	if err != nil {
		return err
	}
	defer b.files.Close()
	err = b.complete(ctx)
	switch {
	case err == nil:
		return nil
	case a.IsLive():
		return fmt.Errorf("%s\nNothing was changed, and release %d stays live", honeyant.Plain(err), a.Live.Release.Number)
	case isUnfinishedCopy(a.App): // its command removes it again
		return fmt.Errorf("%s\nNothing was deployed", honeyant.Plain(err))
	}
	return fmt.Errorf("%s\nNo release was made, and %s stays listed as stopped. When you try again, give the same flags, and any variables with --env-file",
		honeyant.Plain(err), a.App.Name)
}

func (b *builder) complete(ctx context.Context) error {
	m, err := b.files.Store.Manifest(b.next.Files)
	if err != nil {
		return err
	}
	b.next.BuildInputs = b.inputs(m.Unbuilt())
	stored := storedFiles(b.files.Store, b.releases, anyFile)
	isFresh := b.isFresh(m, stored)
	if isFresh && b.next.Files == b.Current.Files {
		return nil
	}
	err = release.Durably(b.files.Store.Root, func() (err error) {
		if !isFresh {
			m, err = b.build(ctx, m.Unbuilt(), stored)
		}
		if err != nil {
			return err
		}
		return b.putManifest(m, stored)
	})
	if err != nil || isFresh {
		return err
	}
	return b.Builder.CheckWanted() // storing may take longer than the build
}

// inputs is kept only in the release's record, since a sum would let people check their guesses of
// a secret.
func (b *builder) inputs(sources *manifest.Manifest) string {
	all := []any{b.next.Spec.Build, b.next.Spec.Public, b.next.Environment(&b.App), sources.Entries}
	text, _ := json.Marshal(all) // strings and numbers cannot fail
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// isFresh is false until a release has worked, since the fault may have been in the build's tools.
func (b *builder) isFresh(m *manifest.Manifest, stored map[string]bool) bool {
	fits := func(r spec.ReleaseRecord) bool { return r.Files == b.origin && r.BuildInputs == b.next.BuildInputs }
	isLost := func(e manifest.Entry) bool { return e.Sum != "" && !stored[e.Sum] }
	return m.IsBuilt() && b.App.Worked != 0 && slices.ContainsFunc(b.releases, fits) && !slices.ContainsFunc(m.Entries, isLost)
}

// build returns the built manifest, whose contents are in the store then.
func (b *builder) build(ctx context.Context, sources *manifest.Manifest, stored map[string]bool) (*manifest.Manifest, error) {
	if b.App.UID == 0 {
		return nil, refusal("the application's jobs run as root, and a build must not; deploy it with --root-jobs=false")
	}
	w, err := b.Builder.Open(ctx, &b.App, b.Say)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err := w.Close(); err != nil {
			b.Changes.Warn("The build's files stay on this machine for now: " + err.Error())
		}
	}()
	b.Say("Building it...")
	if err := b.fill(ctx, w, sources, stored); err != nil {
		return nil, err
	}
	if err := w.Run(ctx, b.next.Spec.Build, b.next.Environment(&b.App)); err != nil {
		return nil, err
	}
	m, err := b.collect(ctx, w, sources)
	if err != nil {
		return nil, err
	}
	return m, b.putContents(ctx, w, m, stored)
}

// fill also gives the build the application's .env, whether that is sealed or counts as data.
func (b *builder) fill(ctx context.Context, w *build.Workspace, sources *manifest.Manifest, stored map[string]bool) error {
	if err := isolation.ProvideDotEnvs(ctx, b.registry(), b.App.Name); err != nil {
		return err
	}
	entries := sources.Entries
	if slices.Contains(b.roles.Data, source.EnvFile) && b.exists(source.EnvFile) {
		live, err := b.files.Save(source.EnvFile, stored)
		if err != nil {
			return err
		}
		entries = append(without(entries, spec.Paths{source.EnvFile: true}), live)
	}
	if err := w.Fill(ctx, b.files.Store, entries); err != nil {
		return err
	}
	for _, e := range entries { // Fill has checked their sums
		stored[e.Sum] = true
	}
	return nil
}

func (b *builder) putContents(ctx context.Context, w *build.Workspace, m *manifest.Manifest, stored map[string]bool) error {
	var wanted []manifest.Entry
	var size int64
	for _, e := range m.Entries {
		if e.Sum != "" && !stored[e.Sum] && !b.files.Store.HasLarge(e) {
			wanted, size = append(wanted, e), size+e.Size
			stored[e.Sum] = true
		}
	}
	if len(wanted) > 0 {
		b.Say(fmt.Sprintf("Storing %s of the build, %s...", countFiles(len(wanted)), human.Size(size)))
	}
	return b.putAll(b.files.Store, b.next.Spec.Kind, wanted, func(e manifest.Entry) (io.ReadCloser, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		return w.Open(e.Path)
	})
}

func (b *builder) putManifest(shared *manifest.Manifest, stored map[string]bool) error {
	m := new(*shared)
	if err := b.replaceWritten(m, stored); err != nil {
		return err
	}
	text, sum := m.Encode()
	if b.goesBack && sum != b.origin { // the files that a later release has replaced return all the same
		m.Revises = b.origin
		text, sum = m.Encode()
	}
	if len(text) > manifest.MaxManifestBytes {
		return refusal("the names of the built files take more than %d MiB; let the build delete some", manifest.MaxManifestBytes>>20)
	}
	if !hasService(b.next.Spec.Kind) {
		if err := noteBrought(b.files, m, b.releases); err != nil {
			return err
		}
	}
	b.next.Files = sum
	return putText(b.files.Store, text, stored)
}

// keepsBuilt reports whether a deploy has the live release's sources, and so begins with its built
// files. They are built again if anything else has changed.
func keepsBuilt(a *Application, store release.Store, next *spec.ReleaseRecord, sources, before *manifest.Manifest) bool {
	if before == nil || !next.Spec.HasBuild() || a.Current.BuildInputs == "" || a.App.Worked == 0 {
		return false
	}
	_, lost := store.Lstat(a.Current.Files)
	return lost == nil && slices.Equal(before.Entries, sources.Entries)
}

// editable returns the manifest that a rollback may change. That of a build is its sources.
func editable(m *manifest.Manifest, next *spec.ReleaseRecord) *manifest.Manifest {
	if next.Spec.HasBuild() {
		return m.Unbuilt()
	}
	return m
}

// reviveSources lets a release that only a snapshot has be built again. Where the snapshot lacks a
// source, the version that the build has left stands in.
func reviveSources(ctx context.Context, past *release.SnapshotDir, m *manifest.Manifest, store release.Store, stored map[string]bool) error {
	missing, err := past.Revive(ctx, m.Unbuilt(), store, stored)
	if err != nil {
		return err
	}
	lost := spec.PathsOf(missing)
	for i, e := range m.Sources {
		if !lost[e.Path] {
			continue
		}
		if built, _ := m.Find(e.Path); built.Sum != "" && stored[built.Sum] {
			m.Sources[i] = built
			delete(lost, e.Path)
		}
	}
	m.Sources = without(m.Sources, lost)
	return nil
}
