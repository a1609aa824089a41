// This file has what a preparation leaves for the Install, which may run on another machine.

package release

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
)

const (
	// notesFile is in a staging directory, beside the entries.
	notesFile = "notes"
	// maxNotes bounds what is read of it.
	maxNotes = 2 * maxState
	// shelfSize is after how many entries the next directory begins. A machine takes the leases on
	// 1,024 neighbours at a time, and could not keep those of a directory that had all.
	shelfSize = 512
)

// notes say what a staging directory has, and what the application's directory had at that time.
type notes struct {
	Release  string          `json:"release"`
	Returned []entry         `json:"returned,omitempty"` // see plan
	Puts     map[string]bool `json:"puts"`               // true for a directory
	// Shelves has, by their later directory, where entries wait. Without one, that is the top.
	Shelves map[string]string `json:"shelves,omitempty"`
	// Spreads has the number of shelves of each directory whose entries need several.
	Spreads map[string]int `json:"spreads,omitempty"`
}

// oldFile follows the notes, for each file that the plan replaces or removes.
type oldFile struct {
	Path string `json:"path"`
	content
}

// notesOf returns those of a staging directory that has only these entries.
func notesOf(puts []entry) *notes {
	n := &notes{Puts: map[string]bool{}, Shelves: map[string]string{}, Spreads: map[string]int{}}
	for _, e := range puts {
		n.Puts[e.Path] = e.IsDir()
	}
	counts, before := map[string]int{}, 0
	for _, name := range topmost(puts) {
		counts[path.Dir(name)]++
	}
	for _, dir := range slices.Sorted(maps.Keys(counts)) {
		if counts[dir] > shelfSize {
			n.Spreads[dir] = counts[dir]/shelfSize + 1
			n.Shelves[dir] = "wide" + strconv.Itoa(len(n.Spreads))
			continue
		}
		if before >= shelfSize {
			n.Shelves[dir] = strconv.Itoa(before / shelfSize)
		}
		before += counts[dir]
	}
	return n
}

// place returns where a path is staged. A staged directory has all that is in it, and the others
// lie on a shelf, under a name that only their path decides.
func (n *notes) place(name string) string {
	top := name
	for dir := path.Dir(top); dir != "." && n.Puts[dir]; dir = path.Dir(top) {
		top = dir
	}
	sum := sha256.Sum256([]byte(top))
	return path.Join(n.shelf(top), hex.EncodeToString(sum[:16])) + name[len(top):]
}

// shelf returns that of a topmost entry, or "". Neighbours in a listing share one.
func (n *notes) shelf(name string) string {
	dir := path.Dir(name)
	if n.Spreads[dir] < 2 {
		return n.Shelves[dir]
	}
	return fmt.Sprint(n.Shelves[dir], "-", cookieOf(name)/(math.MaxInt64/uint64(n.Spreads[dir])+1))
}

// covers reports whether all entries of a plan are staged. It may have fewer than were prepared.
func (n *notes) covers(p *plan) bool {
	isMissing := func(e entry) bool {
		_, isStaged := n.Puts[e.Path]
		return !isStaged
	}
	return slices.Equal(n.Returned, p.returned) && !slices.ContainsFunc(p.puts, isMissing)
}

// write adds what is known of some old files. They get a line each, so that none waits in memory.
func (n *notes) write(staging *os.Root, old []string, digests *Digests) error {
	f, err := staging.OpenFile(notesFile, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, stateBuffer)
	lines := json.NewEncoder(w)
	_ = lines.Encode(n) // Flush returns the first error
	for _, name := range old {
		if c, isKnown := digests.load(name); isKnown {
			_ = lines.Encode(oldFile{name, c})
		}
	}
	return errors.Join(w.Flush(), f.Close())
}

// readNotes returns those of the staging directory, unless that is the application's own work.
// It learns the sums that they have.
func (t *Tree) readNotes() (*notes, error) {
	staging, err := t.openClosed(stagingDir)
	if err != nil {
		return nil, err
	}
	defer staging.Close()
	f, err := openRegular(staging, notesFile)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	n, lines := &notes{}, json.NewDecoder(bufio.NewReaderSize(io.LimitReader(f, maxNotes), stateBuffer))
	err = lines.Decode(n)
	for err == nil && lines.More() {
		var old oldFile
		if err = lines.Decode(&old); err == nil {
			t.Digests.store(old.Path, old.content)
		}
	}
	return n, err
}
