package vfs_test

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// What several machines do in one place, each as fast as it can, with all that a kernel asks for. A
// commit takes a millisecond, as on a quorum's disks. Told are all things done a second, and
// requests to the leader for each.
func BenchmarkTogether(b *testing.B) {
	for _, work := range []struct {
		name string
		do   func(b *testing.B, v *vfs.Volume, name string)
	}{
		{"create", createLikeKernel}, {"append", appendLine}, {"move", moveFile}, {"count", countUnderLock},
	} {
		for _, machines := range []int{1, 2, 6} {
			b.Run(fmt.Sprint(work.name, "/", machines), func(b *testing.B) {
				c := vfstest.NewSyncLogCluster(b, 1, 1<<40)
				c.Chunks.Discard(true)
				var volumes []*vfs.Volume
				var sessions []*vfstest.Leased
				for range machines {
					v, s := c.OpenLeased(b, nil)
					volumes, sessions = append(volumes, v), append(sessions, s)
				}
				first := volumes[0]
				a := mkdir(b, first, honeyant.RootIno, "a")
				d := mkdir(b, first, a, "d")
				mkdir(b, first, a, "e")
				save(b, first, d, "log", nil)
				save(b, first, d, "count", fmt.Appendf(nil, "%010d", 0))
				if work.name == "move" {
					for i := range b.N {
						save(b, first, d, fmt.Sprint("f", i), nil)
					}
				}
				c.SlowCommits(time.Millisecond)
				defer c.SlowCommits(0)
				together(b, volumes, func(v *vfs.Volume, name string) { work.do(b, v, name) })
				for code := range 256 {
					calls := int64(0)
					for _, s := range sessions {
						calls += s.Calls[code].Load()
					}
					if float64(calls) > float64(b.N)/50 {
						b.ReportMetric(float64(calls)/float64(b.N), meta.Code(code).String()+"/op")
					}
				}
			})
		}
	}
}

// together lets all volumes do b.N things, each with a name of its own.
func together(b *testing.B, volumes []*vfs.Volume, do func(v *vfs.Volume, name string)) {
	var all sync.WaitGroup
	b.ResetTimer()
	for n, v := range volumes {
		all.Go(func() {
			for i := n; i < b.N; i += len(volumes) {
				do(v, fmt.Sprint("f", i))
			}
		})
	}
	all.Wait()
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "/s")
}

// walk goes to a directory of the tree as a kernel does that keeps nothing.
func walk(b *testing.B, v *vfs.Volume, path ...string) honeyant.Ino {
	at := honeyant.RootIno
	for _, name := range path {
		if _, err := v.GetAttr(bg, at); err != nil {
			b.Error(err)
		}
		at = lookup(b, v, at, name).Ino
	}
	return at
}

func createLikeKernel(b *testing.B, v *vfs.Volume, name string) {
	dir := walk(b, v, "a", "d")
	if _, err := v.Lookup(bg, dir, name); !errors.Is(err, honeyant.NotExist) {
		b.Error(err)
	}
	_, f, err := v.Create(bg, vfs.NewNode{Parent: dir, Name: name, Mode: 0o644}, vfs.OpenFlags{Write: true}, false)
	if err != nil {
		b.Error(err)
		return
	}
	write(b, f, pattern(100, 1), 0)
	closeFile(b, f)
}

func appendLine(b *testing.B, v *vfs.Volume, name string) {
	f, err := v.Open(bg, walk(b, v, "a", "d", "log"), vfs.OpenFlags{Write: true, Append: true})
	if err != nil {
		b.Error(err)
		return
	}
	if _, err := f.WriteAt(bg, pattern(100, 1), 0, vfs.WriteFlags{Append: true}); err != nil {
		b.Error(err)
	}
	closeFile(b, f)
}

func moveFile(b *testing.B, v *vfs.Volume, name string) {
	from, to := walk(b, v, "a", "d"), walk(b, v, "a", "e")
	lookup(b, v, from, name)
	if _, err := v.Lookup(bg, to, name); !errors.Is(err, honeyant.NotExist) {
		b.Error(err)
	}
	if err := v.Rename(bg, &meta.Rename{OldParent: from, OldName: name, NewParent: to, NewName: name}); err != nil {
		b.Error(err)
	}
}

func countUnderLock(b *testing.B, v *vfs.Volume, name string) {
	f, err := v.Open(bg, walk(b, v, "a", "d", "count"), vfs.OpenFlags{Read: true, Write: true})
	if err != nil {
		b.Error(err)
		return
	}
	lock := posixLock(1, true)
	if err := v.SetLock(bg, f.Ino(), lock, true); err != nil {
		b.Error(err)
	}
	var p [10]byte
	if _, err := f.ReadAt(bg, p[:], 0); err != nil {
		b.Error(err)
	}
	n, err := strconv.Atoi(string(p[:]))
	if err != nil {
		b.Error(err)
	}
	write(b, f, fmt.Appendf(nil, "%010d", n+1), 0)
	if err := errors.Join(f.Fsync(bg, false), v.Unlock(bg, f.Ino(), lock)); err != nil {
		b.Error(err)
	}
	closeFile(b, f)
}
