// This file finds the sizes of folders by walking the tree on the leader. A walk recalls no lease,
// and its memory does not grow with the number of files. Walks take turns and rest half of the
// time. A page that polls causes walks for at most a twentieth of the time.

package handlers

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/meta"
)

const (
	namedFolders = 200 // the largest are named
	namedDepth   = 6   // and none that lies deeper, so that one long path takes few places
	walkedDepth  = 2048
	walkBatch    = 256 // entries
	walkSlice    = 20 * time.Millisecond

	// A count stays fresh for a minute, or for countRest times as long as it took.
	countFresh = time.Minute
	countRest  = 20
)

// folderWalk is one count of a tree.
type folderWalk struct {
	state   meta.Doer
	core    syncx.Turn     // of all walks; it is held for a slice of work and the rest after it
	largest []webui.Folder // the largest first
	names   uint64
	rested  time.Time
	hasTurn bool
}

// run counts the tree at dir, whose path is at.
func (w *folderWalk) run(ctx context.Context, dir honeyant.Ino, at string) (webui.Folder, error) {
	if err := w.takeTurn(ctx); err != nil {
		return webui.Folder{}, err
	}
	defer w.giveTurn()
	return w.count(ctx, dir, at, 0)
}

func (w *folderWalk) takeTurn(ctx context.Context) error {
	err := w.core.Take(ctx)
	w.hasTurn, w.rested = err == nil, time.Now()
	return err
}

func (w *folderWalk) giveTurn() {
	if w.hasTurn {
		w.hasTurn = false
		w.core.Give()
	}
}

// count sums up a directory, and names it if it is among the largest. at is "" for a deep one.
func (w *folderWalk) count(ctx context.Context, dir honeyant.Ino, at string, depth int) (sum webui.Folder, _ error) {
	op := &meta.ReadDir{Volume: honeyant.MainVolume, Dir: dir, Plus: true, Limit: walkBatch}
	for more := depth < walkedDepth; more; {
		below, goesOn, err := w.page(ctx, op, &sum)
		if err != nil {
			return sum, err
		}
		more = goesOn
		for i, sub := range below {
			below[i].name = ""
			if depth < namedDepth {
				below[i].name = path.Join(at, parse.EscapePath(sub.name))
			}
		}
		for _, sub := range below {
			one, err := w.count(ctx, sub.ino, sub.name, depth+1)
			if err != nil {
				return sum, err
			}
			sum.Bytes, sum.Files = sum.Bytes+one.Bytes, sum.Files+one.Files
		}
	}
	sum.Path = at
	if at != "" {
		w.rank(sum)
	}
	return sum, nil
}

type subfolder struct {
	name string
	ino  honeyant.Ino
}

// page adds the next entries of a directory to sum, and moves op on.
func (w *folderWalk) page(ctx context.Context, op *meta.ReadDir, sum *webui.Folder) (below []subfolder, more bool, _ error) {
	if err := w.pace(ctx); err != nil {
		return nil, false, err
	}
	r, err := meta.Do(ctx, w.state, op)
	if errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.NotExist) {
		return nil, false, nil // it was removed meanwhile
	} else if err != nil {
		return nil, false, err
	}
	for _, e := range r.Entries {
		op.Cookie, op.After = e.Cookie, e.Name
		switch {
		case e.Ino.InSnapshot() || meta.ShowsBucket(e.Ino):
		case e.Attr.IsDir():
			below = append(below, subfolder{e.Name, e.Ino})
		default: // hard links share their file's size, so no list of inodes is needed
			sum.Bytes += min(e.Attr.Size, 512*e.Attr.Blocks) / uint64(max(1, e.Attr.Nlink))
			sum.Files++
		}
	}
	w.names += uint64(len(r.Entries))
	return below, !r.EOF, nil
}

func (w *folderWalk) pace(ctx context.Context) error {
	if time.Since(w.rested) < walkSlice {
		return ctx.Err()
	}
	job.Tell(ctx, "counting files", w.names, 0)
	if err := wait.For(ctx, min(time.Since(w.rested), time.Second)); err != nil {
		return err
	}
	w.giveTurn()
	return w.takeTurn(ctx)
}

// rank puts a folder before the equally large ones inside it, so that each named one has a named
// parent.
func (w *folderWalk) rank(f webui.Folder) {
	i, _ := slices.BinarySearchFunc(w.largest, f, func(a, b webui.Folder) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), strings.Compare(a.Path, b.Path))
	})
	w.largest = slices.Insert(w.largest, i, f)
	w.largest = w.largest[:min(len(w.largest), namedFolders)]
}

