// This file records the paths that any release has deployed, so that a file which outlives its
// release is not served as an upload. A path counts as new only if that list and the live manifest
// could both be read whole.

package manifest

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/fnv"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/private"
)

const (
	// BroughtFile is the name of the list in an application's store.
	BroughtFile = "brought"
	hashSize    = 8
)

// ErrNoList means that the list is damaged.
var ErrNoList = errors.New("the list of deployed files is damaged")

// Brought has a hash for each path that a release has brought, and that looks like an upload. A
// collision only hides a file.
type Brought []uint64

func hashOfPath(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(strings.ToLower(name)))
	return h.Sum64()
}

// Add notes a file. Call Sorted afterwards.
func (b *Brought) Add(name string) {
	if private.MayBeUpload(name) {
		*b = append(*b, hashOfPath(name))
	}
}

// Sorted returns the list in the form that the other methods need.
func (b Brought) Sorted() Brought {
	slices.Sort(b)
	return slices.Compact(b)
}

// IsNew reports whether no release has brought a path of the application.
func (b Brought) IsNew(name string) bool {
	_, found := slices.BinarySearch(b, hashOfPath(name))
	return !found && private.MayBeUpload(name)
}

// Encode returns the list as a file.
func (b Brought) Encode() (text []byte) {
	for _, hash := range b {
		text = binary.BigEndian.AppendUint64(text, hash)
	}
	return text
}

// ReadBrought returns the list of a store.
func ReadBrought(store *os.Root) (b Brought, _ error) {
	text, err := store.ReadFile(BroughtFile)
	if err != nil {
		return nil, err
	}
	if len(text)%hashSize != 0 {
		return nil, ErrNoList
	}
	for hash := range slices.Chunk(text, hashSize) {
		b = append(b, binary.BigEndian.Uint64(hash))
	}
	return b.Sorted(), nil
}

// LoadBrought returns the list of a store with the files of the live manifest, since a deploy by an
// older program adds nothing to the list.
func LoadBrought(storeDir, live string) (Brought, error) {
	store, err := os.OpenRoot(storeDir)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	b, err := ReadBrought(store)
	if err != nil {
		return nil, err
	}
	f, err := store.Open(live)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := b.addManifest(io.LimitReader(f, MaxManifestBytes)); err != nil {
		return nil, err
	}
	return b.Sorted(), nil
}

// addManifest holds one entry at a time, since a gateway may have little memory.
func (b *Brought) addManifest(manifest io.Reader) error {
	d := json.NewDecoder(manifest)
	for _, want := range []json.Token{json.Delim('{'), "entries", json.Delim('[')} {
		got, err := d.Token()
		if got != want {
			return errors.Join(ErrNoList, err)
		}
	}
	for d.More() {
		var e Entry
		if err := d.Decode(&e); err != nil {
			return err
		}
		b.Add(e.Path)
	}
	_, err := d.Token()
	return err
}
