package years

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/test/sim"
)

const (
	keptSnapshots = 7
	keptLogs      = 3
	inline        = 4096 // files up to this size need no store
	pageSize      = 4096
	databasePages = 256
)

// piece is the bytes of one write. They do not compress.
type piece struct {
	seed       uint64
	size       int
	born, died int // days
}

func (p piece) bytes() []byte {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], p.seed)
	data := make([]byte, p.size)
	rand.NewChaCha8(seed).Read(data)
	return data
}

type file []piece

func (f file) size() (n int) {
	for _, p := range f {
		n += p.size
	}
	return n
}

func (f file) bytes() (data []byte) {
	for _, p := range f {
		data = append(data, p.bytes()...)
	}
	return data
}

// business works on the colony, and knows what it must hold.
type business struct {
	c     *sim.Cluster
	ctx   context.Context
	today int
	files map[string]file
	past  []piece // that only snapshots hold

	downloaded string
}

func (b *business) must(errs ...error) {
	b.c.TB.Helper()
	if err := errors.Join(errs...); err != nil {
		b.c.TB.Fatalf("day %d: %v", b.today, err)
	}
}

// on returns the files of the web server (1), the database server (2) or the office (3).
func (b *business) on(id honeyant.NodeID) sim.Files {
	return sim.Files{Host: b.c.Host(id)}
}

func (b *business) piece(size int) piece {
	return piece{seed: b.c.Rand.Uint64(), size: size, born: b.today}
}

func (b *business) bury(pieces ...piece) {
	for _, p := range pieces {
		if p.died = b.today; p.born < b.today {
			b.past = append(b.past, p)
		}
	}
}

func (b *business) forget(name string) {
	if f := b.files[name]; f.size() > inline {
		b.bury(f...)
	}
	delete(b.files, name)
}

func (b *business) create(id honeyant.NodeID, name string, f file) {
	b.must(b.on(id).Create(b.ctx, name, f.bytes()))
	b.files[name] = f
}

func (b *business) remove(id honeyant.NodeID, name string) {
	if _, ok := b.files[name]; ok {
		b.must(b.on(id).Remove(b.ctx, name))
		b.forget(name)
	}
}

func (b *business) rename(id honeyant.NodeID, from, to string) {
	if f, ok := b.files[from]; ok {
		b.must(b.on(id).Rename(b.ctx, from, to, true))
		b.forget(to)
		delete(b.files, from)
		b.files[to] = f
	}
}

func newBusiness(c *sim.Cluster) *business {
	b := &business{c: c, ctx: c.TB.Context(), files: map[string]file{}}
	c.Eventually("the trash is on", 5*time.Minute, func() bool {
		return c.Host(1).Command("policy.set", handlers.PolicyRequest{Path: "/", InVolume: true, Set: []string{"trash=2m"}}, nil) == nil
	})
	for _, dir := range []string{"log", "db", "mail", "photos", "office"} {
		b.must(b.on(1).Mkdir(b.ctx, dir))
	}
	for range 3 {
		b.downloaded += seedtest.OddBytes.Name(c.Rand, honeyant.MaxName)
		b.must(b.on(3).Mkdir(b.ctx, b.downloaded))
		b.downloaded += "/"
	}
	var pages file
	for range databasePages {
		pages = append(pages, b.piece(pageSize))
	}
	b.create(2, "db/data", pages)
	b.create(1, "log/0", nil)
	return b
}

