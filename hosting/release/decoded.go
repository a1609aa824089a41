// This file reads manifests. A deploy needs the same two again and again, and each copy of one with
// 200,000 files takes 40 MB.

package release

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/honeyant/honeyant/api/manifest"
)

// worthFreeing is the number of entries from which a manifest is worth a garbage collection.
const worthFreeing = 10_000

// Decoded remembers the last two manifests by their texts. A nil one remembers nothing. It is safe
// for concurrent use.
type Decoded struct {
	mu   sync.Mutex
	last [2]decodedText // the latest first
}

type decodedText struct {
	sum string
	m   *manifest.Manifest
}

func sumOf(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// decode returns a checked manifest, which the caller must not change.
func (d *Decoded) decode(text []byte) (*manifest.Manifest, error) {
	if d == nil {
		return manifest.Decode(text)
	}
	sum := sumOf(text)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch sum {
	case d.last[0].sum:
	case d.last[1].sum:
		d.last[0], d.last[1] = d.last[1], d.last[0]
	default:
		m, err := manifest.Decode(text)
		if err != nil || len(m.Entries) == 0 { // such as the last line of a StateFile
			return m, err
		}
		d.last[0], d.last[1] = decodedText{sum, m}, d.last[0]
	}
	return d.last[0].m, nil
}

// Forget gives the memory back to the machine at once. An Install in another process may need it.
func (d *Decoded) Forget() {
	if d == nil {
		return
	}
	d.mu.Lock()
	isLarge := slices.ContainsFunc(d.last[:], func(t decodedText) bool { return t.m != nil && len(t.m.Entries) >= worthFreeing })
	clear(d.last[:])
	d.mu.Unlock()
	if isLarge {
		debug.FreeOSMemory()
	}
}

// own returns a decoded manifest, or nil, for a caller that may change it.
func (d *Decoded) own(shared *manifest.Manifest) *manifest.Manifest {
	if d == nil || shared == nil {
		return shared
	}
	m := *shared
	for _, field := range reflect.ValueOf(&m).Elem().Fields() {
		if field.Kind() == reflect.Slice {
			field.Set(reflect.AppendSlice(reflect.Zero(field.Type()), field))
		}
	}
	return &m
}

// Manifest returns the manifest with a sum.
func (s Store) Manifest(sum string) (*manifest.Manifest, error) {
	m, _, err := s.manifestWithText(sum)
	return s.Decoded.own(m), err
}

func (s Store) manifestWithText(sum string) (*manifest.Manifest, []byte, error) {
	text, err := s.manifestText(sum)
	if err != nil {
		return nil, nil, err
	}
	m, err := s.Decoded.decode(text)
	if err != nil {
		return nil, nil, damagedList(err)
	}
	return m, text, nil
}

func damagedList(err error) error {
	return fmt.Errorf("the list of a release's files is damaged; deploy again: %w", err)
}

func (s Store) manifestText(sum string) ([]byte, error) {
	f, err := s.Root.Open(sum)
	if err != nil {
		return nil, fmt.Errorf("the list of a release's files is missing; deploy again: %w", err)
	}
	defer f.Close()
	text, err := readUpTo(f, manifest.MaxManifestBytes)
	if err != nil {
		return nil, damagedList(err)
	}
	return text, nil
}

// readUpTo allocates once. A buffer that doubles would take four times the size of a manifest.
func readUpTo(f *os.File, limit int64) ([]byte, error) {
	var text bytes.Buffer
	if info, err := f.Stat(); err == nil { // else the buffer grows by itself
		text.Grow(int(min(info.Size(), limit)) + bytes.MinRead)
	}
	_, err := text.ReadFrom(io.LimitReader(f, limit))
	return text.Bytes(), err
}

// NoteSums adds the contents that a manifest names to a set. It decodes nothing: a text with that
// sum is as Encode has made it, and a quote within a path is escaped there.
func (s Store) NoteSums(sum string, sums map[string]bool) error {
	text, err := s.manifestText(sum)
	if err != nil {
		return err
	}
	if found := sumOf(text); found != sum {
		return damagedList(fmt.Errorf("%s has the sum %s", sum, found))
	}
	for {
		_, rest, found := bytes.Cut(text, []byte(`,"sum":"`))
		if !found {
			return nil
		}
		var content []byte
		content, text, _ = bytes.Cut(rest, []byte(`"`))
		if !sums[string(content)] {
			sums[string(content)] = true
		}
	}
}
