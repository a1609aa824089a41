package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// Promotion describes a node that is about to be forced to be the only voter.
type Promotion struct {
	Node        honeyant.NodeID
	Role        honeyant.Role
	Incarnation uint32          // the present one, as far as known here
	Others      []honeyant.Node // voters and learners of the last known map, but this node
	InSync      bool            // the last leader said that this mirror has everything
	MirrorKnown bool

	known   *honeyant.Map // the last one, for the names of machines
	past    raft.LogLoss
	damaged bool // its log is
}

// Plan describes the consequences for the operator.
func (p *Promotion) Plan() string {
	var b strings.Builder
	fmt.Fprintf(&b, "This machine, %s, will be the only metadata voter of the colony.\n", nameOf(p.known, p.Node))
	for _, o := range p.Others {
		fmt.Fprintf(&b, "%s (%s, %s, a %s) will be cut off: if it is alive, stop it now. It must not go on with its old metadata, and will refuse to.\n", o.ID, o.Name, o.Address, o.Role)
	}
	// What is known of a mirror outlasts the time of two machines. Among more voters, any may lag.
	mirrored := p.MirrorKnown && p.voters() < 3
	switch {
	case p.past.Ahead != 0:
		fmt.Fprintf(&b, "WARNING: this machine went back in time. The changes that only %s has WILL BE LOST. To keep them, promote that machine instead.", nameOf(p.known, p.past.Ahead))
	case p.past.Refilling:
		b.WriteString("WARNING: this machine lost its metadata and was only partly refilled. The rest WILL BE LOST. Promote another machine if you can.")
	case p.damaged:
		b.WriteString("WARNING: the log of this machine is damaged. The changes that cannot be read any more WILL BE LOST.")
	case mirrored && p.InSync:
		b.WriteString("At the last contact, this machine had all acknowledged metadata. Files stored only on the other machine will be unreadable. If that machine has served alone since then (its status said degraded), those changes WILL BE LOST.")
	case mirrored:
		b.WriteString("WARNING: the other machine continued without this one (status said degraded). All changes since then WILL BE LOST.")
	default:
		b.WriteString("Changes that a quorum acknowledged without this machine WILL BE LOST.")
	}
	return b.String()
}

var errSuperseded = errors.New("another machine was promoted, and the metadata here is older. Start this machine, so that it rejoins. " +
	"If the other machine is lost, run `honeyant backup restore`")

