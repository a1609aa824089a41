package handlers

// Only a machine itself knows which written files have not left its memory, and which it writes
// through mappings. It tells in its facts, and the leader puts them together.

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	// shownUnstored is how many files of a machine are named.
	shownUnstored = 20
	// latestDeadline bounds how long status waits for the machines' facts.
	latestDeadline = 500 * time.Millisecond
	// pathsDeadline bounds the search for the paths of such files.
	pathsDeadline = latestDeadline / 2
)

// pathOf returns the path of a file that was last seen under a name, as far as it is known.
func (lo *losses) pathOf(ctx context.Context, ino, dir honeyant.Ino, name string) string {
	if name == "" {
		return inodeName(ino)
	}
	return lo.locate(ctx, &record.Loss{Ino: ino, Dir: dir, Path: name})
}

// addUnstored adds the volume's late files to this machine's facts. v may be nil.
func (lo *losses) addUnstored(ctx context.Context, v *vfs.Volume, f *alerts.Facts) {
	if v != nil {
		f.Unstored = lo.sumUnstored(ctx, v.Unstored())
	}
}

func (lo *losses) sumUnstored(ctx context.Context, list []vfs.Unstored) *alerts.Unstored {
	if len(list) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pathsDeadline)
	defer cancel()
	u := &alerts.Unstored{Files: len(list)}
	for i, f := range list {
		u.Bytes, u.Stalled = u.Bytes+f.Bytes, u.Stalled || f.Stalled
		if i < shownUnstored {
			u.Oldest = append(u.Oldest, alerts.UnstoredFile{
				Path: lo.pathOf(ctx, f.Ino, f.Dir, f.Name), Inode: uint64(f.Ino), Bytes: f.Bytes, Since: f.Since, Reason: unstoredReason(f.Why),
			})
		}
	}
	return u
}

// unstoredReason leaves out the chunk, which changes with each attempt.
func unstoredReason(why error) string {
	var e *honeyant.Error
	switch {
	case errors.Is(why, honeyant.NoSpace):
		return "no store has room for it"
	case errors.As(why, &e) && e.Err != nil:
		return honeyant.Plain(e.Err)
	}
	return honeyant.Plain(why)
}

// showUnstored puts what a machine has told into a status, in place of what it had of that machine.
func showUnstored(s *api.Status, node string, u *alerts.Unstored) {
	s.Unstored = slices.DeleteFunc(s.Unstored, func(old api.Unstored) bool { return old.Node == node })
	if u == nil {
		return
	}
	one := api.Unstored{Node: node, Files: u.Files, Bytes: u.Bytes, Stalled: u.Stalled}
	for _, f := range u.Oldest {
		one.Oldest = append(one.Oldest, api.UnstoredFile(f))
	}
	s.Unstored = append(s.Unstored, one)
}

// addMappings adds the files that the volume writes through mappings. v may be nil.
func addMappings(v *vfs.Volume, f *alerts.Facts) {
	if v == nil {
		return
	}
	var list []alerts.Mapping
	for _, m := range v.Mappings() {
		one := alerts.Mapping{Ino: m.Ino, Dir: m.Dir, Name: m.Name, Opened: time.Since(m.Opened), Wrote: time.Since(m.Wrote)}
		if !m.Closed.IsZero() {
			one.Closed = max(1, time.Since(m.Closed))
		}
		list = append(list, one)
	}
	if len(list) > 0 {
		f.Mapped = &list
	}
}

// mappedFiles lists the files whose mappings on several machines overlap.
func (lo *losses) mappedFiles(ctx context.Context, facts map[honeyant.NodeID]*alerts.Facts) (files []alerts.MappedFile) {
	type use struct {
		alerts.Mapping
		node honeyant.NodeID
	}
	uses, now := map[honeyant.Ino][]use{}, time.Now()
	for _, node := range slices.Sorted(maps.Keys(facts)) {
		for _, m := range facts[node].Mappings() {
			uses[m.Ino] = append(uses[m.Ino], use{m.Later(now.Sub(facts[node].Told)), node})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, pathsDeadline)
	defer cancel()
	for _, ino := range slices.Sorted(maps.Keys(uses)) {
		f, named := alerts.MappedFile{Ino: ino}, use{}
		for _, u := range uses[ino] {
			if slices.ContainsFunc(uses[ino], func(other use) bool { return other.node != u.node && u.Overlaps(&other.Mapping) }) {
				f.Machines = slices.Compact(append(f.Machines, u.node))
			}
			if u.Name != "" {
				named = cmp.Or(named, u)
			}
		}
		if len(f.Machines) > 0 {
			f.Path = lo.pathOf(ctx, ino, named.Dir, named.Name)
			files = append(files, f)
		}
	}
	return files
}

// askLatest starts to ask the machines for their facts. Those of the watcher's last look may be 10
// s old, and status must not say that all is well for that long. add waits for the answers.
func (h *healthReporter) askLatest(ctx context.Context) (add func(*picture)) {
	m := h.tracker.Map()
	if m == nil || h.facts == nil {
		return func(*picture) {}
	}
	answered := make(chan map[honeyant.NodeID]*alerts.Facts, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, latestDeadline)
		defer cancel()
		answered <- h.facts.gather(ctx, m)
	}()
	return func(p *picture) {
		latest, facts := <-answered, map[honeyant.NodeID]*alerts.Facts{}
		for i := range p.now.Machines {
			machine := &p.now.Machines[i]
			machine.Latest = latest[machine.ID]
			facts[machine.ID] = cmp.Or(machine.Latest, machine.Facts)
		}
		p.now.Mapped = h.facts.losses.mappedFiles(ctx, facts)
	}
}

// showFiles puts the files that wait, the mapped ones and the fenced processes into a status.
func showFiles(s *api.Status, now *alerts.Snapshot) {
	for i := range now.Machines {
		showUnstored(s, now.Machines[i].ID.String(), now.Machines[i].Unstored())
		showFenced(s, &now.Machines[i])
	}
	for _, f := range now.Mapped {
		one := api.MappedFile{Path: f.Path, Inode: uint64(f.Ino)}
		for _, node := range f.Machines {
			one.Nodes = append(one.Nodes, node.String())
		}
		s.Mapped = append(s.Mapped, one)
	}
}
