// This file finds out what is at a path, and reads a file again only if it has changed.

package release

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// clockTick is the longest time within which a file can change twice and keep its ctime.
const clockTick = 20 * time.Millisecond

// stamp changes with each write to a file. A program can set the mtime back, but not the ctime.
type stamp struct {
	Ino   uint64 `json:"ino"`
	Size  int64  `json:"size,omitempty"`
	Mtime int64  `json:"mtime"`
	Ctime int64  `json:"ctime"`
}

func stampOf(info fs.FileInfo) stamp {
	st := info.Sys().(*syscall.Stat_t)
	return stamp{st.Ino, st.Size, st.Mtim.Nano(), st.Ctim.Nano()}
}

// isSettled reports whether the next change is sure to give another stamp.
func (s stamp) isSettled() bool { return time.Since(time.Unix(0, s.Ctime)) >= clockTick }

// content is what a file had while it had a stamp.
type content struct {
	Stamp stamp  `json:"stamp"`
	Sum   string `json:"sum"`
}

// Digests remembers the sums of an application's files that have been read. It has none of a
// database, which a program may change through a mapping without a new stamp.
type Digests struct{ byPath[content] }

// look returns what is at a path, or nil. It reads a file only if a release has one of that size.
func (p *plan) look(name string) (*entry, error) {
	found, _, err := p.lookAt(p.dir, name, name)
	return found, err
}

// lookAt is look for a path that is called at in dir. It also tells whether it has found a file
// that is known to be no database.
func (p *plan) lookAt(dir directory, at, name string) (found *entry, isPlain bool, _ error) {
	if name == source.EnvFile {
		first, err := head(dir, at, len(source.EnvFileHead))
		if string(first) == source.EnvFileHead || err != nil { // it has only stood in for the project's own
			return nil, false, err
		}
	}
	found, info, err := inspect(dir, at)
	if found == nil || err != nil {
		return nil, false, err
	}
	found.Path = name
	hasSize := func(e entry) bool { return e.Sum != foreign && e.Size == info.Size() }
	versions := p.versions(name)
	if !info.Mode().IsRegular() || !slices.ContainsFunc(versions, hasSize) {
		return found, false, nil
	}
	now := stampOf(info)
	if known, isKnown := p.digests.load(name); isKnown && known.Stamp == now {
		found.Sum, found.Size = known.Sum, now.Size
		return found, true, nil
	}
	isSettled := now.isSettled()
	isSigned, err := digest(dir, at, found)
	if i := slices.IndexFunc(versions, found.SameContent); i >= 0 {
		found.Sum = versions[i].Sum // it takes no further memory
	}
	if err == nil && isSettled && !isSigned {
		p.digests.store(name, content{Stamp: now, Sum: found.Sum})
	}
	return found, !isSigned, err
}

// lookAhead lists directories and looks at paths side by side. It leaves failures to lookOnce.
func (p *plan) lookAhead(names []string) {
	names = slices.DeleteFunc(slices.Clone(names), p.data.named.Covers)
	_ = forEach(context.Background(), runsOf(names, inListing), func(run []string) error {
		parent := path.Dir(run[0])
		dir, err := holdDir(p.dir, parent)
		if err != nil {
			return nil
		}
		defer dir.close()
		_, _ = p.data.list(parent) // first, since a listing gives the kernel the attributes too
		for _, name := range run {
			found, isPlain, err := p.lookAt(dir, path.Base(name), name)
			if err != nil {
				continue
			}
			p.seen.store(name, found)
			if isPlain || found == nil || found.Sum == "" {
				p.data.signed.store(name, false)
			} else if is, err := hasSignature(dir, path.Base(name)); err == nil {
				p.data.signed.store(name, is)
			}
		}
		return nil
	})
}

func (p *plan) lookOnce(name string) (*entry, error) {
	if found, seen := p.seen.take(name); seen {
		return found, nil
	}
	return p.look(name)
}

// describe returns what is at a path, or nil.
func describe(dir directory, name string, worthReading func(size int64) bool) (*entry, error) {
	e, info, err := inspect(dir, name)
	if e != nil && info.Mode().IsRegular() && worthReading(info.Size()) {
		_, err = digest(dir, name, e)
	}
	return e, err
}

// inspect is describe without reading, so each file is foreign.
func inspect(dir directory, name string) (*entry, fs.FileInfo, error) {
	info, err := dir.Lstat(name)
	if isAbsent(err) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	e := &entry{Path: name, Mode: info.Mode().Perm()}
	switch {
	case info.IsDir():
	case info.Mode().Type() == fs.ModeSymlink:
		e.Mode = 0
		e.Target, err = dir.Readlink(name)
	default:
		e.Sum = foreign
	}
	return e, info, err
}

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// digest gives an entry the sum and size of a file, and reports whether it begins as a database.
func digest(dir directory, name string, e *entry) (isSigned bool, _ error) {
	f, err := openRegular(dir, name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	first, err := io.ReadAll(io.LimitReader(f, spec.SignatureBytes))
	if err != nil {
		return false, err
	}
	e.Sum, e.Size, err = manifest.Digest(io.MultiReader(bytes.NewReader(first), f))
	return spec.HasDatabaseSignature(first), err
}
