// This file unpacks a directory of a commit. It copies the blobs as git stores them, so no
// attribute, filter or setting of this machine changes a byte or runs a program.

package source

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/private"
)

const (
	// unpackDeadline leaves time for a partial clone to fetch its blobs.
	unpackDeadline = 30 * time.Minute
	// maxSmallBlob is the most that a link's target or a pointer of Git LFS can take.
	maxSmallBlob = 4096
)

// The modes of a tree's entries.
const (
	treeMode       = "040000"
	executableMode = "100755"
	linkMode       = "120000"
	submoduleMode  = "160000"
)

var lfsPointer = lazyregexp.New(`^version https://git-lfs\.github\.com/spec/v1\r?\n(?:.*\n)*?oid sha256:([0-9a-f]{64})\r?\n`)

// Commit is a directory as a commit has it. Its files lie in a temporary directory until Close.
type Commit struct {
	ID      string // the whole hash
	Subject string
	Dir     string // has the files

	source  string // the working directory
	below   string // its path in the repository
	temp    string
	root    *os.Root
	lacking map[string]string // says for a path why this clone lacks its contents
}

// treeEntry is a line of `git ls-tree`.
type treeEntry struct{ mode, id, name string }

// OpenCommit unpacks what a revision has of dir.
func OpenCommit(ctx context.Context, dir, revision string) (_ *Commit, err error) {
	ctx, cancel := context.WithTimeout(ctx, unpackDeadline)
	defer cancel()
	c := &Commit{lacking: map[string]string{}}
	top, err := c.find(ctx, dir, revision)
	if err != nil {
		return nil, err
	}
	c.temp, err = os.MkdirTemp("", "honeyant-commit-")
	if err != nil {
		return nil, err
	}
	if err := c.fill(ctx, top); err != nil {
		c.Close()
		return nil, fmt.Errorf("commit %.7s: %w", c.ID, err)
	}
	return c, nil
}

// Close removes the files. c may be nil.
func (c *Commit) Close() {
	if c != nil {
		_ = os.RemoveAll(c.temp) // the system clears what stays
	}
}

// find resolves the revision, and returns the top of the repository.
func (c *Commit) find(ctx context.Context, dir, revision string) (top string, err error) {
	if revision == "" || revision[0] == '-' {
		return "", fmt.Errorf("--commit %q: name a commit, a branch or a tag, such as HEAD", revision)
	}
	c.source, err = applicationDir(dir)
	if err != nil {
		return "", err
	}
	if _, err := exec.LookPath("git"); err != nil {
		return "", errors.New("--commit needs git on this machine; install it")
	}
	top, c.below = findRepository(c.source)
	if top == "" {
		return "", fmt.Errorf("%s is in no git repository; leave --commit out", dir)
	}
	isShallow, err := runGit(ctx, top, "rev-parse", "--is-shallow-repository")
	if err != nil {
		return "", err
	}
	c.ID, err = runGit(ctx, top, "rev-parse", "--verify", "--quiet", revision)
	if err == nil { // a suffix would become a part of a revision such as :/text
		c.ID, err = runGit(ctx, top, "rev-parse", "--verify", "--quiet", c.ID+"^{commit}")
	}
	switch {
	case (err != nil || c.ID[0] == '^') && isShallow == "true":
		return "", fmt.Errorf("the shallow clone in %s has no commit %q; fetch it, as with: git fetch --unshallow", top, revision)
	case err != nil || c.ID[0] == '^':
		return "", fmt.Errorf("the repository in %s has no commit %q; check the name, or run git fetch", top, revision)
	}
	c.Subject = askGit(ctx, top, "log", "-1", "--no-show-signature", "--format=%s", c.ID, "--")
	return top, nil
}

// fill also unpacks the .gitignore files above the directory.
func (c *Commit) fill(ctx context.Context, top string) (err error) {
	c.root, err = os.OpenRoot(c.temp)
	if err != nil {
		return err
	}
	defer c.root.Close()
	var paths []string
	if c.below != "" {
		paths = []string{c.below + "/"}
		for above := c.below; above != "."; {
			above = path.Dir(above)
			paths = append(paths, path.Join(above, ".gitignore"))
		}
	}
	if err := c.unpack(ctx, top, c.ID, ".", paths...); err != nil {
		return err
	}
	c.Dir = filepath.Join(c.temp, c.below)
	if info, err := os.Lstat(c.Dir); err != nil || !info.IsDir() {
		return fmt.Errorf("it has no directory %s. For built files, leave --commit out, or deploy their source with --build", c.below)
	}
	return c.checkLinks()
}

// unpack writes a commit of a repository, or some of its paths, to a directory below the root.
func (c *Commit) unpack(ctx context.Context, repository, id, into string, paths ...string) error {
	list, err := runGit(ctx, repository, append([]string{"ls-tree", "-r", "-t", "-z", id, "--"}, paths...)...)
	if err != nil {
		return err
	}
	var blobs []treeEntry
	for line := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == 0 }) {
		head, name, _ := strings.Cut(line, "\t")
		fields := strings.Fields(head)
		if len(fields) != 3 || !fs.ValidPath(strings.ToValidUTF8(name, "?")) {
			return fmt.Errorf("it has the impossible path %q", name)
		}
		e := treeEntry{fields[0], fields[2], path.Join(into, name)}
		if e.mode != treeMode && e.mode != submoduleMode {
			blobs = append(blobs, e)
			continue
		}
		if err := cmp.Or(c.root.Mkdir(e.name, 0o755), c.root.Chmod(e.name, 0o755)); err != nil {
			return explainClash(e.name, err)
		}
		if e.mode == submoduleMode {
			err = c.unpackSubmodule(ctx, filepath.Join(repository, name), e)
		}
		if err != nil {
			return err
		}
	}
	return c.writeBlobs(ctx, repository, blobs)
}

