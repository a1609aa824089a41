// This file records, in the application's directory, every release of which that may hold a file.
// So each snapshot and copy has a matching record. The application can rewrite the record, so an
// Install creates nothing on its word alone.

package release

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"syscall"

	"github.com/honeyant/honeyant/api/manifest"
)

const (
	// StateFile has a line with the sum of the installed release, and then its manifest. During an
	// Install, that line is empty, and several manifests follow. The last line has the paths.
	StateFile = manifest.StateFile
	// stagingDir has what is about to be renamed into place.
	stagingDir = ".release.new"
	// maxState bounds what is read of a file that the application could replace.
	maxState = 4 * manifest.MaxManifestBytes
	// stateBuffer joins the lines of a small file into one write, since each write is a request.
	stateBuffer = 1 << 20
)

// Installed returns the sum of the release that a directory has whole, or "".
func Installed(dir *os.Root) (string, error) {
	f, err := openRegular(dir, StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	return manifest.ReadInstalled(f)
}

// openRegular waits for no FIFO that the application has put in a file's place.
func openRegular(dir directory, name string) (*os.File, error) {
	f, err := dir.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is no regular file; remove it", f.Name())
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// state tells the files of releases from the application's.
type state struct {
	releases map[string]*manifest.Manifest // by their sums
	texts    map[string][]byte             // of those
	isCutOff bool                          // an Install has begun to change the directory, and has not ended
	paths
}

// paths are the application's, although a release names them.
type paths struct {
	Own  []string `json:"own,omitempty"`  // it had these first, with the same content
	Kept []string `json:"kept,omitempty"` // it has another content, so each Install looks again
	// First says that no Install has ended yet, so any file of the releases may be missing.
	First bool `json:"first,omitempty"`
	// Bringing has the databases of which an Install that was cut off may have put only some files.
	Bringing []string `json:"bringing,omitempty"`
}

func newState() state {
	return state{releases: map[string]*manifest.Manifest{}, texts: map[string][]byte{}}
}

// readState skips what is damaged. Files that no manifest explains count as the application's, so
// that loses nothing.
func (t *Tree) readState() (state, error) {
	known := newState()
	f, err := openRegular(t.Dir, StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		known.First = true
		return known, nil
	}
	if err != nil {
		return known, err
	}
	defer f.Close()
	text, err := readUpTo(f, maxState)
	if err != nil {
		return known, err
	}
	for line := range bytes.Lines(text) {
		line = bytes.TrimRight(line, "\r\n")
		known.isCutOff = known.isCutOff || len(line) == 0
		if m, err := t.Store.Decoded.decode(line); err == nil && len(m.Entries) > 0 {
			sum := sumOf(line)
			known.releases[sum], known.texts[sum] = m, line
			continue
		}
		_ = json.Unmarshal(line, &known.paths) // the first line is no JSON
	}
	alone := known.isCutOff && len(known.releases) == 1 // 0.7.0 does not note that
	known.First = known.First || alone || len(known.releases) == 0
	return known, nil
}

func (t *Tree) writeState(installed string, texts map[string][]byte, own paths) error {
	last, _ := json.Marshal(own) // strings cannot fail
	lines := append(slices.AppendSeq([][]byte{[]byte(installed)}, maps.Values(texts)), last)
	staging, err := holdDir(t.Dir, stagingDir)
	if err != nil {
		return err
	}
	defer staging.close()
	return Durably(t.Dir, func() error {
		const next = "state"
		err := t.create(staging, next, 0o644, func(f *os.File) error {
			w := bufio.NewWriterSize(f, stateBuffer)
			for _, line := range lines {
				_, _ = w.Write(line) // Flush returns the first error
				_ = w.WriteByte('\n')
			}
			return errors.Join(w.Flush(), f.Sync())
		})
		if err != nil {
			return err
		}
		return t.Dir.Rename(stagingDir+"/"+next, StateFile)
	})
}
