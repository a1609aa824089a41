package handlers

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// searchStep is how many names one step of a lossSearch reads.
const searchStep = 50_000

// lossSearch finds the paths that entries of the record of losses lack. It reads all names, but
// only after such a loss. A new leader begins again.
type lossSearch struct {
	direct  meta.Doer
	state   State
	tracker tracker
	fsck    *fsckCommands

	done    uint64 // LossesReply.Unsought when nothing was left to look for
	entries []record.Loss
	paths   map[honeyant.Ino]string
	cursor  []byte
}

// LossJob returns the job that completes the record of losses, for one leadership.
func (n *Node) LossJob() worker.Job {
	s := &lossSearch{direct: n.Leader.Direct(), state: n.State, tracker: n.Tracker, fsck: n.families().fsck}
	return worker.Job{Name: "losses", Every: time.Second, Pace: 1, MaxBackoff: 5 * time.Second, Run: s.step}
}

func (s *lossSearch) step(ctx context.Context, _ *worker.Pace) (more bool, err error) {
	if len(s.entries) == 0 {
		if err := s.begin(ctx); err != nil || len(s.entries) == 0 {
			return false, err
		}
	}
	var next []byte
	if len(s.paths) > 0 {
		next, err = meta.FindPaths(s.state.View(), s.paths, s.cursor, searchStep)
	} else {
		next, err = s.filesOf(ctx, s.entries[0])
	}
	if err != nil {
		return false, err
	}
	if s.cursor = next; len(next) > 0 {
		return true, nil
	}
	entries := s.entries
	s.entries = nil
	for i := range entries {
		entries[i].Path = s.paths[entries[i].Ino]
		entries[i].Complete(entries[i].At)
	}
	return true, s.note(ctx, entries, true)
}

// begin chooses what to look for: the paths of all inodes, or else the files of a removed machine.
func (s *lossSearch) begin(ctx context.Context) error {
	head, err := meta.Do(ctx, applied{s.state}, &meta.ListLosses{Sums: true})
	if err != nil || head.Unsought == s.done {
		return err
	}
	part, err := lossbook.Read(ctx, applied{s.state}, nil, lossPage, (*record.Loss).Unsought)
	all := part.Losses
	if len(all) == 0 {
		s.done = part.Unsought
		return err
	}
	s.paths = map[honeyant.Ino]string{}
	for _, l := range all {
		if l.Ino != 0 {
			s.entries, s.paths[l.Ino] = append(s.entries, l), ""
		}
	}
	if m := s.tracker.Map(); len(s.entries) == 0 && m != nil {
		if one, listed := m.Node(all[0].Node); !listed || one.State == honeyant.NodeRemoved { // else the map is behind
			s.entries = all[:1]
		}
	}
	return nil
}

// filesOf notes the next page of the files that a removal has left without a sound copy.
func (s *lossSearch) filesOf(ctx context.Context, removal record.Loss) (next []byte, err error) {
	page, _, err := s.fsck.findLost(s.cursor, true)
	if err != nil {
		return nil, err
	}
	machine := removal.Node.String()
	if m := s.tracker.Map(); m != nil {
		machine = machineName(m, removal.Node)
	}
	var files []record.Loss
	for _, f := range page.Files {
		l := record.Loss{Kind: record.LossStore, Node: removal.Node, Path: f.Path, Bytes: f.LostBytes, Detail: "no sound copy is left after the removal of " + machine}
		l.Complete(removal.At)
		files = append(files, l)
	}
	return page.Next, s.note(ctx, files, false)
}

func (s *lossSearch) note(ctx context.Context, all []record.Loss, sought bool) error {
	for batch := range slices.Chunk(all, meta.MaxLossBatch) {
		if _, err := s.direct.Do(ctx, &meta.NoteLosses{Losses: batch, Sought: sought}); err != nil {
			return err
		}
	}
	return nil
}
