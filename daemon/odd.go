package daemon

// A replica that a comparison has found to be odd leaves a marker and stops. Its next start moves
// the log and the state aside, and the leader refills it. Only a person deletes the old copy.

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
)

const (
	oddSuffix      = ".odd-"
	disputedSuffix = ".disputed-"
	// A replica that is odd again after so many refills in a day stays as it is. More copies
	// would only fill its disk.
	mostRefills = 3
)

var (
	errOdd       = errors.New("the metadata on this machine differs from that of the others; the next start moves it aside and fetches theirs")
	errOddLeader = fmt.Errorf("%w", errOdd)
)

// replicaHost is the consistency.Host of a node.
type replicaHost struct{ node *Node }

func (h replicaHost) Call(ctx context.Context, id honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	return h.node.colony.Call(ctx, id, m, req)
}

func (h replicaHost) Position() meta.Position { return h.node.database.Position() }

func (h replicaHost) Leader() honeyant.NodeID {
	id, _ := h.node.quorum.Leader()
	return id
}

func (h replicaHost) Referee() *consistency.Referee { return h.node.leadership.currentReferee() }

func (h replicaHost) RenewSnapshot() error { return h.node.quorum.Snapshot() }

func (h replicaHost) Refill(led bool) error {
	copies := h.node.home.oddCopies()
	if len(copies) >= mostRefills && time.Since(copies[len(copies)-mostRefills].At) < 24*time.Hour {
		return honeyant.E("node.Refill", honeyant.Conflict, "", fmt.Errorf("%d refills in a day have not helped", mostRefills))
	}
	if led {
		h.node.damage.fail(errOddLeader)
	} else {
		h.node.damage.fail(errOdd)
	}
	return nil
}

// moveOddAside makes room for a refill, unless a person has promoted this node since the verdict.
func (rp *repairer) moveOddAside(led bool) error {
	promoted, err := promotedTo(rp.path)
	if err != nil || promoted != 0 {
		return err
	}
	if led {
		detail := fmt.Sprintf("%s led with metadata that differed from that of the others; its changes may have damaged files, so run honeyant fsck", rp.self)
		err = noteOffline(rp.home.fs, rp.path, rollback(rp.self, detail))
	}
	if err != nil {
		return err
	}
	return rp.home.moveAside(oddSuffix, rp.dir.Raft(), rp.dir.Meta())
}

// beforeRestore prepares for a snapshot that replaces the state. A state that differs from the
// sender's may be the only sound one, so a checkpoint of it stays.
func (d *database) beforeRestore() error {
	if d.replica == nil {
		return nil
	}
	if d.replica.Contested() {
		path := d.dir + asideSuffix(disputedSuffix)
		err := d.State.Checkpoint(path)
		if err == nil {
			err = fsutil.Sync(d.o.FS.OpenDir(filepath.Dir(path)))
		}
		if err != nil {
			return err
		}
		d.o.Log.Warn("the leader's metadata replaces a version that differs from it; that version is kept", "path", path)
	}
	return d.replica.Replacing()
}

// oddCopies lists the odd states that were moved aside and are still there, the oldest first.
func (h *nodeDir) oddCopies() []alerts.OddCopy {
	names, _ := h.fs.List(h.path) // a disk that fails has its own alert
	slices.Sort(names)
	var copies []alerts.OddCopy
	for _, name := range names {
		stamp, odd := strings.CutPrefix(name, filepath.Base(h.dir.Meta())+oddSuffix)
		at, err := time.Parse(asideTime, stamp)
		if odd && err == nil {
			copies = append(copies, alerts.OddCopy{Path: filepath.Join(h.path, name), At: at})
		}
	}
	return copies
}

func (h *nodeDir) newestOddCopy() alerts.OddCopy {
	copies := h.oddCopies()
	if len(copies) == 0 {
		return alerts.OddCopy{}
	}
	return copies[len(copies)-1]
}