// folderReport runs on the leader.
type folderReport struct {
	state State
	jobs  *jobCommands
	trash *leaderTrash
	core  syncx.Turn // see folderWalk

	mu   sync.Mutex // guards the rest
	last webui.Folders
	due  time.Time
}

// measure counts the tree at a path from the volume's root.
func (fr *folderReport) measure(ctx context.Context, at string) (f webui.Folders, err error) {
	w := &folderWalk{state: applied{fr.state}, core: fr.core}
	top, dir := path.Clean("/"+at), honeyant.RootIno
	for name := range strings.FieldsFuncSeq(parse.UnescapePath(top), func(r rune) bool { return r == '/' }) {
		e, err := meta.Do(ctx, w.state, &meta.Lookup{Volume: honeyant.MainVolume, Parent: dir, Name: name})
		switch {
		case err != nil:
			return f, honeyant.E("", honeyant.KindOf(err), top, nil)
		case meta.ShowsBucket(e.Attr.Ino):
			return f, errLinked(top)
		case e.Attr.Ino.InSnapshot():
			return f, honeyant.E("", honeyant.Invalid, top, errors.New("for snapshots and the trash, see `honeyant snapshot ls` and `honeyant trash ls`"))
		case !e.Attr.IsDir():
			return f, honeyant.E("", honeyant.NotDir, top, nil)
		}
		dir = e.Attr.Ino
	}
	if _, err := w.run(ctx, dir, top); err != nil {
		return f, err
	}
	f = webui.Folders{Largest: w.largest, Counted: time.Now()}
	err = fr.addKept(ctx, &f)
	return f, err
}

// foldersRequest is what the leader gets for `honeyant du`.
type foldersRequest struct {
	Path string `json:"path"` // from the volume's root
	Root string `json:"root"` // the caller's mount, for errors
}

func (fr *folderReport) du(ctx context.Context, req foldersRequest) (webui.Folders, error) {
	f, err := fr.measure(ctx, req.Path)
	return f, mountedAt(req.Root, err)
}

// addKept tells what the trash and the snapshots hold. It reads counters only.
func (fr *folderReport) addKept(ctx context.Context, f *webui.Folders) error {
	bin, err := fr.trash.bin().Status()
	if err != nil {
		return err
	}
	space, err := meta.Do(ctx, applied{fr.state}, &meta.GetSpace{Volume: honeyant.MainVolume})
	if err != nil {
		return err
	}
	f.TrashBytes, f.SnapshotBytes = bin.Used.Bytes+bin.Used.Inline, space.Saved
	return nil
}

// latest answers at once with the last count of the volume, and starts the next one if it is due.
func (fr *folderReport) latest(ctx context.Context, q webui.Question) (webui.Folders, error) {
	fr.mu.Lock()
	f := fr.last
	f.Counting = !time.Now().Before(fr.due)
	var err error
	if f.Counting { // under the lock, so that a count cannot end between the look and the start
		_, err = fr.jobs.start("du", "dashboard", fr.recount)
	}
	fr.mu.Unlock()
	if err != nil {
		return f, err
	}
	f.Limited = q.Limited
	f.Largest = slices.DeleteFunc(append([]webui.Folder{}, f.Largest...), func(one webui.Folder) bool {
		return q.Limited && one.Path != "/"
	})
	err = fr.addKept(ctx, &f)
	return f, err
}

func (fr *folderReport) recount(ctx context.Context) (any, error) {
	began := time.Now()
	f, err := fr.measure(ctx, "/")
	if ctx.Err() != nil { // this node no longer leads
		return nil, err
	}
	if err != nil {
		f = webui.Folders{Problem: honeyant.Plain(err)}
	}
	fr.mu.Lock()
	defer fr.mu.Unlock()
	fr.last, fr.due = f, time.Now().Add(max(countFresh, countRest*time.Since(began)))
	return nil, err
}

// folderCommands take this machine's paths, and ask the leader.
type folderCommands struct {
	ask   askFunc
	paths *paths
}

// start answers as the trash does: with the job, and the mount that its paths start at.
func (fc *folderCommands) start(ctx context.Context, req api.PathRequest) (r TrashJob, err error) {
	r.Root = fc.paths.anyMount()
	if req.Path != "" {
		r.Root, req.Path, err = fc.paths.within(req.Path)
	}
	if err = cmp.Or(err, fc.paths.flushLocal(ctx)); err != nil {
		return r, err
	}
	err = foldersStartMethod.Call(ctx, fc.ask, foldersRequest{req.Path, r.Root}, &r.Job)
	return r, err
}
