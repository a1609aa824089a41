// This file finds keys and dumps that no rule of git ignores. A file that git tracks never counts
// as one.

package source

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

const examples = ` !*example* !*sample* !*.dist !*.template !*.defaults`

var (
	// sureSecrets count also where git cannot tell what belongs to the project.
	sureSecrets = mustParse(`.env.* id_rsa id_dsa id_ecdsa id_ed25519` + examples)
	// likelySecrets leave out the SQL files in directories, since those are usually migrations.
	likelySecrets = slices.Concat(sureSecrets, mustParse(`*.env *.key *.pem *.p12 *.pfx *.ppk *.jks
		/*.sql *dump*.sql *backup*.sql *.sql.gz *.sql.bz2 *.sql.xz *.sql.zst *.dump`+examples))
)

// addSecrets adds a rule for each untracked file with such a name, so that a deploy asks for it.
func (g *Git) addSecrets(ctx context.Context, dir string, m *manifest.Manifest) {
	names := sureSecrets
	if g.Commit != "" {
		names = likelySecrets
	}
	found := spec.Paths{}
	for _, e := range m.Entries {
		if e.Sum != "" && names.Match(e.Path, false) && !spec.IsPackagePath(e.Path) && !IsLocalSetting(e.Path) {
			found[e.Path] = true
		}
	}
	if len(found) > 0 && g.Commit != "" {
		untracked := strings.Split(askGit(ctx, dir, "ls-files", "-z", "--others", "--exclude-standard"), "\x00")
		found = spec.PathsOf(slices.DeleteFunc(untracked, func(name string) bool { return !found[name] }))
	}
	for _, name := range found.Sorted() {
		g.Rules = append(g.Rules, literal.Replace(path.Join(g.Dir, name)))
	}
}
