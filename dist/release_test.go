package dist

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// shell runs scripts among copies of some files of the checkout, without the user's git settings.
type shell struct {
	*testing.T
	dir string
	env []string
}

func newShell(t *testing.T, inputs []string, programs ...string) shell {
	for _, program := range programs {
		_, err := exec.LookPath(program)
		if err != nil {
			t.Skip("needs ", program)
		}
	}
	source, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range inputs { // reading them here tells Go's cache of results to watch them
		put(t, filepath.Join(dir, name), read(t, filepath.Join(source, name)))
	}
	return shell{t, dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "GIT_CONFIG_NOSYSTEM=1"}}
}

func (s shell) try(script string) (string, error) {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = s.dir, s.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s shell) do(script string) string {
	s.Helper()
	out, err := s.try(script)
	if err != nil {
		s.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func (s shell) refuses(script, words string) {
	s.Helper()
	out, err := s.try(script)
	if err == nil || !strings.Contains(out, words) {
		s.Errorf("%s: %v: %s; want an error with %q", script, err, out, words)
	}
}

// signedRelease has a small release in the directory "files", and an empty one "here".
func signedRelease(t *testing.T) shell {
	s := newShell(t, []string{"dist/packaging/install.sh"}, "ssh-keygen", "sha256sum")
	s.do(`mkdir files here; ssh-keygen -q -t ed25519 -N '' -C '' -f key; cd files
		printf '#!/bin/sh\necho 9.9.9\n' | tee honeyant-linux-amd64 >honeyant-linux-arm64
		echo 'services:' >compose.yaml
		sed -e "s|^key=.*|key='$(cat ../key.pub)'|" -e "s|^release=.*|release='$PWD'|" ../dist/packaging/install.sh >install.sh
		sha256sum * >SHA256SUMS; ssh-keygen -q -Y sign -f ../key -n honeyant-release SHA256SUMS`)
	return s
}

func TestInstallerVerifiesThePrograms(t *testing.T) {
	s := signedRelease(t)
	s.do(`cd here; echo of other files >SHA256SUMS; INSTALL_DIR=bin sh <../files/install.sh; bin/honeyant`)
	s.do(`cp -r files bad; echo | tee -a bad/honeyant-linux-*`)
	s.refuses(`INSTALL_DIR=none sh bad/install.sh`, "another checksum")
	s.do(`cd bad; sha256sum honeyant-* >SHA256SUMS`)
	s.refuses(`INSTALL_DIR=none sh bad/install.sh`, "signature of SHA256SUMS is wrong")
	s.do(`rmdir none`)
}

func TestInstallerPreparesCompose(t *testing.T) {
	s := signedRelease(t)
	const install = "cd here; sh -s compose <../files/install.sh"
	s.do(install + "; cmp compose.yaml ../files/compose.yaml")
	settings := s.do("stat -c %a here/.env; cat here/.env")
	if !regexp.MustCompile(`^600\nHONEYANT_PASSWORD=[0-9a-f]{24}\n$`).MatchString(settings) {
		t.Errorf("the mode and text of .env: %s", settings)
	}
	s.refuses(install, "has compose.yaml already")
	s.do("rm here/compose.yaml")
	s.refuses(install, "has .env already")
	s.do("rm here/.env; echo >>files/compose.yaml")
	s.refuses(install, "another checksum")
	s.do("rmdir here")
}

// It edits the real pages, so it also fails when one loses the line that a release rewrites.
func TestTaggingARelease(t *testing.T) {
	s := newShell(t, []string{"dist/packaging/tag.sh", "dist/packaging/ways-in.md", "README.md", "CHANGELOG.md",
		"doc/format/README.md", "doc/guides/install.md", "doc/reference/older-releases.md", "internal/rpc/wire/level.go"}, "git", "bash")
	const tag = "REPOSITORY=https://example.org/a/b bash dist/packaging/tag.sh "
	const commit = "; git add --all; git commit -qm change"
	s.do("git init -q; git config user.name A; git config user.email a@example.org" + commit)
	s.refuses(tag+"99.0.0", "nothing to release")
	s.do("mkdir -p changelog/unreleased; cd changelog/unreleased; echo One. >fixed-a.md; echo Two. >upgrade-b.md; echo Three. >c.md")
	s.refuses(tag+"99.0.0", "has changes")
	s.do("true" + commit)
	s.refuses(tag+"v99", "three numbers")
	s.refuses(tag+"0.0.9", "not higher")
	s.refuses(tag+"99.0.0", "c.md: begin the name")
	s.do("git diff --exit-code HEAD; git mv changelog/unreleased/c.md changelog/unreleased/fixed-c.md" + commit)

	s.do(tag + "99.0.0; " + tag + "99.0.0; git diff --exit-code v99.0.0; test ! -e changelog")
	top := regexp.MustCompile(`each\.\n\n## 99\.0\.0 \(\d+ \w+ \d+\)\n\n### Upgrade notes\n\n\* Two\.\n\n### Fixed\n\n\* One\.\n\* Three\.\n\n## \d`)
	if log := s.do("head -n 20 CHANGELOG.md"); !top.MatchString(log) {
		t.Errorf("the changelog begins:\n%s", log)
	}
	if left := s.do(`git grep -E '\| open: |\| the next \||= [0-9]+ // open|No release is' doc internal/rpc README.md || true`); left != "" {
		t.Errorf("after the release:\n%s", left)
	}

	s.do("mkdir -p changelog/unreleased; echo Four. >changelog/unreleased/new-d.md" + commit)
	s.refuses(tag+"99.0.0", "exists already")
	s.do(tag + "99.0.1")
	readme := s.do("cat README.md")
	if strings.Contains(readme, "99.0.0") || strings.Count(readme, "https://example.org/a/b/releases/latest/download/honeyant.yaml") != 1 {
		t.Errorf("after the second release:\n%s", readme)
	}
}
