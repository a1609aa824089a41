package snapshot

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// Version describes a file or directory in one snapshot.
type Version struct {
	Snapshot string    `json:"snapshot"`
	Began    time.Time `json:"began"`    // of the snapshot
	Modified time.Time `json:"modified"` // of the file or directory
	Dir      bool      `json:"dir,omitempty"`
	Size     uint64    `json:"size"` // in bytes; 0 for a directory
}

// version is a snapshot and the attributes of a path in it.
type version struct {
	found
	what honeyant.Attr
}

// Versions lists the versions of a path in all snapshots, oldest first. The path need not exist any
// more.
func (k *Manager) Versions(ctx context.Context, path string) ([]Version, error) {
	_, all, err := k.all(ctx)
	if err != nil {
		return nil, err
	}
	there, err := k.having(ctx, clean(path), all)
	if err != nil {
		return nil, err
	}
	list := make([]Version, len(there))
	for n, v := range there {
		list[n] = Version{Snapshot: v.Name, Began: v.Began, Modified: forJSON(v.what.Mtime), Dir: v.what.IsDir()}
		if !v.what.IsDir() {
			list[n].Size = v.what.Size
		}
	}
	return list, nil
}

// forJSON moves a time into the years 1 to 9999, in any zone. A file may have any other.
func forJSON(t honeyant.Time) time.Time {
	first := time.Time{}.Unix()
	last := time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC).Unix()
	t.Sec = min(max(t.Sec, first), last)
	return t.Std()
}

// having returns the snapshots in all that contain the clean path at.
func (k *Manager) having(ctx context.Context, at string, all []found) (there []version, err error) {
	if inSnapshots(at) {
		return nil, honeyant.E("", honeyant.Invalid, at, errors.New("say where it was, not where a snapshot keeps it: honeyant restore PATH@SNAPSHOT"))
	}
	for _, f := range all {
		if !f.ready() || f.Path != "/" && f.Path != at && !strings.HasPrefix(at, f.Path+"/") {
			continue
		}
		a, err := k.walk(ctx, at, f.ino)
		if errors.Is(err, honeyant.NotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		there = append(there, version{found: f, what: a})
	}
	return there, nil
}
