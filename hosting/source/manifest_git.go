// This file finds the files that git ignores, which a fresh clone would lack. If git cannot be
// asked, a doubtful file counts as ignored.

package source

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// gitDeadline bounds each question to git.
const gitDeadline = 30 * time.Second

// IsPlaceholder reports whether a file only holds an ignored directory's place in a repository.
func IsPlaceholder(name string) bool {
	return slices.Contains([]string{".gitignore", ".gitkeep", ".keep"}, path.Base(name))
}

// remoteURL finds the host and the path in an address of ssh or HTTPS.
var remoteURL = lazyregexp.New(`^(?:\w+://)?(?:[^/]*@)?([^:/]*)(?::\d+/|[:/])(.*?)(?:\.git)?/?$`)

// Git is what a repository says about a directory in it.
type Git struct {
	Dir     string   `json:"dir,omitempty"` // below the repository's top, where the rules begin
	Rules   Patterns `json:"rules,omitempty"`
	Tracked []string `json:"tracked,omitempty"` // ignored files and local settings that git has
	Commit  string   `json:"commit,omitempty"`  // for people
	// Origin is the same in each clone. It is a sum, since an address may have a password.
	Origin string `json:"origin,omitempty"`
}

// ReadGit needs neither git nor a repository for the .gitignore files of a directory.
func ReadGit(ctx context.Context, dir string, m *manifest.Manifest) Git {
	var g Git
	top, below := findRepository(dir)
	if top != "" {
		g.Dir = below
		g.addRules(".", globalIgnoreFile(ctx, dir))
		g.addRules(".", excludeFile(ctx, top))
	}
	if !g.addRulesAbove(dir) { // all of it is built, so what it lacks is meant to go
		g.Rules = nil
	}
	g.addRules(path.Join(".", g.Dir), filepath.Join(dir, ".gitignore"))
	var nested []string
	for _, e := range m.Entries {
		if !e.IsDir() || spec.IsPackagePath(e.Path) {
			continue
		}
		at := filepath.Join(dir, e.Path)
		if isRepository(at) {
			nested = append(nested, e.Path)
			g.addRules(path.Join(g.Dir, e.Path), excludeFile(ctx, at))
		}
		g.addRules(path.Join(g.Dir, e.Path), filepath.Join(at, ".gitignore")) // it may be excluded itself
	}
	g.addTracked(ctx, dir, m, nested)
	g.Commit = askGit(ctx, dir, "log", "-1", "--no-show-signature", "--format=%h by %an")
	g.addSecrets(ctx, dir, m)
	g.Origin = originOf(ctx, dir, g.Dir)
	return g
}

func originOf(ctx context.Context, dir, below string) string {
	origin := remoteURL.FindStringSubmatch(askGit(ctx, dir, "config", "--get", "remote.origin.url"))
	if origin == nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(path.Join(origin[1], origin[2], below))))
}

// askGit returns "" if there is no git, or no repository.
func askGit(ctx context.Context, dir string, args ...string) string {
	ctx, cancel := context.WithTimeout(ctx, gitDeadline)
	defer cancel()
	out, err := runGit(ctx, dir, args...)
	if err != nil {
		return ""
	}
	return out
}

// findRepository returns the top of the work tree that has dir, and the path from there. It does
// without git, which may be missing or may distrust the directory's owner.
func findRepository(dir string) (top, below string) {
	top, err := filepath.EvalSymlinks(dir)
	for err == nil && !isRepository(top) {
		if top == filepath.Dir(top) {
			return "", ""
		}
		top, below = filepath.Dir(top), path.Join(filepath.Base(top), below)
	}
	return top, below
}

func isRepository(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, ".git"))
	return err == nil
}

// excludeFile asks git first, since a submodule or a linked work tree has that file elsewhere.
func excludeFile(ctx context.Context, top string) string {
	file := askGit(ctx, top, "rev-parse", "--git-path", "info/exclude")
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(top, cmp.Or(file, ".git/info/exclude"))
}

func globalIgnoreFile(ctx context.Context, dir string) string {
	home, _ := os.UserHomeDir() // then there is no such file
	usual := filepath.Join(cmp.Or(os.Getenv("XDG_CONFIG_HOME"), home+"/.config"), "git/ignore")
	return cmp.Or(askGit(ctx, dir, "config", "--path", "--get", "core.excludesFile"), usual)
}

// addTracked also asks each submodule or other nested repository that is not ignored itself.
func (g *Git) addTracked(ctx context.Context, dir string, m *manifest.Manifest, nested []string) {
	matched := Git{Dir: g.Dir, Rules: g.Rules, Commit: "any"}.Ignored(m.Entries) // as if it tracked nothing
	for _, repository := range append([]string{"."}, nested...) {
		if matched.Covers(repository) && !slices.Contains(g.Tracked, repository) {
			continue
		}
		for name := range strings.SplitSeq(askGit(ctx, filepath.Join(dir, repository), "ls-files", "-z", "--cached"), "\x00") {
			name = path.Join(repository, name)
			isRuled := matched.Covers(name) || g.Rules.Match(path.Join(g.Dir, name), false)
			if name != repository && (isRuled || IsLocalSetting(name)) {
				g.Tracked = append(g.Tracked, name)
			}
		}
	}
}

func (g *Git) addRules(dir, file string) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return
	}
	text, _ := os.ReadFile(file) // git skips an unreadable one too
	rules, _ := ParsePatterns(dir, strings.Split(string(text), "\n")...)
	g.Rules = append(g.Rules, rules...)
}

// addRulesAbove returns false if those rules ignore the directory itself.
func (g *Git) addRulesAbove(dir string) bool {
	if g.Dir == "" {
		return true
	}
	parts := strings.Split(g.Dir, "/")
	at := "."
	for i, part := range parts {
		g.addRules(at, dir+strings.Repeat("/..", len(parts)-i)+"/.gitignore") // Join would miss a link
		at = path.Join(at, part)
		if g.Rules.Match(at, true) {
			return false
		}
	}
	return true
}

// Ignored returns the topmost entries of which git has nothing.
func (g Git) Ignored(entries []manifest.Entry) spec.Paths {
	inGit := spec.Paths{} // with their parents
	keep := func(name string) {
		for ; name != "." && name != "/"; name = path.Dir(name) {
			inGit[name] = true
		}
	}
	for _, name := range g.Tracked {
		keep(name)
	}
	for _, e := range entries {
		if g.Commit == "" && IsPlaceholder(e.Path) && !spec.IsPackagePath(e.Path) { // git cannot tell
			keep(e.Path)
		}
	}
	matched, roots := spec.Paths{}, spec.Paths{}
	for _, e := range entries {
		if roots.Covers(e.Path) || !matched.Covers(e.Path) && !g.Rules.Match(path.Join(g.Dir, e.Path), e.IsDir()) {
			continue
		}
		matched[e.Path] = true
		if !inGit[e.Path] {
			roots[e.Path] = true
		}
	}
	return roots
}
