package maintenance

// A file without a readable copy, a sync log whose stores are silent, or a client that keeps moving
// a tree between two policies would hold a recovery point up for as long as that lasts. So a place
// waits only briefly for a complete point. Then it gets an incomplete one, which says what it
// lacks. The last complete point is kept first, and stays until there is another (J16).

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/retention"
)

const (
	gapPatience = 10 * time.Second // for a complete point; FarEvery if that is less

	// These keep the text of a gap within a setting, and its making short. A restore names all.
	gapNames     = 5
	gapPathBytes = 200
	gapChunks    = 4096    // whose files are looked for
	gapWalk      = 100_000 // names that are read for that
)

// farGap is what a copy of the state lacks in a place. Safe for concurrent use.
type farGap struct {
	openLogs  bool
	unsettled bool

	mu     sync.Mutex // guards the rest
	bytes  int64
	chunks map[honeyant.ChunkID]bool
	cause  error // of the first
}

// ofTheChunk reports whether a copy has failed for a reason that would not stop other copies.
func ofTheChunk(err error) bool {
	return changed(err) || errors.Is(err, errNoSource) || errors.Is(err, honeyant.Corrupt) || errors.Is(err, honeyant.Exist)
}

func (g *farGap) add(c *meta.ChunkInfo, cause error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.bytes += int64(c.Sum.Length)
	g.cause = cmp.Or(g.cause, cause)
	if len(g.chunks) < gapChunks {
		g.chunks[c.ID] = true
	}
}

// why returns a reason for the gap, or nil if there is none.
func (g *farGap) why() error {
	switch {
	case g.openLogs:
		return errOpenLog
	case g.unsettled:
		return errUnsettled
	}
	return g.cause
}

// gapOf returns the gap of the newest point of a place, or nil.
func gapOf(ctx context.Context, d meta.Doer, list *backup.List, place honeyant.FarPlace) (*retention.Gap, error) {
	p := list.PointAt(place)
	if p == nil {
		return nil, nil
	}
	return retention.GapOf(ctx, d, place, p.Number)
}

// tolerate returns the reason for a gap while the place is to wait for a complete point.
func (f *farCopier) tolerate(r *farRound, gap *farGap, before *retention.Gap) error {
	why := gap.why()
	if why == nil {
		return nil
	}
	r.lacking = cmp.Or(r.lacking, time.Now())
	if f.s.past.on() && (before != nil || time.Since(r.lacking) >= min(gapPatience, f.s.o.FarEvery)) {
		return nil
	}
	return why
}

// recordGap prepares the listing of an incomplete point, whose state is then. before is the gap of
// the newest listed one.
func (f *farCopier) recordGap(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace, then *pointState, gap *farGap, before *retention.Gap) error {
	list, err := backup.Summary(ctx, then)
	if err != nil {
		return err
	}
	if before == nil {
		before = &retention.Gap{Place: place, From: list.Last}
		complete, err := f.s.past.pinComplete(ctx, m, place)
		if err != nil {
			return fmt.Errorf("its last complete recovery point could not be kept: %w", err)
		}
		if complete != nil {
			before.Complete, before.Made, before.Scope = complete.Number, complete.Made, complete.Scope
		}
	}
	now := *before
	now.Last, now.Lacks = list.Last, f.describe(ctx, then, gap)
	if now.Lacks != before.Lacks {
		f.s.o.Log.Warn("a recovery point is incomplete", "place", place, "lacks", now.Lacks, "error", gap.why())
	}
	if err := retention.SetGap(ctx, f.s.o.Meta, place, &now); err != nil {
		return err
	}
	return retention.SetGap(ctx, then, place, &now)
}

// describe says what a point lacks. A name that cannot be found is left out.
func (f *farCopier) describe(ctx context.Context, then *pointState, gap *farGap) string {
	var parts []string
	if gap.bytes > 0 {
		parts = append(parts, fmt.Sprintf("%s of %s that could not be copied", human.Size(gap.bytes), named(f.filesOf(then.db, gap.chunks), "files")))
	}
	if gap.openLogs {
		parts = append(parts, "the newest synced writes to "+named(f.loggedFiles(then.db), "a file"))
	}
	if gap.unsettled {
		parts = append(parts, "perhaps data below "+named(f.unsettledDirs(ctx, then), "/")+", where a policy is still being applied")
	}
	return strings.Join(parts, "; ")
}

func named(paths []string, otherwise string) string {
	slices.Sort(paths)
	paths = slices.Compact(paths)
	var shown []string
	for _, p := range paths[:min(len(paths), gapNames)] {
		if len(p) > gapPathBytes {
			p = "..." + p[len(p)-gapPathBytes:]
		}
		shown = append(shown, p)
	}
	text := cmp.Or(strings.Join(shown, ", "), otherwise)
	if len(paths) > gapNames {
		text += " and others"
	}
	return text
}

func (f *farCopier) filesOf(db kv.Reader, chunks map[honeyant.ChunkID]bool) (paths []string) {
	w := meta.Walk{Volume: f.s.o.Volume, Top: honeyant.RootIno, Skip: func(i *record.Inode) bool { return i.Attr.Ino.InSnapshot() }}
	w.File = func(file *meta.WalkedFile) bool {
		hit := false
		file.Extents(func(c *meta.ChunkInfo, _ uint32) { hit = hit || chunks[c.ID] })
		if hit {
			paths = append(paths, file.Path())
		}
		return len(paths) <= gapNames
	}
	rest, _ := w.Run(db, nil, gapWalk)
	if len(rest) > 0 && len(paths) > 0 && len(paths) <= gapNames {
		paths = append(paths, "perhaps others")
	}
	return paths
}

// loggedFiles goes by the logs that are open now, which those of a gap still are.
func (f *farCopier) loggedFiles(db kv.Reader) (paths []string) {
	if f.s.o.Logs == nil {
		return nil
	}
	logs, _ := f.s.o.Logs.SyncLogs()
	found := map[honeyant.Ino]string{}
	for _, l := range logs {
		if l.Open() && l.Due {
			found[l.File.Ino] = ""
		}
	}
	_, _ = meta.FindPaths(db, found, nil, gapWalk)
	for _, p := range found {
		if p != "" {
			paths = append(paths, p)
		}
	}
	return paths
}

func (f *farCopier) unsettledDirs(ctx context.Context, then *pointState) (paths []string) {
	var dirs []honeyant.Ino
	queue := record.VolumeKey(record.TabRetag, f.s.o.Volume, 0)
	_ = then.db.Scan(queue, kv.PrefixEnd(queue), func(key, _ []byte) bool {
		dirs = append(dirs, honeyant.Ino(binary.BigEndian.Uint64(key[len(queue):])))
		return len(dirs) <= gapNames
	})
	for _, dir := range dirs {
		at, err := meta.FindDirPath(ctx, then, dir)
		if err != nil { // it stands for all directories, or is a file
			paths = append(paths, "/")
			continue
		}
		paths = append(paths, at.Path)
	}
	return paths
}
