package sim_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

// wear is work that leaves unused bytes in chunks. It knows what each file must hold.
type wear struct {
	c     *sim.Cluster
	at    sim.Files
	files map[string][]byte
}

func newWear(c *sim.Cluster) *wear {
	mountAll(c)
	return &wear{c: c, at: sim.Files{Host: c.Host(2), Unsynced: true}, files: map[string][]byte{}}
}

func (w *wear) save(name string, size int) {
	w.files[name] = randomBytes(size)
	mustAll(w.c, w.at.Put(w.c.TB.Context(), name, w.files[name]))
}

// saveAgain saves one in three of so many small files.
func (w *wear) saveAgain(files, size, round int) {
	for i := range files {
		if name := fmt.Sprint("small", i); w.files[name] == nil || (i+round)%3 == 0 {
			w.save(name, size)
		}
	}
	mustAll(w.c, w.at.Sync(w.c.TB.Context()))
}

// update overwrites so many random pages of a file, as a database does, and returns their bytes.
func (w *wear) update(name string, pages int) (changed int64) {
	const page = 16 << 10
	ctx, data := w.c.TB.Context(), bytes.Clone(w.files[name])
	attr, err := w.at.Stat(ctx, name)
	mustAll(w.c, err)
	f, err := w.at.Host.Volume().Open(ctx, attr.Ino, vfs.OpenFlags{Write: true})
	mustAll(w.c, err)
	for i, n := range w.c.Rand.Perm(len(data) / page)[:pages] {
		copy(data[n*page:], randomBytes(page))
		_, err := f.WriteAt(ctx, data[n*page:][:page], int64(n*page), vfs.WriteFlags{})
		if mustAll(w.c, err); i%50 == 49 {
			mustAll(w.c, f.Fsync(ctx, true))
		}
	}
	mustAll(w.c, f.Fsync(ctx, true), f.Release(ctx, 0))
	w.files[name] = data
	return int64(pages) * page
}

// log appends a line a second.
func (w *wear) log(name string, lines int) {
	ctx := w.c.TB.Context()
	attr, err := w.at.Stat(ctx, name)
	mustAll(w.c, err)
	f, err := w.at.Host.Volume().Open(ctx, attr.Ino, vfs.OpenFlags{Write: true})
	mustAll(w.c, err)
	for range lines {
		line := randomBytes(100)
		_, err := f.WriteAt(ctx, line, int64(len(w.files[name])), vfs.WriteFlags{})
		mustAll(w.c, err)
		w.files[name] = append(w.files[name], line...)
		sim.Sleep(time.Second)
	}
	mustAll(w.c, f.Release(ctx, 0))
}

func (w *wear) bytes() (sum int64) {
	for _, data := range w.files {
		sum += int64(len(data))
	}
	return sum
}

// rest checks the stores ten minutes later. Each has a copy of all that is live.
func (w *wear) rest(live int64) {
	w.c.TB.Helper()
	sim.Sleep(10 * time.Minute)
	for _, h := range w.c.Hosts() {
		held := h.Disk.Chunks().Used()
		if w.c.TB.Logf("%v holds %d bytes for %d", h.ID, held, live); held > live*3/2+4<<20 {
			w.c.TB.Errorf("that is too much: %+v, %+v", status(w.c).Bytes, status(w.c).Chunks)
		}
	}
}

func TestSpaceComesBack(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		awaitTrash(c)
		w := newWear(c)
		mustAll(c, w.at.Mkdir(c.TB.Context(), "db"))
		w.save("db/data", 12<<20)
		w.save("log", 5000)
		w.save("deleted", 1<<20)
		for round := range 2 {
			w.saveAgain(300, 20_000, round)
			w.update("db/data", 200)
		}
		mustAll(c, c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/db", Name: "one"}, nil))
		c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
		frozen := map[string][]byte{".snapshots/one/db/data": w.files["db/data"]}
		saved := w.update("db/data", 150)
		w.log("log", 60)
		mustAll(c, w.at.Remove(c.TB.Context(), "deleted"))
		delete(w.files, "deleted")
		if s := status(c).Bytes; s.Waste < 5<<20 {
			t.Errorf("before the rest: %+v", s)
		}
		live := w.bytes() + saved + 1<<20
		w.rest(live)
		s := status(c).Bytes
		if s.Files != w.bytes() || s.Snapshots != saved || s.Trash != 1<<20 || s.Waste > live/4+3<<20 {
			t.Errorf("%+v; files have %d bytes, and the snapshot needs %d", s, w.bytes(), saved)
		}
		maps.Copy(frozen, w.files)
		same(c, 1, frozen)
		fsck(c)
	})
}

// The stores are full, and then each file is cut to a little more than half.
func TestSpaceComesBackOnFullDisks(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2, Capacity: 96 << 20}, func(c *sim.Cluster) {
		w, ctx := newWear(c), c.TB.Context()
		w.at.Unsynced = false
		for i := 0; ; i++ {
			name, data := fmt.Sprint("f", i), randomBytes(1<<20)
			err := w.at.Put(ctx, name, data)
			if errors.Is(err, honeyant.NoSpace) {
				mustAll(c, w.at.Remove(ctx, name))
				break
			}
			mustAll(c, err)
			w.files[name] = data
		}
		for name, data := range w.files {
			attr, err := w.at.Stat(ctx, name)
			mustAll(c, err)
			w.files[name] = data[:len(data)*55/100]
			_, err = w.at.Host.Volume().SetAttr(ctx, &meta.SetAttr{Ino: attr.Ino, Valid: meta.SetSize, Size: uint64(len(w.files[name]))})
			mustAll(c, err)
		}
		w.rest(w.bytes())
		same(c, 1, w.files)
	})
}