func (c *Commit) unpackSubmodule(ctx context.Context, repository string, e treeEntry) error {
	if isRepository(repository) {
		if _, err := runGit(ctx, repository, "cat-file", "-e", e.id); err == nil {
			return c.unpack(ctx, repository, e.id, e.name)
		}
	}
	c.lacking[e.name] = fmt.Sprintf("is a submodule, whose commit %.7s this clone lacks. Run: git submodule update --init --recursive", e.id)
	return nil
}

func (c *Commit) writeBlobs(ctx context.Context, repository string, blobs []treeEntry) error {
	var ids, complaint strings.Builder
	for _, e := range blobs {
		ids.WriteString(e.id + "\n")
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	git := gitCommand(ctx, repository, "cat-file", "--batch")
	git.Stdin, git.Stderr = strings.NewReader(ids.String()), &complaint
	out, err := git.StdoutPipe()
	if err != nil {
		return err
	}
	if err := git.Start(); err != nil {
		return err
	}
	from := bufio.NewReader(out)
	for _, e := range blobs {
		if err := c.writeBlob(ctx, repository, e, from); err != nil {
			stop()
			_ = git.Wait() // it was killed
			return fmt.Errorf("%w%s", explainClash(e.name, err), strings.TrimRight("\n"+complaint.String(), "\n"))
		}
	}
	return git.Wait()
}

// writeBlob takes one answer of `git cat-file --batch`.
func (c *Commit) writeBlob(ctx context.Context, repository string, e treeEntry, from *bufio.Reader) error {
	var size int64
	head, _ := from.ReadString('\n') // one that is cut off does not parse
	if _, err := fmt.Sscanf(head, e.id+" blob %d\n", &size); err != nil {
		return fmt.Errorf("git cannot read %s", e.name)
	}
	var small []byte
	if size < maxSmallBlob {
		small, _ = from.Peek(int(size)) // the copy notices an early end
	}
	var err error
	switch pointer := lfsPointer.FindSubmatch(small); {
	case e.mode == linkMode && path.Base(e.name) == ".gitignore": // git does not follow it either
	case e.mode == linkMode:
		err = c.root.Symlink(relativeTarget(c.source, c.inside(e.name), string(small)), e.name)
	case pointer != nil:
		err = c.writeLarge(ctx, repository, e, string(pointer[1]))
	default:
		_, err = c.writeFile(e, io.LimitReader(from, size))
		size = 0
	}
	if err != nil {
		return err
	}
	_, err = from.Discard(int(size) + len("\n"))
	return err
}

// writeLarge takes a file of Git LFS from the clone's store, where its name is its sum.
func (c *Commit) writeLarge(ctx context.Context, repository string, e treeEntry, sum string) error {
	store, err := runGit(ctx, repository, "rev-parse", "--git-common-dir")
	if err != nil {
		return err
	}
	if !filepath.IsAbs(store) {
		store = filepath.Join(repository, store)
	}
	var contents io.Reader = bytes.NewReader(nil)
	if f, err := os.Open(filepath.Join(store, "lfs/objects", sum[:2], sum[2:4], sum)); err == nil {
		defer f.Close()
		contents = f
	}
	written, err := c.writeFile(e, contents)
	if written != sum {
		c.lacking[e.name] = "is in Git LFS, and this clone lacks its contents. Run: git lfs fetch origin " + c.ID
	}
	return err
}

func (c *Commit) writeFile(e treeEntry, contents io.Reader) (sum string, _ error) {
	mode := fs.FileMode(0o644)
	if e.mode == executableMode {
		mode = 0o755
	}
	f, err := c.root.OpenFile(e.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return "", err
	}
	sum, _, err = manifest.Digest(io.TeeReader(contents, f))
	return sum, errors.Join(err, f.Chmod(mode), f.Close())
}

// inside turns a path of the repository into one of the application.
func (c *Commit) inside(name string) string { return strings.TrimPrefix(name, c.below+"/") }

func explainClash(name string, err error) error {
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("this machine cannot tell %s from another path, which may differ only in case; rename one, or deploy from Linux", name)
	}
	return err
}

// checkLinks keeps Pack from reading a file of this machine for one of the commit.
func (c *Commit) checkLinks() error {
	for _, name := range append(strings.Fields(mains+" "+overrides+" Dockerfile .dockerignore"), EnvFile, manifest.IgnoreFile, Procfile, private.PackageFile) {
		if LeadsOutside(c.Dir, name) {
			return fmt.Errorf("its %s is a link that leads out of the deployed directory; commit the file itself", name)
		}
	}
	return nil
}

// LeadsOutside reports whether a path of a directory is a link that leaves it on its way.
func LeadsOutside(dir, name string) bool {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer root.Close()
	_, err = root.Stat(name)
	return err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission)
}

// gitCommand drops the variables by which a hook's git would use another repository.
func gitCommand(ctx context.Context, dir string, args ...string) *exec.Cmd {
	git := exec.CommandContext(ctx, "git", append([]string{"-C", dir, "--no-replace-objects", "--literal-pathspecs", "-c", "core.fsmonitor=false"}, args...)...)
	git.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "GIT_DIR=") || strings.HasPrefix(v, "GIT_WORK_TREE=")
	})
	git.WaitDelay = time.Second // a helper that git has started may keep the pipes open
	return git
}

// runGit is askGit with git's own complaint.
func runGit(ctx context.Context, dir string, args ...string) (string, error) {
	out, err := gitCommand(ctx, dir, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		err = fmt.Errorf("git: %s", bytes.TrimSpace(exit.Stderr))
	}
	return strings.TrimSuffix(string(out), "\n"), err
}
