package source

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

func repository(t *testing.T, files ...string) (dir string, git func(args ...string) string) {
	dir = t.TempDir()
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, name := range files {
		write(t, filepath.Join(dir, name), name)
	}
	git = func(args ...string) string {
		t.Helper()
		out, err := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=Anna", "-c", "user.email=anna@example.org"}, args...)...).Output()
		if err != nil {
			t.Fatal(args, err)
		}
		return string(out)
	}
	git("init", "-q")
	return dir, git
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func ignored(t *testing.T, dir string) (roots spec.Paths, files []string) {
	t.Helper()
	m, _, err := Scan(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	roots = ReadGit(t.Context(), dir, m).Ignored(m.Entries)
	for _, e := range m.Entries {
		if !e.IsDir() && roots.Covers(e.Path) {
			files = append(files, e.Path)
		}
	}
	slices.Sort(files)
	return roots, files
}

func TestPatternsMeanWhatTheyDoToGit(t *testing.T) {
	var files []string
	for _, dir := range []string{"", "a/", "a/a/", "a/b/", "b/", "[x]/"} {
		for _, name := range []string{"f.log", "g", "{f,g}", "#h", "!i", "j ", "ab"} {
			files = append(files, dir+name)
		}
	}
	lines := []string{"*.log", "/g", "g", "a", "a/", "/a/", "a/*", "a/**", "**/b", "**/b/g", "a/**/g", "b/g", "*", "*/", "{f,g}", `\#h`, "#h", `\!i`,
		`j\ `, "j ", "[fg]*", "[!f]", "?b", "a**", "/*", `\[x\]`, "[", "/", "**", "**/", "/!i", "g/"}
	dir, git := repository(t, files...)
	git("add", "a/b/g")
	git("commit", "-qm", "one file stays in git")
	dice := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		var told []string
		for _, at := range []string{".", "a", "[x]"} {
			var text string
			for range dice.IntN(4) {
				text += []string{"", "", "!"}[dice.IntN(3)] + lines[dice.IntN(len(lines))] + "\n"
			}
			write(t, filepath.Join(dir, at, ".gitignore"), text)
			told = append(told, text)
		}
		want := strings.FieldsFunc(git("ls-files", "-z", "--others", "--ignored", "--exclude-standard"), func(r rune) bool { return r == 0 })
		if _, got := ignored(t, dir); !slices.Equal(got, want) {
			t.Fatalf("with %q:\n got %q\nwant %q", told, got, want)
		}
	}
}

func TestTheRulesAboveADirectoryCount(t *testing.T) {
	dir, git := repository(t, "web/index.php", "web/uploads/a", "web/uploads/.gitkeep", "web/dist/uploads/b", "web/own")
	write(t, dir+"/.gitignore", "uploads/\ndist/\n")
	write(t, dir+"/.git/info/exclude", "/web/own\n")
	git("add", "-f", "web/uploads/.gitkeep")
	git("commit", "-qm", "first")
	if roots, _ := ignored(t, dir+"/web"); !slices.Equal(roots.Sorted(), []string{"dist", "own", "uploads/a"}) {
		t.Errorf("%q", roots.Sorted())
	}
	if roots, _ := ignored(t, dir+"/web/dist"); len(roots) > 0 {
		t.Errorf("in a build, a page that is gone would stay: %q", roots.Sorted())
	}
}

func TestAllClonesHaveOneOrigin(t *testing.T) {
	dir, git := repository(t)
	origin := func(url string) string {
		git("config", "remote.origin.url", url)
		return ReadGit(t.Context(), dir, &manifest.Manifest{}).Origin
	}
	want := origin("git@example.org:anna/shop.git")
	for _, url := range []string{"https://ci:token@example.org/anna/shop", "ssh://git@example.org:2222/anna/shop.git"} {
		if origin(url) != want || want == "" {
			t.Errorf("%s is another repository", url)
		}
	}
	if origin("git@example.org:ben/shop.git") == want {
		t.Error("a fork is the same repository")
	}
}
