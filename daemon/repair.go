package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// Damaged metadata is repaired at the start, while nothing uses it. A running node that finds
// damage leaves a marker and stops (rule 42).

// What the marker damagedFile says.
const (
	markDamaged  = "damaged\n"  // verify all files
	markDiverged = "diverged\n" // the files are sound, but the colony has gone another way

	markOdd       = "odd\n"        // the state differs from that of the other replicas
	markOddLeader = "odd leader\n" // and this node has led with it
)

var (
	errDamaged  = errors.New("the metadata on this machine is damaged; the next start repairs it, or says what to do")
	errDiverged = errors.New("this machine holds changes that the leader has lost")
	errOnlyCopy = errors.New("the metadata on this machine is damaged, and no other machine has all of it")
)

// Repairable reports whether an error from Fault leaves the mounts intact, so that the next daemon
// may take them over.
func Repairable(err error) bool { return errors.Is(err, errDamaged) || errors.Is(err, errOdd) }

// holders are the nodes that keep metadata, according to a map.
type holders struct {
	self   honeyant.Role
	voters int
	others []honeyant.Node
}

func holdersOf(m *honeyant.Map, self honeyant.NodeID) (h holders) {
	if m == nil {
		return h
	}
	for _, one := range m.Nodes {
		if one.State == honeyant.NodeRemoved || one.Role == honeyant.RoleNone {
			continue
		}
		if one.Role == honeyant.RoleVoter {
			h.voters++
		}
		if one.ID == self {
			h.self = one.Role
		} else {
			h.others = append(h.others, one)
		}
	}
	return h
}

func (h holders) soleVoter() bool { return h.self == honeyant.RoleVoter && h.voters == 1 }

// repairer opens this node's copy of the metadata at the start.
type repairer struct {
	self          honeyant.NodeID
	path          string // the node's directory
	dir           config.Layout
	pools         config.Pools
	fs            vfs.FS
	log           *slog.Logger
	damage        *damage
	openCopy      func(last *honeyant.Map) error
	quorumOptions func(*honeyant.Map, raft.StateMachine) raft.Options
	home          *nodeDir
}

// open opens this node's copy of the metadata, and repairs it if need be.
func (rp *repairer) open() error {
	last, err := cluster.LoadMap(rp.dir.MapFile())
	if err == nil && last != nil {
		err = known(rp.dir.MapFile(), wire.LevelOf(last)) // a later format is no damage
	}
	if err != nil {
		return err
	}
	switch mark, _ := os.ReadFile(rp.home.marker(damagedFile)); string(mark) {
	case "":
	case markDiverged:
		lost := rollback(rp.self, fmt.Sprintf("%s had metadata that the leader lacks, and has moved it aside", rp.self))
		if err = noteOffline(rp.home.fs, rp.path, lost); err == nil {
			err = rp.home.moveAside(".diverged-", rp.dir.Raft(), rp.dir.Meta())
		}
	case markOdd, markOddLeader:
		err = rp.moveOddAside(string(mark) == markOddLeader)
	default:
		err = rp.repair(last, true)
	}
	for try := 0; err == nil; try++ {
		if err = rp.openCopy(last); !errors.Is(err, honeyant.Corrupt) {
			break
		}
		rp.log.Error("cannot open the metadata", "error", err)
		if advice := rp.damage.onlyCopy.Load(); advice != nil {
			return honeyant.E("node.Open", honeyant.Corrupt, rp.path, fmt.Errorf("%w. %s", errOnlyCopy, *advice))
		}
		if try == 2 {
			break
		}
		err = rp.repair(last, try == 0)
	}
	if err != nil || rp.damage.onlyCopy.Load() != nil {
		return err
	}
	return rp.home.unmark(damagedFile)
}

// repair moves aside what is damaged, if it can be had again: the state from this node's own log,
// if rebuild allows it, or else everything from the other nodes.
func (rp *repairer) repair(last *honeyant.Map, rebuild bool) error {
	state, err := rp.inspectState()
	if err != nil {
		return err
	}
	log, err := raft.Inspect(rp.quorumOptions(last, noState{}), true)
	torn := errors.Is(err, honeyant.Corrupt)
	if err != nil && !torn {
		return err
	}
	if rebuild && !torn && log.Whole && log.Last >= max(state.applied, 1) {
		if state.sound {
			return nil
		}
		return rp.home.moveAside(".damaged-", rp.dir.Meta())
	}
	h := holdersOf(last, rp.self)
	promoted, err := promotedTo(rp.path)
	if err != nil {
		return err
	}
	if len(h.others) > 0 && promoted == 0 && !(h.soleVoter() && state.solo) {
		return rp.home.moveAside(".damaged-", rp.dir.Raft(), rp.dir.Meta())
	}
	advice := "Nothing was deleted. To go back to the last hourly backup, run `" + howto.WhileStopped(howto.Here, "backup restore") + "`"
	if state.sound && (state.applied > 0 || torn) {
		advice = "Nothing was deleted. To go on with what can still be read, run `" + howto.WhileStopped(howto.Here, "node promote") + "`"
	}
	rp.damage.onlyCopy.Store(&advice)
	return nil
}

// inspectedState is what can be read of a state that may be damaged.
type inspectedState struct {
	sound   bool
	applied uint64
	solo    bool // it is known that the mirror was not in sync
}

func (rp *repairer) inspectState() (s inspectedState, err error) {
	db, err := openDatabase(rp.fs, rp.dir.Meta(), rp.pools, rp.log)
	if err == nil {
		s.applied, _ = db.AppliedIndex()
		r, _ := db.Query(&meta.GetSetting{Name: settingMirror})
		if setting, ok := r.(*meta.SettingReply); ok && s.applied > 0 {
			s.solo = string(setting.Value) != mirrorInSync
		}
		err = errors.Join(db.verify(unpaced), db.Close())
	}
	if s.sound = err == nil; errors.Is(err, honeyant.Corrupt) {
		rp.log.Error("the metadata is damaged", "error", err)
		return s, nil
	}
	return s, err
}
