package consistency

// A digest does not show where a state came from, and a new epoch hides a missed batch. So each
// replica keeps what is known about it in a file beside its state. The file outlasts a restart, and
// is moved aside together with that state.

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta"
)

const (
	standingName = "standing"
	mostGaps     = 64 // they pile up only while a member is away
)

// replicaState is what is known about a replica apart from its digest.
type replicaState struct {
	Copied   bool `json:"copied,omitempty"`   // from another replica, and not confirmed since
	Odd      bool `json:"odd,omitempty"`      // by the last verdict
	Disputed bool `json:"disputed,omitempty"` // the last verdict named no right digest
	// Gaps are the positions at which it has missed a batch since all members last agreed. The
	// slice is shared, and never changed in place.
	Gaps []gap `json:"gaps,omitempty"`
}

// gap names the last batch before a missing one. A failed proposal leaves the same gap in every
// replica, so only a gap that another replica does not have speaks against one.
type gap struct {
	Epoch uint64 `json:"epoch"`
	Seq   uint64 `json:"seq"`
}

// withGap adds a gap after a position.
func (s replicaState) withGap(at meta.Position) replicaState {
	g := gap{at.Epoch, at.Seq}
	if len(s.Gaps) < mostGaps && !slices.Contains(s.Gaps, g) {
		s.Gaps = append(slices.Clone(s.Gaps), g)
	}
	return s
}

// missedMore reports whether this replica has a gap that the other one does not have.
func (s replicaState) missedMore(other replicaState) bool {
	return slices.ContainsFunc(s.Gaps, func(g gap) bool { return !slices.Contains(other.Gaps, g) })
}

func (s replicaState) equal(other replicaState) bool {
	sameFlags := s.Copied == other.Copied && s.Odd == other.Odd && s.Disputed == other.Disputed
	return sameFlags && slices.Equal(s.Gaps, other.Gaps)
}

// replicaStateFile is the file in the directory of the state.
type replicaStateFile struct {
	fs  vfs.FS
	dir string
}

func (f replicaStateFile) load() (s replicaState, err error) {
	file, err := f.fs.Open(f.fs.PathJoin(f.dir, standingName))
	if errors.Is(err, os.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	raw, err := io.ReadAll(file)
	err = errors.Join(err, file.Close())
	if err != nil {
		return s, err
	}
	err = json.Unmarshal(raw, &s)
	return s, err
}

// save replaces the file atomically and durably.
func (f replicaStateFile) save(s replicaState) error {
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	path := f.fs.PathJoin(f.dir, standingName)
	file, err := f.fs.Create(path+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = file.Write(raw)
	err = errors.Join(err, file.Sync(), file.Close())
	if err != nil {
		return err
	}
	err = f.fs.Rename(path+".new", path)
	if err != nil {
		return err
	}
	return fsutil.Sync(f.fs.OpenDir(f.dir))
}
