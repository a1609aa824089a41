package torture

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// auditCopies compares all that the round has written, and records one line.
func auditCopies(p *program) {
	h := history{path: p.history.Name()}
	orPanic(h.update())
	var c comparison
	for _, o := range h.ops {
		if o.Begin >= p.RoundBegan && o.Value == done && slices.Contains(copyTools, o.Do) {
			c.tree(sourceDir(p.Work), filepath.Join(p.roundDir(), o.Key), copyRun{o.Do, o.Err})
		}
	}
	if exists(p.acceptedDir()) {
		c.tree(p.acceptedDir(), p.roundDir(), copyRun{tool: "scribe"})
	}
	var err error
	if n := len(c.wrong); n > 0 {
		err = fmt.Errorf("%d names are wrong:\n  %s", n, strings.Join(c.wrong[:min(n, 5)], "\n  "))
	}
	p.report(done, fmt.Sprintf("%d files with %d bytes; errors excuse %d names", c.files, c.bytes, c.excused), err)
}

// copyRun is how a copy was made.
type copyRun struct{ tool, complaints string }

// excuses reports whether the tool has said that it failed at a path.
func (r copyRun) excuses(path string, difference error) bool {
	if r.tool == "rsync" && r.complaints != "" && errors.Is(difference, fs.ErrNotExist) {
		return true // the others go on after an error
	}
	for _, form := range []string{"/%s'", "/%s:", `/%s"`, "/.%s."} {
		if strings.Contains(r.complaints, fmt.Sprintf(form, filepath.Base(path))) {
			return true
		}
	}
	return false
}

// comparison holds copies against their sources.
type comparison struct {
	files, bytes, excused int64
	wrong                 []string
}

func (c *comparison) tree(from, to string, run copyRun) {
	want, err := os.Lstat(from)
	orPanic(err)
	err = c.entry(from, to, want, run)
	switch {
	case err == nil:
	case run.complaints == "":
		c.wrong = append(c.wrong, fmt.Sprintf("%v, and %s reported no error", err, run.tool))
	case run.excuses(to, err) || run.excusesTwin(from, want, err):
		c.excused++
	default:
		c.wrong = append(c.wrong, err.Error())
	}
	if !want.IsDir() || errors.Is(err, fs.ErrNotExist) {
		return
	}
	entries, err := os.ReadDir(from)
	orPanic(err)
	for _, e := range entries {
		c.tree(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()), run)
	}
}

// excusesTwin reports whether the tool has failed at another name of the same file.
func (r copyRun) excusesTwin(from string, file fs.FileInfo, difference error) bool {
	siblings, _ := os.ReadDir(filepath.Dir(from))
	return slices.ContainsFunc(siblings, func(e fs.DirEntry) bool {
		info, err := e.Info()
		return err == nil && os.SameFile(file, info) && r.excuses(e.Name(), difference)
	})
}

// entry returns the first difference between two names.
func (c *comparison) entry(from, to string, want fs.FileInfo, run copyRun) error {
	got, err := os.Lstat(to)
	// A write that failed may have taken effect, so the scribe's files may be longer.
	exact := run.tool != "scribe"
	// The tools give a directory its mode last, and may not get there.
	keepsAttributes := exact && run.tool != "cp" && (run.complaints == "" || !want.IsDir())
	switch {
	case err != nil:
		return err
	case got.Mode().Type() != want.Mode().Type(), keepsAttributes && got.Mode() != want.Mode():
		return fmt.Errorf("%s has the mode %s instead of %s", to, got.Mode(), want.Mode())
	case want.IsDir() && exact && run.complaints == "":
		return sameNames(from, to)
	case want.Mode().Type() == fs.ModeSymlink:
		return sameTarget(from, to)
	case !want.Mode().IsRegular():
		return nil
	case got.Size() < want.Size(), exact && got.Size() > want.Size():
		return fmt.Errorf("%s has %d bytes instead of %d", to, got.Size(), want.Size())
	case keepsAttributes && got.ModTime().Unix() != want.ModTime().Unix():
		return fmt.Errorf("%s has the mtime %s instead of %s", to, got.ModTime(), want.ModTime())
	}
	c.files++
	c.bytes += want.Size()
	return sameBytes(from, to, want.Size())
}

