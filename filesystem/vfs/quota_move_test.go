package vfs_test

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// The other machine holds the tree's leases, and has changes there that the leader has not seen.
func TestADirectoryMovesAcrossAQuotaUnderAnotherMachinesChanges(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 1 << 20, Files: 100}, func(r *quotaRig) {
		uses := func(files, bytes uint64) {
			r.t.Helper()
			r.want(nil, r.v[1].Sync(r.t.Context()))
			time.Sleep(5 * time.Second)
			if s, err := r.v[2].StatFSAt(r.t.Context(), r.q); err != nil || s.Files != files || s.UsedBytes != bytes {
				r.t.Errorf("df: %+v, %v; want %d files and %d bytes", s, err, files, bytes)
			}
		}
		add := func(dir string, from int) {
			for n := range 10 {
				r.want(nil, r.grow(1, fmt.Sprint(dir, "/day/", from+n), 0, 1000))
			}
		}
		r.want(nil, errors.Join(r.fs[1].Mkdir("album"), r.fs[1].Mkdir("album/day")))
		open, err := r.fs[1].Open("album/day/open", os.O_CREATE|os.O_WRONLY)
		r.want(nil, errors.Join(err, r.v[1].Sync(r.t.Context())))
		add("album", 0)
		_, err = open.WriteAt(make([]byte, 5000), 0)
		r.want(nil, errors.Join(err, r.fs[0].Rename("album", "q/album")))
		add("q/album", 10)
		uses(23, 25_000)
		_, err = open.WriteAt([]byte{1}, 0) // an open file learns of its quota by its next commit
		r.want(nil, err)
		uses(23, 25_000)
		_, err = open.WriteAt([]byte{1}, 1<<20)
		r.want(honeyant.Quota, err)

		add("q/album", 20)
		r.want(nil, r.fs[0].Rename("q/album", "album"))
		add("album", 30)
		uses(0, 0)
		_, err = open.WriteAt([]byte{1}, 1<<20)
		r.want(nil, errors.Join(err, open.Close()))
		for n := range 40 {
			if a, err := r.fs[2].Stat(fmt.Sprint("album/day/", n)); err != nil || a.Size != 1000 {
				r.t.Errorf("file %d: %+v, %v", n, a, err)
			}
		}
	})
}
