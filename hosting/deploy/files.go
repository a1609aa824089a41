// This file receives the files that the store lacks. All files of a release are durable before its
// record is stored.

package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/human"
)

// namedConflicts is how many paths a message lists.
const namedConflicts = 10

// Asker returns the contents of some entries of a manifest. See source.Receiver.Ask.
type Asker func(entries []int) (io.Reader, error)

// Receive stores the files of a request, and completes the release with them.
func (a *Application) Receive(ctx context.Context, next *spec.ReleaseRecord, r *source.Request, ask Asker) error {
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	releases, err := a.Releases(ctx)
	if err != nil {
		return err
	}
	before := a.currentManifest(tree)
	m, conflicts, err := a.plan(tree, before, next, r)
	if err != nil {
		return err
	}
	if !hasService(next.Spec.Kind) {
		if err := noteBrought(tree, m, releases); err != nil {
			return err
		}
	}
	stored := storedFiles(tree.Store, releases, a.usedBy(m, conflicts))
	err = release.Durably(tree.Store.Root, func() error {
		if err := a.saveReplaced(tree, m, conflicts, stored); err != nil {
			return err
		}
		if err := (sealer{a}).storeDotEnv(ctx, tree.Store, m, stored); err != nil {
			return err
		}
		if err := a.fetch(tree.Store, next.Spec.Kind, m, r.Manifest, stored, ask); err != nil {
			return err
		}
		if err := guardCopy(ctx, a, tree.Store, before, m); err != nil {
			return err
		}
		text, sum := m.Encode()
		if len(text) > manifest.MaxManifestBytes {
			return refusal("the names of the release's files take more than %d MiB; leave some out", manifest.MaxManifestBytes>>20)
		}
		next.Files = sum
		return putText(tree.Store, text, stored)
	})
	if err != nil {
		return err
	}
	if len(conflicts) == 0 && keepsBuilt(a, tree.Store, next, m, before) {
		next.Files = a.Current.Files
	}
	compareRelease(a.Current, next, difference(before, m))
	if next.Unchanged && !sameSpec(a.present(), next.Spec) {
		forceRelease(next, "sites") // a name returns after `site rm`
	}
	if r.SharedTmp != nil || next.Spec.Copies != 0 && !slices.Equal(a.roles.Data, a.App.Roles.Data) {
		forceRelease(next, "flags") // the programs must start again
	}
	if next.Unchanged && a.IsLive() && a.lacksRelease(tree) {
		forceRelease(next, "all files again") // the machines install only for a new definition
	}
	if commit := r.Checkout.Git.Commit; !next.Unchanged && commit != "" {
		next.Note += commitNote(commit, r.Commit != "")
	}
	return a.rememberPaths(ctx)
}

// commitNote does not pass a working directory off as its last commit, since it may have edits.
func commitNote(commit string, isExact bool) string {
	if isExact {
		return fmt.Sprintf(", on commit %.60s", commit)
	}
	return fmt.Sprintf(", from a working directory based on %.60s", commit)
}

// forgetFiles frees memory for an install in another process.
func forgetFiles(a *Application) {
	a.digests, a.offered = nil, nil
	a.decoded.Forget()
}

// lacksRelease reports whether a person has emptied the directory, or has restored an earlier one.
func (a *Application) lacksRelease(tree *release.Tree) bool {
	_, err := tree.Dir.Lstat(release.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return true
	}
	installed, err := release.Installed(tree.Dir)
	hasWorked := a.App.Worked == a.Live.Release.Number // else the machines may still be installing it
	return err == nil && hasWorked && installed != a.Live.Release.Files
}

func textEntry(text []byte) manifest.Entry {
	sum, size, _ := manifest.Digest(bytes.NewReader(text)) // memory cannot fail
	return manifest.Entry{Sum: sum, Size: size}
}

func putText(store release.Store, text []byte, stored map[string]bool) error {
	e := textEntry(text)
	if stored[e.Sum] {
		return nil
	}
	stored[e.Sum] = true
	return store.Put(e, bytes.NewReader(text))
}

// currentManifest returns what was deployed, without the build. It is nil before the first release.
func (a *Application) currentManifest(tree *release.Tree) *manifest.Manifest {
	if a.Current == nil {
		return nil
	}
	m, err := tree.Store.Manifest(a.Current.Files)
	if err != nil { // a person may have deleted the store
		m = tree.Manifest(a.Current.Files)
	}
	return m.Unbuilt()
}