// sameNames compares two listings, but for the neighbour's files.
func sameNames(from, to string) error {
	want, err := os.ReadDir(from)
	orPanic(err)
	got, err := os.ReadDir(to)
	got = slices.DeleteFunc(got, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), notePrefix) })
	if err == nil && !slices.EqualFunc(got, want, func(a, b fs.DirEntry) bool { return a.Name() == b.Name() }) {
		return fmt.Errorf("%s lists other names: %d instead of %d", to, len(got), len(want))
	}
	return err
}

func sameTarget(from, to string) error {
	want, err := os.Readlink(from)
	orPanic(err)
	got, err := os.Readlink(to)
	if err == nil && got != want {
		return fmt.Errorf("%s points to %q instead of %q", to, got, want)
	}
	return err
}

func sameBytes(from, to string, size int64) error {
	want, err := digest(from, size)
	orPanic(err)
	got, err := digest(to, size)
	if err == nil && !bytes.Equal(got, want) {
		return fmt.Errorf("%s has other bytes", to)
	}
	return err
}

// digest spares a small machine from holding a large file.
func digest(path string, size int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, io.LimitReader(f, size))
	return sum.Sum(nil), err
}

func TestComparisonExcusesOnlyWhatWasReported(t *testing.T) {
	const setUp = `set -e; cd "$0"; mkdir -p from/d; cd from/d; echo one >f; echo two >g; ln g twin; ln -s f link
		cd "$0"; cp -a from to; cd to/d; `
	for _, c := range []struct {
		damage string
		run    copyRun
		want   string
	}{
		{"touch " + notePrefix, copyRun{"mv", ""}, ""},
		{"touch more", copyRun{"mv", ""}, "other names"},
		{"rm f", copyRun{"rsync", ""}, "no such file"},
		{"echo eno >f", copyRun{"cp", ""}, "other bytes"},
		{"echo >>f", copyRun{"cp", ""}, "5 bytes"},
		{"chmod +x f", copyRun{"tar", ""}, "mode"},
		{"touch -d @1 f", copyRun{"tar", ""}, "mtime"},
		{"ln -sf g link", copyRun{"cp", ""}, "points to"},
		{"rm f", copyRun{"cp", "cannot create 'to/d/f': EIO"}, ""},
		{"rm f", copyRun{"cp", "cannot create 'to/d/g': EIO"}, "no such file"},
		{"rm f", copyRun{"mv", "preserving times for 'to/d': EIO"}, "no such file"},
		{"rm -r ../d", copyRun{"cp", "cannot create directory 'to/d': EIO"}, ""},
		{"rm -r ../d", copyRun{"cp", "cannot create 'to/d/f': EIO"}, "no such file"},
		{": >g", copyRun{"tar", "./d/g: Cannot write"}, ""},
		{"rm f", copyRun{"rsync", "error in file IO"}, ""},
		{": >f", copyRun{"rsync", "error in file IO"}, "0 bytes"},
		{"echo >>f", copyRun{"scribe", ""}, ""},
		{": >f", copyRun{"scribe", ""}, "0 bytes"},
	} {
		dir := t.TempDir()
		if err := runTool("sh", "-c", setUp+c.damage, dir); err != nil {
			t.Fatal(err)
		}
		var result comparison
		result.tree(filepath.Join(dir, "from"), filepath.Join(dir, "to"), c.run)
		if got := strings.Join(result.wrong, "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s after %+v: found %q, want %q", c.damage, c.run, got, c.want)
		}
	}
}