// work is one day.
func (b *business) work(logLines int) {
	b.today++
	for range logLines {
		line := b.piece(100 + b.c.Rand.IntN(100))
		b.must(b.on(1).Append(b.ctx, "log/0", line.bytes()))
		b.files["log/0"] = append(b.files["log/0"], line)
	}
	b.commit(4)
	mail := func(day, n int) string { return fmt.Sprintf("mail/%d.%d", day, n) }
	for n, size := range []int{1000, 6000, 2500} {
		b.create(1, mail(b.today, n), file{b.piece(size + b.c.Rand.IntN(1500))})
	}
	b.remove(3, mail(b.today-2, b.c.Rand.IntN(3)))
	if b.today%7 == 1 {
		b.create(3, fmt.Sprint("photos/", b.today), file{b.piece(150_000 + b.c.Rand.IntN(150_000))})
		if b.today%21 == 8 {
			b.remove(3, fmt.Sprint("photos/", b.today-7))
		}
	}
	for range 2 { // an editor saves by rename
		b.create(3, "office/.saving", file{b.piece(20_000 + b.c.Rand.IntN(20_000))})
		b.rename(3, "office/.saving", fmt.Sprint("office/", b.today%4))
	}
	b.download()
	b.snapshot()
}

// download replaces yesterday's file of odd bytes, whose path is about as long as a key can be.
func (b *business) download() {
	b.remove(3, b.downloaded)
	name := seedtest.OddBytes.Name(b.c.Rand, honeyant.MaxName-b.c.Rand.IntN(32))
	b.downloaded = path.Join(path.Dir(b.downloaded), name)
	b.create(3, b.downloaded, file{b.piece(inline - 1 + b.c.Rand.IntN(3))})
}

// commit overwrites pages of the database, with an fsync for each.
func (b *business) commit(pages int) {
	attr, err := b.on(2).Stat(b.ctx, "db/data")
	b.must(err)
	f, err := b.c.Host(2).Volume().Open(b.ctx, attr.Ino, vfs.OpenFlags{Read: true, Write: true})
	b.must(err)
	for range pages {
		at, page := b.c.Rand.IntN(databasePages), b.piece(pageSize)
		_, err := f.WriteAt(b.ctx, page.bytes(), int64(at*pageSize), vfs.WriteFlags{})
		b.must(err, f.Fsync(b.ctx, true))
		b.bury(b.files["db/data"][at])
		b.files["db/data"][at] = page
	}
	b.must(f.Flush(b.ctx, 0), f.Release(b.ctx, 0), b.on(2).Sync(b.ctx))
}

func snapshotName(day int) string { return fmt.Sprint("day-", day) }

func (b *business) snapshot() {
	office, name := b.c.Host(3), snapshotName(b.today)
	b.must(office.Command("snapshot.begin", snapshot.Request{Path: "/", Name: name}, nil))
	b.c.Eventually("the snapshot "+name, 5*time.Minute, func() bool {
		sim.Sleep(time.Second)
		var all []snapshot.Snapshot
		b.must(office.Command("snapshot.ls", nil, &all))
		return slices.ContainsFunc(all, func(s snapshot.Snapshot) bool { return s.Name == name && s.State == snapshot.Ready })
	})
	if expired := b.today - keptSnapshots; expired > 0 {
		b.must(office.Command("snapshot.rm", snapshot.Request{Name: snapshotName(expired)}, nil))
		b.past = slices.DeleteFunc(b.past, func(p piece) bool { return p.died <= expired+1 })
	}
}

func (b *business) rotateLogs() {
	for n := keptLogs; n > 0; n-- {
		b.rename(1, fmt.Sprint("log/", n-1), fmt.Sprint("log/", n))
	}
	b.create(1, "log/0", nil)
}

// liveBytes returns what one copy of the files and snapshots needs in the stores.
func (b *business) liveBytes() int {
	live := file(b.past).size()
	for _, f := range b.files {
		if size := f.size(); size > inline {
			live += size
		}
	}
	return live
}

// verify reads the files below dir. Each machine reads what another one wrote.
func (b *business) verify(dir string) {
	for name, f := range b.files {
		reader := b.on(2)
		if path.Dir(name) == "db" {
			reader = b.on(3)
		}
		got, err := reader.Get(b.ctx, path.Join(dir, name))
		if b.must(err); !bytes.Equal(got, f.bytes()) {
			b.c.TB.Fatalf("day %d: %s has other bytes than were written", b.today, path.Join(dir, name))
		}
	}
}
