package webdav

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
)

// listPiece is how many names are looked at in one step.
const listPiece = 1000

// longList is from how many entries on a list of all properties leaves out what clients have set:
// each file would be asked for it.
const longList = 10_000

// listing is the directory of a PROPFIND. Package webdav wants all entries at once, so it answers
// the request again for each piece, and the answers are joined.
type listing struct {
	dir     *os.File
	entries map[string]info // of this piece
	more    bool
	again   bool // the answer's beginning, which was sent with the first piece, is being written
}

// drops reports whether the joined answer leaves a write out. Package webdav writes the end of its
// document on its own.
func (l *listing) drops(p []byte) bool { return l.again || l.more && string(p) == "</D:multistatus>" }

// openList opens the directory of a PROPFIND while a refusal can still be sent.
func (t *tree) openList() error {
	i, err := t.stat(t.name)
	if err != nil || !i.IsDir() || t.r.Header.Get("Depth") == "0" {
		return nil // package webdav meets the same error
	}
	if t.list.dir, err = t.root.OpenDir(t.name); err != nil {
		return Explain(err)
	}
	return nil
}

func (l *listing) close() {
	if l.dir != nil {
		l.dir.Close()
	}
}

// Readdir lists a directory without what clients cannot use: a piece for PROPFIND, all for COPY.
func (n *node) Readdir(int) ([]os.FileInfo, error) {
	if n.t.r.Method == "COPY" {
		return n.names()
	}
	shown, err := n.t.nextPiece()
	if err != nil && err != io.EOF {
		n.t.list.more = true                                     // half a list must not look whole
		return nil, failure(err, http.StatusInternalServerError) // package webdav skips a PathError
	}
	n.t.list.more, n.t.list.again = err == nil, false
	return shown, nil
}

func (t *tree) nextPiece() (shown []os.FileInfo, err error) {
	l := &t.list
	first := l.entries == nil
	if shown, err = t.piece(l.dir, t.name); first && err == nil && t.everything {
		t.liveOnly, err = t.isLong()
	}
	l.entries = make(map[string]info, len(shown))
	for _, i := range shown {
		l.entries[i.Name()] = info{i}
	}
	return shown, err
}

// isLong counts the names of the request's directory.
func (t *tree) isLong() (bool, error) {
	dir, err := t.root.OpenDir(t.name)
	if err != nil {
		return false, err
	}
	defer dir.Close()
	for count := 0; count <= longList; {
		names, err := dir.Readdirnames(listPiece)
		if err == io.EOF {
			return false, nil
		} else if err != nil {
			return false, err
		}
		count += len(names)
	}
	return true, nil
}

// piece returns the next entries, and io.EOF with the last ones.
func (t *tree) piece(dir *os.File, name string) (shown []os.FileInfo, err error) {
	for len(shown) < listPiece && err == nil {
		var some []os.FileInfo
		some, err = dir.Readdir(listPiece - len(shown))
		for _, i := range some {
			i, err := t.usable(dir, path.Join(name, i.Name()), i)
			if err != nil {
				return nil, err
			}
			if i != nil {
				shown = append(shown, i)
			}
		}
		err = cmp.Or(t.Step(), err)
	}
	return shown, err
}

// usable returns what an entry leads to, or nil if clients have no use for it.
func (t *tree) usable(dir *os.File, name string, i os.FileInfo) (_ os.FileInfo, err error) {
	if !t.root.Shows(dir, i.Name()) {
		t.root.RemoveStale(name)
		return nil, nil
	}
	if i.Mode()&fs.ModeSymlink != 0 {
		if i, err = t.root.Stat(name); err != nil {
			return nil, nil // it leads nowhere, or out
		}
		if i.IsDir() && t.r.Method == "COPY" { // a few that lead in circles would fill the disk
			return nil, &Failure{http.StatusForbidden, fmt.Errorf("%s is a symlink to a directory, which only the machines of the colony copy", name)}
		}
	}
	if t.made != nil && os.SameFile(i, t.made) || !i.IsDir() && !i.Mode().IsRegular() {
		return nil, nil
	}
	return i, nil
}

// named is an entry of a COPY, of which package webdav wants only the name.
type named struct {
	os.FileInfo
	name string
}

func (n named) Name() string { return n.name }

// nameCost is the memory of an entry of a COPY besides its name.
const nameCost = 64

func (n *node) names() (all []os.FileInfo, err error) {
	for err = n.open(); err == nil; {
		var some []os.FileInfo
		some, err = n.t.piece(n.f, n.name)
		for _, i := range some {
			if err := n.t.memory.Take(nameCost + len(i.Name())); err != nil {
				return nil, err
			}
			n.cost += nameCost + len(i.Name())
			all = append(all, named{name: i.Name()})
		}
	}
	if err != io.EOF {
		return nil, err
	}
	return all, nil
}