// neededFiles returns the names in the store that the releases need, as far as their manifests can
// be read. One that is gone needs nothing.
func neededFiles(store release.Store, releases []spec.ReleaseRecord) (needed map[string]bool, unread error) {
	needed = map[string]bool{}
	for _, r := range releases {
		if needed[r.Files] {
			continue
		}
		switch err := store.NoteSums(r.Files, needed); {
		case err == nil:
			needed[r.Files] = true
		case !errors.Is(err, fs.ErrNotExist):
			unread = err
		}
	}
	return needed, unread
}

// storedFiles returns those that are known to be whole. A person may have deleted some. It reads
// the releases from the newest on, and only until it knows that of each file that is asked for.
func storedFiles(store release.Store, releases []spec.ReleaseRecord, asked func(sum string) bool) map[string]bool {
	present, _ := store.Names() // the others are sent again
	stored := map[string]bool{}
	doubtful := func(name string) bool { return !stored[name] && asked(name) }
	for _, r := range slices.Backward(releases) {
		if !slices.ContainsFunc(present, doubtful) {
			break
		}
		needed, _ := neededFiles(store, []spec.ReleaseRecord{r}) // the same
		for _, name := range present {
			stored[name] = stored[name] || needed[name]
		}
	}
	return stored
}

func anyFile(string) bool { return true }

// usedBy returns a test for the names in the store that a release may write.
func (a *Application) usedBy(m *manifest.Manifest, replaced []string) func(sum string) bool {
	if len(replaced) > 0 { // their sums are not known yet
		return anyFile
	}
	sums := map[string]bool{m.Sum(): true, textEntry(a.dotEnv).Sum: true}
	for _, e := range m.Entries {
		sums[e.Sum] = true
	}
	return func(sum string) bool { return sums[sum] }
}

// saveReplaced stores the application's versions of some files, so that a rollback returns them.
func (a *Application) saveReplaced(tree *release.Tree, m *manifest.Manifest, paths []string, stored map[string]bool) error {
	if len(paths) == 0 {
		return nil
	}
	m.Replaces, m.Base = nil, ""
	if a.Current != nil {
		m.Base = a.Current.Files
	}
	for _, name := range paths {
		e, err := tree.Save(name, stored)
		if err != nil {
			return err
		}
		m.Replaces = append(m.Replaces, e)
		stored[e.Sum] = true
	}
	return nil
}

func listPaths(paths []string) string {
	var text strings.Builder
	for _, name := range paths[:min(len(paths), namedConflicts)] {
		text.WriteString("\n  " + name)
	}
	if more := len(paths) - namedConflicts; more > 0 {
		fmt.Fprintf(&text, "\n  and %d more", more)
	}
	return text.String()
}

// fetch gets the contents that m needs from the offered ones.
func (a *Application) fetch(store release.Store, kind spec.AppKind, m, offered *manifest.Manifest, stored map[string]bool, ask Asker) error {
	needed := manifest.CatalogOf(m.Entries)
	var wanted []int
	var entries []manifest.Entry
	var size int64
	for i, e := range offered.Entries {
		if e.Sum != "" && !stored[e.Sum] && needed.Has(e) && !store.HasLarge(e) {
			wanted, entries = append(wanted, i), append(entries, e)
			size += e.Size
			stored[e.Sum] = true
		}
	}
	if len(wanted) > 0 {
		a.Say(fmt.Sprintf("Sending %s, %s...", countFiles(len(wanted)), human.Size(size)))
	}
	contents, err := ask(wanted)
	if err != nil {
		return err
	}
	return a.putAll(store, kind, entries, func(manifest.Entry) (io.ReadCloser, error) { return io.NopCloser(contents), nil })
}

// putAll makes no packs for a Compose project, since Compose reads its files in the store.
func (c *Colony) putAll(store release.Store, kind spec.AppKind, entries []manifest.Entry, open release.Opener) error {
	return store.PutAll(entries, open, c.Level >= feature.ReleasePacks && kind != spec.ComposeApp)
}

// difference counts the files and links that are new, changed or gone.
func difference(before, after *manifest.Manifest) string {
	var gone []manifest.Entry
	if before != nil {
		gone = before.Entries
	}
	old, now, touched := manifest.CatalogOf(gone), manifest.CatalogOf(after.Entries), spec.Paths{}
	for _, e := range gone {
		if _, stays := now.Find(e.Path); !stays && !e.IsDir() {
			touched[e.Path] = true
		}
	}
	for _, e := range after.Entries {
		if !e.IsDir() && !old.Has(e) {
			touched[e.Path] = true
		}
	}
	for _, e := range after.Replaces {
		touched[e.Path] = true
	}
	return countFiles(len(touched))
}

func countFiles(n int) string {
	if n == 1 {
		return "1 file"
	}
	return fmt.Sprint(n, " files")
}