// InspectPromotion examines a node directory. Its daemon must be stopped.
func InspectPromotion(path string, parts Parts) (*Promotion, error) {
	dir, err := config.OpenDir(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	if _, superseded := supersededBy(path); superseded {
		return nil, honeyant.E("node.Promote", honeyant.Stale, path, errSuperseded)
	}
	parts = parts.withDefaults()
	id, err := parts.unlock(dir)
	if err != nil {
		return nil, err
	}
	m, err := cluster.LoadMap(dir.MapFile())
	if err != nil {
		return nil, err
	}
	if m == nil {
		return nil, honeyant.E("node.Promote", honeyant.Invalid, path, errors.New("this machine never heard of its colony; there is nothing to promote"))
	}
	p := &Promotion{Node: id.Self(), Incarnation: m.Incarnation, known: m}
	for _, one := range m.Nodes {
		if one.ID == id.Self() {
			p.Role = one.Role
		} else if one.Role != honeyant.RoleNone && one.State != honeyant.NodeRemoved {
			p.Others = append(p.Others, one)
		}
	}
	stored, err := raft.Inspect(raft.Options{Dir: dir.Raft(), Self: p.Node, FSM: noState{}, FS: parts.FS, Log: slog.New(slog.DiscardHandler)}, false)
	if p.past, p.damaged = stored.Past, errors.Is(err, honeyant.Corrupt); err != nil && !p.damaged {
		return nil, err
	}
	if p.Role == honeyant.RoleNone && stored.Incarnation == 0 { // the map may be a little older than the log
		return nil, honeyant.E("node.Promote", honeyant.Invalid, id.Self().String(), errors.New("this machine kept no metadata; run it on one that was a voter or a learner"))
	}
	p.Incarnation = max(p.Incarnation, uint32(stored.Incarnation))
	applied, err := p.readMirror(dir, parts)
	if err == nil && applied == 0 && stored.Last == 0 && !p.damaged {
		err = honeyant.E("node.Promote", honeyant.NotExist, path, errors.New("this machine has lost its metadata; promote another one, or run `honeyant backup restore`"))
	}
	p.damaged = p.damaged || applied > stored.Last
	return p, err
}

// voters counts those of the last known map.
func (p *Promotion) voters() (count int) {
	for _, one := range append([]honeyant.Node{{Role: p.Role}}, p.Others...) {
		if one.Role == honeyant.RoleVoter {
			count++
		}
	}
	return count
}

// noState allows opening a log without a state machine.
type noState struct{ raft.StateMachine }

// readMirror looks up what the leader last committed about its mirror, and the incarnation of the
// state. It returns how far the state has come.
func (p *Promotion) readMirror(dir *config.Dir, parts Parts) (applied uint64, err error) {
	db, err := openDatabase(parts.FS, dir.Meta(), config.PoolsFor(0), slog.New(slog.DiscardHandler))
	if err != nil {
		return 0, err
	}
	defer db.Close()
	r, err := db.Query(&meta.GetSetting{Name: settingMirror})
	if err != nil {
		return 0, err
	}
	members, err := db.Query(&meta.ListNodes{})
	if err != nil {
		return 0, err
	}
	if list, ok := members.(*meta.MapReply); ok {
		p.Incarnation = max(p.Incarnation, list.Map.Incarnation)
	}
	if s, ok := r.(*meta.SettingReply); ok && len(s.Value) > 0 {
		p.MirrorKnown, p.InSync = true, string(s.Value) == mirrorInSync
	}
	return db.AppliedIndex()
}

// Promote makes the node in path the only voter, with all of its log. The daemon must be
// stopped. Interrupted, it can be repeated.
func Promote(path string, parts Parts) error {
	parts = parts.withDefaults()
	p, err := InspectPromotion(path, parts)
	if err != nil {
		return err
	}
	dir, err := config.OpenDir(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	if _, err := parts.unlock(dir); err != nil {
		return err
	}
	log := slog.New(slog.DiscardHandler)
	if err := noteOffline(parts.FS, path, p.losses()...); err != nil {
		return err
	}
	// The marker comes first: from now on the node raises the incarnation before it serves. One
	// that is there already keeps its number: that promotion was interrupted.
	to, err := promotedTo(path)
	if err == nil && to == 0 {
		to = p.Incarnation + 1
		err = markPromoted(path, to)
	}
	if err != nil {
		return err
	}
	db, err := openDatabase(parts.FS, dir.Meta(), config.PoolsFor(0), log)
	if err != nil {
		return err
	}
	o := raft.Options{Dir: dir.Raft(), Self: p.Node, FSM: db, FS: parts.FS, Log: log}
	if p.damaged {
		err = salvage(o, uint64(to))
	} else {
		err = raft.ForceSingle(o, uint64(to))
	}
	return errors.Join(err, db.Flush(), db.Close())
}

// salvage promotes a node with what can be read of its log, or else with its state alone. The
// damaged log is kept.
func salvage(o raft.Options, incarnation uint64) error {
	if _, err := vfs.Clone(o.FS, o.FS, o.Dir, o.Dir+asideSuffix(".damaged-"), vfs.CloneSync); err != nil {
		return honeyant.E("node.Promote", honeyant.Internal, o.Dir, err)
	}
	err := raft.ForceSingle(o, incarnation)
	if !errors.Is(err, honeyant.Corrupt) {
		return err
	}
	if err := o.FS.RemoveAll(o.Dir); err != nil {
		return honeyant.E("node.Promote", honeyant.Internal, o.Dir, err)
	}
	return raft.ForceSingle(o, incarnation)
}

func dirMarker(path, name string) string { return filepath.Join(path, name) }

// markPromoted durably records the incarnation that the node must reach before it serves.
func markPromoted(path string, to uint32) error {
	return config.WriteFile(dirMarker(path, promotedFile), []byte(strconv.FormatUint(uint64(to), 10)+"\n"), 0o600)
}

// promotedTo returns the incarnation of an unfinished promotion, or 0.
func promotedTo(path string) (uint32, error) {
	text, err := os.ReadFile(dirMarker(path, promotedFile))
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, honeyant.E("node.Promote", honeyant.Internal, promotedFile, err)
	}
	to, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32)
	if err != nil {
		return 0, honeyant.E("node.Promote", honeyant.Corrupt, promotedFile, err)
	}
	return uint32(to), nil
}

// supersededBy reports whether the node has stopped for a later incarnation, and for which.
func supersededBy(path string) (incarnation uint32, ok bool) {
	text, err := os.ReadFile(dirMarker(path, supersededFile))
	number, _ := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32) // 0 if unknown
	return uint32(number), err == nil
}

// restoring reports whether raise has yet to begin a new incarnation.
func (n builder) restoring() bool {
	to, err := promotedTo(n.path)
	return err != nil || to != 0
}

// raise begins a new incarnation in the metadata if this node was promoted, before anybody is
// served (rule 4). The log is of that incarnation since the promotion itself.
func (n builder) raise(ctx context.Context) error {
	to, err := promotedTo(n.path)
	if err != nil || to == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, foundDeadline)
	defer cancel()
	if err := n.waitLeading(ctx); err != nil {
		return err
	}
	for {
		list, err := meta.Do(ctx, n.leader.Direct(), &meta.ListNodes{})
		if err != nil {
			return err
		}
		if list.Map.Incarnation >= to {
			break
		}
		if _, err := meta.Do(ctx, n.leader.Direct(), &meta.RaiseIncarnation{From: list.Map.Incarnation}); err != nil {
			return err
		}
	}
	n.tracker.Refresh()
	if err := n.saveRaisedMap(ctx); err != nil {
		return err
	}
	n.log.Warn("this node was promoted: the colony has a new incarnation", "incarnation", to)
	return n.home.unmark(promotedFile)
}
