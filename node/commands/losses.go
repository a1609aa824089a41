package commands

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume"
)

const (
	// lossAge is how long a loss is reported.
	lossAge = 24 * time.Hour
	// shownLosses is how many of them `status` lists.
	shownLosses = 3
)

// lostWrites lists recent losses, the newest first.
func (n *Node) lostWrites(ctx context.Context, most int) (list []admin.LostWrite) {
	ctx, cancel := context.WithTimeout(ctx, leaderDeadline)
	defer cancel()
	for _, l := range n.recentLosses() {
		if len(list) == most {
			break
		}
		list = append(list, admin.LostWrite{Path: n.LossPath(ctx, l), At: l.At, Bytes: l.Bytes, Changes: l.Changes,
			Reason: strings.TrimPrefix(honeyant.Plain(l.Err), fmt.Sprintf("inode %d: ", l.Ino))})
	}
	return list
}

func (n *Node) recentLosses() []volume.Loss {
	v := n.Mounts.Current()
	if v == nil {
		return nil
	}
	all := v.LostWrites()
	if old := slices.IndexFunc(all, func(l volume.Loss) bool { return time.Since(l.At) > lossAge }); old >= 0 {
		all = all[:old]
	}
	return all
}

// LossPath returns the path of a loss, if known. A file that was lost entirely has none.
func (n *Node) LossPath(ctx context.Context, l volume.Loss) string {
	name := l.Name
	at := l.Dir
	if name == "" {
		at = l.Ino
	}
	if p, err := meta.Do(ctx, n.Meta, &meta.Path{Volume: honeyant.MainVolume, Ino: at}); err == nil {
		return path.Join(p.Path, name)
	}
	if name == "" {
		return fmt.Sprintf("inode %d", l.Ino)
	}
	return name
}

// mountFacts adds missing mounts and lost writes to a machine's facts.
func (n *Node) mountFacts(ctx context.Context, f *alerts.Facts) {
	for _, m := range n.Mounts.Missing() {
		f.AddMissingMount(alerts.MissingMount{Path: m.Path, Reason: m.Reason, Unmounted: m.Unmounted})
	}
	if newest := n.lostWrites(ctx, 1); len(newest) > 0 {
		f.Lost = &alerts.Losses{Count: len(n.recentLosses()), Newest: newest[0].Path, Reason: newest[0].Reason}
	}
}
