// What git ignores is in one person's directory, and missing from the next clone. That may be a
// build, or a site's uploads.
//
// Invariant: git's rules never leave a file out. They only tell which absence means nothing.

package source

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/hosting"
)

// gitDeadline bounds each question to git.
const gitDeadline = 30 * time.Second

// keepers only hold an ignored directory's place in a repository.
var keepers = []string{".gitignore", ".gitkeep", ".keep"}

// remoteURL finds the host and the path in an address of ssh or HTTPS.
var remoteURL = regexp.MustCompile(`^(?:\w+://)?(?:[^/]*@)?([^:/]*)(?::\d+/|[:/])(.*?)(?:\.git)?/?$`)

// Git is what a repository says about a directory in it.
type Git struct {
	Dir     string   `json:"dir,omitempty"` // below the repository's top, where the rules begin
	Rules   Patterns `json:"rules,omitempty"`
	Tracked []string `json:"tracked,omitempty"` // files that git has in spite of the rules
	Commit  string   `json:"commit,omitempty"`  // for people
	// Origin is the same in each clone. It is a sum, since an address may have a password.
	Origin string `json:"origin,omitempty"`
}

// ReadGit needs neither git nor a repository for the .gitignore files of a manifest.
func ReadGit(ctx context.Context, dir string, m *Manifest) Git {
	var g Git
	g.Dir = strings.TrimSuffix(askGit(ctx, dir, "rev-parse", "--show-prefix"), "/")
	if file := askGit(ctx, dir, "rev-parse", "--path-format=absolute", "--git-path", "info/exclude"); file != "" {
		g.addRules(".", file)
	}
	if !g.addRulesAbove(dir) { // all of it is built, so what it lacks is meant to go
		g.Rules = nil
	}
	for _, e := range m.Entries {
		if path.Base(e.Path) == ".gitignore" && e.Sum != "" && !hosting.IsPackagePath(e.Path) {
			g.addRules(path.Join(g.Dir, path.Dir(e.Path)), filepath.Join(dir, e.Path))
		}
	}
	tracked := askGit(ctx, dir, "ls-files", "-z", "--cached", "--ignored", "--exclude-standard")
	g.Tracked = strings.FieldsFunc(tracked, func(r rune) bool { return r == 0 })
	g.Commit = askGit(ctx, dir, "log", "-1", "--no-show-signature", "--format=%h by %an")
	if origin := remoteURL.FindStringSubmatch(askGit(ctx, dir, "config", "--get", "remote.origin.url")); origin != nil {
		g.Origin = fmt.Sprintf("%x", sha256.Sum256([]byte(path.Join(origin[1], origin[2], g.Dir))))
	}
	return g
}

// askGit returns "" if there is no git, or no repository.
func askGit(ctx context.Context, dir string, args ...string) string {
	ctx, cancel := context.WithTimeout(ctx, gitDeadline)
	defer cancel()
	out, err := exec.CommandContext(ctx, "git", append([]string{"-C", dir, "-c", "core.fsmonitor=false"}, args...)...).Output()
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(string(out), "\n")
}

func (g *Git) addRules(dir, file string) {
	text, _ := os.ReadFile(file) // it is optional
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
func (g Git) Ignored(entries []Entry) hosting.Paths {
	inGit := hosting.Paths{} // with their parents
	keep := func(name string) {
		for ; name != "." && name != "/"; name = path.Dir(name) {
			inGit[name] = true
		}
	}
	for _, name := range g.Tracked {
		keep(name)
	}
	for _, e := range entries {
		if g.Commit == "" && slices.Contains(keepers, path.Base(e.Path)) && !hosting.IsPackagePath(e.Path) { // git cannot tell
			keep(e.Path)
		}
	}
	matched, roots := hosting.Paths{}, hosting.Paths{}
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
