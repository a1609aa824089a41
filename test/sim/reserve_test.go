package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/placement"
	"github.com/honeyant/honeyant/test/sim"
)

const fillPiece = 128 << 10

// fill writes to a new file until the write itself is refused, and returns the bytes. prepare may
// be nil.
func (w *wear) fill(name string, prepare func(honeyant.Ino)) (size int64) {
	w.c.TB.Helper()
	ctx := w.c.TB.Context()
	mustAll(w.c, w.at.Put(ctx, name, nil))
	attr, err := w.at.Stat(ctx, name)
	mustAll(w.c, err)
	f, err := w.at.Host.Volume().Open(ctx, attr.Ino, vfs.OpenFlags{Write: true})
	mustAll(w.c, err)
	if prepare != nil {
		prepare(attr.Ino)
	}
	for ; ; size += fillPiece {
		_, err := f.WriteAt(ctx, randomBytes(fillPiece), size, vfs.WriteFlags{})
		if errors.Is(err, honeyant.NoSpace) {
			mustAll(w.c, f.Fsync(ctx, true), f.Release(ctx, 0))
			return size
		}
		mustAll(w.c, err)
	}
}

// serve makes a directory that of a service, as its runner does.
func (w *wear) serve(name string) {
	ctx, v := w.c.TB.Context(), w.at.Host.Volume()
	mustAll(w.c, w.at.Mkdir(ctx, name), w.at.Sync(ctx))
	defineInRegistry(w.c, registry.Services+name, spec.Service{Path: "/" + name, Command: []string{"true"}})
	attr, err := w.at.Stat(ctx, name)
	mustAll(w.c, err)
	_, err = vfs.OwnersOf(v).Take(ctx, attr.Ino, failover.Holder, false)
	mustAll(w.c, err)
}

func TestUploadsStopFirstAndServicesLast(t *testing.T) {
	const capacity = 50 << 20
	sim.Run(t, sim.Options{Nodes: 2, Capacity: capacity}, func(c *sim.Cluster) {
		awaitTrash(c)
		w, ctx := newWear(c), c.TB.Context()
		v := w.at.Host.Volume()
		between := func(what string, got, least, most int64) {
			t.Helper()
			if got < least || got > most {
				t.Errorf("%s: %d bytes, want %d to %d", what, got, least, most)
			}
		}
		sim.Sleep(5 * time.Second)
		before := status(c).Bytes.Available
		w.serve("db")
		w.serve("greedy")
		sim.Sleep(5 * time.Second)
		between("the reserve", before-status(c).Bytes.Available, 4<<20, 6<<20)
		w.save("db/data", 1<<20)
		w.fill("upload", func(ino honeyant.Ino) {
			_, err := v.GetXattr(ctx, ino, placement.XattrYield)
			mustAll(c, err)
		})
		between("a site after uploads", w.fill("site", nil), 1<<19, 3<<19)
		between("a service that fills a hole", w.fill("greedy/sparse", func(ino honeyant.Ino) {
			_, err := v.SetAttr(ctx, &meta.SetAttr{Ino: ino, Valid: meta.SetSize, Size: capacity})
			mustAll(c, err)
		}), 3<<19, 3<<20)
		between("its next file", w.fill("greedy/next", nil), 0, 1<<19)
		for range 8 { // more than the whole reserve
			w.update("db/data", 48)
		}
		w.save("db/new", fillPiece)
		mustAll(c, w.at.Remove(ctx, "upload"))
		sim.Sleep(time.Second)
		for n := range 3 { // the trash gives way, although the reserve is not empty
			w.save(fmt.Sprint("after", n), 1<<20)
		}
		mustAll(c, w.at.Sync(ctx))
		same(c, 1, w.files)
	})
}
