package source

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// packedCommit returns the request for a commit, and its files as "path=text" or "path->target".
func packedCommit(t *testing.T, dir, revision string) (r Request, files string, _ error) {
	t.Helper()
	c, err := OpenCommit(t.Context(), dir, revision)
	if err != nil {
		return r, "", err
	}
	defer c.Close()
	if _, err := r.PackCommit(t.Context(), c); err != nil {
		return r, "", err
	}
	var all []string
	for _, e := range r.Manifest.Entries {
		text, _ := os.ReadFile(filepath.Join(r.contents(), e.Path))
		switch {
		case e.Target != "":
			all = append(all, e.Path+"->"+e.Target)
		case e.Mode == 0o755 && !e.IsDir():
			all = append(all, e.Path+"*="+string(text))
		case !e.IsDir():
			all = append(all, e.Path+"="+string(text))
		}
	}
	return r, strings.Join(all, " "), nil
}

func commitAll(git func(...string) string) {
	git("add", "-A")
	git("commit", "-qm", "next")
}

func TestACommitHasNothingOfTheWorkingDirectory(t *testing.T) {
	top, git := repository(t, "other", "a b/shop/page", "a b/shop/forced.cfg", "a b/shop/skipped")
	temp, dir := t.TempDir(), top+"/a b/shop"
	t.Setenv("TMPDIR", temp)
	write(t, top+"/.gitignore", "*.cfg\n")
	write(t, top+"/.gitattributes", "page export-ignore\nrun text eol=crlf\n")
	write(t, dir+"/.honeyantignore", "skipped\n!.honeyant.yaml\n")
	write(t, dir+"/"+SettingsFile, "name: shop\n")
	write(t, dir+"/run", "#!/bin/sh\n")
	must(t, os.Chmod(dir+"/run", 0o700))
	must(t, os.Symlink(dir+"/page", dir+"/link"))
	git("add", "-f", dir+"/forced.cfg")
	commitAll(git)
	for _, name := range []string{"page", "new", ".env", ".honeyantignore", "Procfile"} {
		write(t, dir+"/"+name, "run")
	}
	write(t, top+"/.gitignore", "page\n")
	t.Setenv("GIT_DIR", ".git") // as in a hook

	r, files, err := packedCommit(t, dir, "HEAD")
	must(t, err)
	if want := "forced.cfg=a b/shop/forced.cfg link->page page=a b/shop/page run*=#!/bin/sh\n"; files != want {
		t.Errorf("the files are %q, want %q", files, want)
	}
	c := r.Checkout
	if r.Source != dir || r.Commit+"\n" != git("rev-parse", "HEAD") || c.HasDotEnv || c.Procfile != nil {
		t.Errorf("the request is %+v", r)
	}
	if ignored := c.Git.Ignored(r.Manifest.Entries); len(ignored) > 0 || !c.Git.Rules.Match("a b/shop/live.cfg", false) {
		t.Errorf("%v count as ignored, by the rules %q", ignored, c.Git.Rules)
	}
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("%v stay behind", left)
	}
}

func refusesCommit(t *testing.T, dir, revision, why string) {
	t.Helper()
	if _, _, err := packedCommit(t, dir, revision); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("--commit %q: want a refusal for %q: %v", revision, why, err)
	}
}

func TestWhatIsNoCommitIsRefused(t *testing.T) {
	dir, git := repository(t, "page")
	commitAll(git)
	must(t, os.Symlink("../outside", dir+"/.env"))
	commitAll(git)
	write(t, dir+"/dist/page", "built")
	shallow := t.TempDir()
	git("clone", "-q", "--depth=1", "file://"+dir, shallow)
	for _, revision := range []string{"", "--all"} {
		refusesCommit(t, dir, revision, "name a commit")
	}
	for _, revision := range []string{"nothing", "HEAD:page", "HEAD~1..HEAD", "^HEAD", strings.Repeat("1", 40)} {
		refusesCommit(t, dir, revision, "has no commit")
	}
	refusesCommit(t, shallow, "HEAD~1", "shallow")
	refusesCommit(t, dir, "HEAD", ".env is a link")
	refusesCommit(t, dir+"/dist", "HEAD", "has no directory dist")
	refusesCommit(t, t.TempDir(), "HEAD", "no git repository")
	t.Setenv("PATH", "")
	refusesCommit(t, dir, "HEAD", "needs git")
}

func TestSubmodulesAndLargeFilesComeWholeOrNotAtAll(t *testing.T) {
	theme, themeGit := repository(t, "style")
	commitAll(themeGit)
	dir, git := repository(t)
	git("-c", "protocol.file.allow=always", "submodule", "-q", "add", theme, "theme")
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("frames")))
	write(t, dir+"/film", "version https://git-lfs.github.com/spec/v1\noid sha256:"+sum+"\nsize 6\n")
	write(t, dir+"/.honeyantignore", ".gitmodules\n")
	commitAll(git)
	write(t, dir+"/theme/style", "changed")

	object := filepath.Join(dir, ".git/lfs/objects", sum[:2], sum[2:4], sum)
	refusesCommit(t, dir, "HEAD", "git lfs fetch")
	write(t, object, "fram")
	refusesCommit(t, dir, "HEAD", "git lfs fetch")
	write(t, object, "frames")
	if _, files, err := packedCommit(t, dir, "HEAD"); files != "film=frames theme/style=style" {
		t.Errorf("the files are %q: %v", files, err)
	}
	git("submodule", "-q", "deinit", "-f", "theme")
	refusesCommit(t, dir, "HEAD", "git submodule update")
	write(t, dir+"/.honeyantignore", ".gitmodules\ntheme/\n")
	commitAll(git)
	if _, files, err := packedCommit(t, dir, "HEAD"); files != "film=frames" {
		t.Errorf("without the submodule, the files are %q: %v", files, err)
	}
}

func TestACommitReadsNoProgramOrProjectFromOutside(t *testing.T) {
	outside := t.TempDir() + "/other.yaml"
	write(t, outside, "services: {}\n")
	dir, git := repository(t, "compose.yaml")
	for _, name := range []string{"../other.yaml", "none/../../other.yaml"} {
		write(t, dir+"/.env", "COMPOSE_FILE="+name)
		commitAll(git)
		refusesCommit(t, dir, "HEAD", "outside the deployed directory")
	}
	must(t, os.Remove(dir+"/.env"))
	for _, name := range []string{Procfile, "compose.override.yaml", Dockerfile} {
		must(t, os.Symlink(outside, dir+"/"+name))
		commitAll(git)
		refusesCommit(t, dir, "HEAD", name+" is a link")
		must(t, os.Remove(dir+"/"+name))
	}
}
