// This file has what a preparation leaves for the Install, which may run on another machine.

package release

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
)

const (
	// notesFile is in a staging directory, beside the entries.
	notesFile = "notes"
	// maxNotes bounds what is read of it.
	maxNotes = 2 * maxState
)

// notes say what a staging directory has, and what the application's directory had at that time.
type notes struct {
	Release  string          `json:"release"`
	Returned []entry         `json:"returned,omitempty"` // see plan
	Puts     map[string]bool `json:"puts"`               // true for a directory
	// Old has what the plan replaces or removes.
	Old map[string]content `json:"old,omitempty"`
	// Dirs has the directories that may be exchanged, with all directories inside them.
	Dirs map[string]stamp `json:"dirs,omitempty"`
	// Links has the inodes of the files that stay in those. Each is staged as a hard link.
	Links map[string]uint64 `json:"links,omitempty"`
}

// notesOf returns those of a staging directory that has only these entries.
func notesOf(puts []entry) *notes {
	n := &notes{Puts: map[string]bool{}}
	for _, e := range puts {
		n.Puts[e.Path] = e.IsDir()
	}
	return n
}

// place returns where a path is staged. A staged directory has all that is in it, and the others
// lie at the top, under a name that only their path decides.
func (n *notes) place(name string) string {
	top := name
	for dir := path.Dir(top); dir != "."; dir = path.Dir(top) {
		if _, isWhole := n.Dirs[dir]; !isWhole && !n.Puts[dir] {
			break
		}
		top = dir
	}
	sum := sha256.Sum256([]byte(top))
	return hex.EncodeToString(sum[:16]) + name[len(top):]
}

// covers reports whether all entries of a plan are staged. It may have fewer than were prepared.
func (n *notes) covers(p *plan) bool {
	isMissing := func(e entry) bool {
		_, isStaged := n.Puts[e.Path]
		return !isStaged
	}
	return slices.Equal(n.Returned, p.returned) && !slices.ContainsFunc(p.puts, isMissing)
}

func (n *notes) write(staging *os.Root) error {
	text, _ := json.Marshal(n) // strings and numbers cannot fail
	return staging.WriteFile(notesFile, text, 0o600)
}

// openNoted opens a staging directory with its notes. It returns nil for one that was never whole,
// or that is the application's own work. Nothing has been exchanged into either.
func (t *Tree) openNoted(name string) (*os.Root, *notes, error) {
	staging, err := t.openClosed(name)
	if isAbsent(err) || errors.Is(err, errNotClosed) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	n, err := readNotes(staging)
	if n == nil {
		return nil, nil, errors.Join(err, staging.Close())
	}
	return staging, n, nil
}

func readNotes(staging *os.Root) (*notes, error) {
	f, err := openRegular(staging, notesFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxNotes))
	n := &notes{}
	if err != nil || json.Unmarshal(text, n) != nil { // a preparation was cut off while it wrote them
		return nil, err
	}
	for name := range n.Dirs {
		if !fs.ValidPath(name) || name == "." {
			return nil, nil
		}
	}
	return n, nil
}
