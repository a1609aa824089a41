package handlers

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/meta"
)

// wideTree has 1,000 folders of 1,000 files. Those of folder n have n bytes.
type wideTree struct{ pages int }

func (w *wideTree) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	read := op.(*meta.ReadDir)
	if read.Dir == 500+honeyant.RootIno {
		return nil, honeyant.E("", honeyant.Stale, "", nil) // removed during the walk
	}
	w.pages++
	time.Sleep(time.Millisecond)
	last := min(1000, read.Cookie+uint64(read.Limit))
	r := &meta.ReadDirReply{EOF: last == 1000}
	for n := read.Cookie + 1; n <= last; n++ {
		e := meta.DirEntry{Name: "f", Cookie: n, Attr: honeyant.Attr{Mode: honeyant.ModeFile, Nlink: 1, Size: uint64(read.Dir - honeyant.RootIno), Blocks: 2}}
		if read.Dir == honeyant.RootIno {
			e.Name, e.Ino, e.Attr.Mode = fmt.Sprint(n), honeyant.RootIno+honeyant.Ino(n), honeyant.ModeDir
		}
		r.Entries = append(r.Entries, e)
	}
	return r, nil
}

func TestAMillionFilesAreCountedAtABoundedCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tree, began := &wideTree{}, time.Now()
		w := &folderWalk{state: tree, core: syncx.New(1)}
		sum, err := w.run(t.Context(), honeyant.RootIno, "/")
		if want := (webui.Folder{Path: "/", Bytes: 500_000_000, Files: 999_000}); err != nil || sum != want || w.largest[0] != want {
			t.Fatalf("%+v, %v", sum, err)
		}
		if len(w.largest) != namedFolders || w.largest[1].Path != "/1000" || w.largest[namedFolders-1].Path != "/802" || tree.pages != 4000 {
			t.Errorf("%d pages for %v", tree.pages, w.largest)
		}
		if worked := time.Duration(tree.pages) * time.Millisecond; time.Since(began) < 2*worked-walkSlice { // in fake time
			t.Errorf("it worked for %v of %v", worked, time.Since(began))
		}
	})
}

// slowFolder has a file on each of its 200 pages.
type slowFolder struct{ pages int }

func (s *slowFolder) Do(context.Context, meta.Op) (meta.Reply, error) {
	s.pages++
	time.Sleep(time.Millisecond)
	return &meta.ReadDirReply{Entries: make([]meta.DirEntry, 1), EOF: s.pages == 200}, nil
}

func TestCountsAtOnceShareHalfACore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trees, began, core := make([]slowFolder, 4), time.Now(), syncx.New(1)
		var walks sync.WaitGroup
		for i := range trees {
			walks.Go(func() {
				w := &folderWalk{state: &trees[i], core: core}
				if sum, err := w.run(t.Context(), honeyant.RootIno, "/"); err != nil || sum.Files != 200 {
					t.Errorf("%+v, %v", sum, err)
				}
			})
		}
		walks.Wait()
		worked := time.Duration(len(trees)*trees[0].pages) * time.Millisecond
		if time.Since(began) < 2*worked-time.Duration(len(trees))*walkSlice || len(core) > 0 { // in fake time
			t.Errorf("they worked for %v of %v, and keep %d turns", worked, time.Since(began), len(core))
		}
	})
}

func foldersOf(r *rig) *folderReport {
	table := job.NewTable(r.ctx)
	r.t.Cleanup(table.Close)
	return &folderReport{state: r, core: syncx.New(1), jobs: &jobCommands{table: func() *job.Table { return table }},
		trash: &leaderTrash{direct: r.direct, state: r, tracker: r.tracker}}
}

func TestFoldersCountWhatFilesHold(t *testing.T) {
	withRig(t, func(r *rig) {
		deep := "a" + strings.Repeat("/b", 10)
		r.put(deep+"/f", make([]byte, 9000))
		r.put("links/one", make([]byte, 4000))
		r.put("links/sparse", nil)
		r.put("odd\xff/f", []byte("x"))
		find := func(at string) honeyant.Ino {
			a, err := walk(r.ctx, r.volume, at)
			r.ok(a, err)
			return a.Ino
		}
		r.ok(r.direct.Do(r.ctx, &meta.Link{Volume: honeyant.MainVolume, Ino: find("links/one"), Parent: find("links"), Name: "two"}))
		r.ok(r.direct.Do(r.ctx, &meta.SetAttr{Volume: honeyant.MainVolume, Ino: find("links/sparse"), Valid: meta.SetSize, Size: 1 << 40}))

		fr := foldersOf(r)
		f, err := fr.measure(r.ctx, "/")
		r.ok(f, err)
		want := []webui.Folder{{Path: "/", Bytes: 13001, Files: 5}}
		for at := "/a"; len(want) <= namedDepth; at = path.Join(at, "b") {
			want = append(want, webui.Folder{Path: at, Bytes: 9000, Files: 1})
		}
		want = append(want, webui.Folder{Path: "/links", Bytes: 4000, Files: 3}, webui.Folder{Path: "/odd\x00ff", Bytes: 1, Files: 1})
		if !slices.Equal(f.Largest, want) {
			t.Errorf("%+v, want %+v", f.Largest, want)
		}
		for _, at := range []string{"/" + deep, "/odd\x00ff"} {
			if f, err := fr.measure(r.ctx, at); err != nil || len(f.Largest) != 1 || f.Largest[0].Path != at {
				t.Errorf("%q: %+v, %v", at, f, err)
			}
		}
		_, err = fr.measure(r.ctx, "links/one")
		wantError(t, err, honeyant.NotDir, "/links/one")
		_, err = fr.du(r.ctx, foldersRequest{"nothing", "/mnt"})
		wantError(t, err, honeyant.NotExist, "/mnt/nothing")
	})
}

func TestWhoeverMayOnlyLookLearnsNoFoldersName(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put("anna/f", make([]byte, 9000))
		fr := foldersOf(r)
		r.ok(fr.recount(r.ctx))
		f, err := fr.latest(r.ctx, webui.Question{Limited: true})
		r.ok(f, err)
		if want := []webui.Folder{{Path: "/", Bytes: 9000, Files: 1}}; !slices.Equal(f.Largest, want) {
			t.Errorf("%+v", f.Largest)
		}
	})
}

func TestAPageThatPollsStartsFewCounts(t *testing.T) {
	withRig(t, func(r *rig) {
		fr, counts := foldersOf(r), map[time.Time]bool{}
		for range 300 {
			f, err := fr.latest(r.ctx, webui.Question{})
			r.ok(f, err)
			counts[f.Counted] = true
			time.Sleep(time.Second)
		}
		delete(counts, time.Time{})
		if len(counts) != 5 {
			t.Errorf("%d counts in five minutes", len(counts))
		}
	})
}
