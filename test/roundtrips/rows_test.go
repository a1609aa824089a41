package roundtrips

import (
	"fmt"
	"math/rand/v2"
	"path"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/test/sim"
)

func TestRoundTrips(t *testing.T) {
	for _, group := range []struct {
		name string
		run  func(*colony)
	}{{"git", git}, {"cold", cold}, {"web", web}, {"trees", trees}, {"media", media}, {"mail", mail}, {"s3", s3}, {"bulk", s3Bulk},
		{"ranges", ranges}} {
		t.Run(group.name, func(t *testing.T) { check(t, limits, group.run) })
	}
}

func git(c *colony) {
	names := sources(2000)
	c.spread(trip)
	c.once("git clone, per file", len(names), func() { c.a.gitClone(names) })
	sim.Sleep(2 * time.Second)
	c.a.gitStatus(names)
	c.once("git status, warm", 1, func() { c.a.fork().gitStatus(names) })
	c.once("git status, cold", 1, func() { c.b.gitStatus(names) })
	c.once("git status after another machine ran it", 1, func() { c.a.fork().gitStatus(names) })
}

func cold(c *colony) {
	names := sources(1000)
	c.store.in("opened").unpack(names)
	for _, dir := range []string{"listed", "searched", "near"} {
		c.store.in(dir).unpack(names[:400])
	}
	c.spread(trip)
	order := rand.New(rand.NewPCG(1, 1)).Perm(len(names))
	c.once("cold ls -lR, per directory", 40, func() { c.a.listLong("listed") })
	sim.Sleep(time.Second)
	c.once("cold grep -r, per directory", 40, func() {
		c.a.walk("searched", func(name string) {
			if a := c.a.stat(name); a.IsFile() {
				c.a.read(name, whole)
			}
		})
	})
	sim.Sleep(time.Second)
	c.each("cold open and read by path", 40, 0, nil, func(i int) { c.a.read("opened/"+names[order[i]], whole) })
	c.spread(2 * time.Millisecond)
	c.once("cold ls -lR at 2 ms, per directory", 40, func() { c.b.listLong("near") })
}

func web(c *colony) {
	const pause = 30 * time.Millisecond
	code, sessions := sources(60), 0
	on := func(i int) thread { return []thread{c.a, c.b}[i%2] }
	newSession := func(i int) {
		sessions++
		on(i).session(fmt.Sprint("new", sessions))
	}
	c.store.in("code").unpack(code)
	c.store.mkdirAll("sessions")
	c.store.mkdirAll("cache")
	for i := range 50 {
		c.store.create(fmt.Sprint("cache/", i), 2000)
	}
	for i := range 72 {
		on(i).runCode(code)
		on(i).readCache()
		on(i).session(i % 12)
		sim.Sleep(pause)
	}
	c.spread(trip)
	c.each("warm code", 20, pause, nil, func(i int) { on(i).runCode(code) })
	c.each("session on one machine", 24, pause, nil, func(i int) { on(i).session(i % 12) })
	c.each("a page with code, session and cache", 28, pause, nil, func(i int) {
		if on(i).runCode(code); i%5 == 0 {
			newSession(i)
		} else {
			on(i).session(i % 12)
		}
		if on(i).readCache(); i%7 == 0 {
			on(i).replaceCache(i)
		}
	})
	sim.Sleep(time.Second) // the journals of the last row are flushed
	c.each("new session file", 16, pause, nil, newSession)
	c.each("session in turn", 22, pause, nil, func(i int) { on(i).session((i + 1) % 11) })
	c.each("replace a cache file", 12, pause, func(i int) { on(i + 1).readCache() }, func(i int) { on(i).replaceCache(i) })
	c.each("read ten unchanged cache files", 12, pause, c.a.replaceCache, func(int) { c.b.readCache() })
}

func trees(c *colony) {
	few, many := sources(60), sources(400)
	c.a.in("own").unpack(many)
	for _, dir := range []string{"removed", "moved"} {
		c.a.in(dir).rsync(few)
	}
	c.a.mkdirAll("moved/to")
	c.b.listLong("removed")
	c.b.listLong("moved")
	c.spread(trip)
	sim.Sleep(70 * time.Second)
	c.once("rsync of a new tree, per file", len(many), func() { c.a.fork().in("copy").rsync(many) })
	p := c.a.fork()
	c.once("rm -r that only A has seen, per file", len(many), func() { p.walk("own", p.remove) })
	c.once("rm -r a minute after B listed it, per file", len(few), func() { p.walk("removed", p.remove) })
	c.once("mv a minute after B listed it, per file", len(few), func() {
		for _, name := range few {
			p.rename("moved/"+name, "moved/to/"+path.Base(name))
		}
	})
}

func media(c *colony) {
	const photos, album = 40, 20
	photo := func(i int) string { return fmt.Sprintf("album%d/%04d.jpg", i/album, i) }
	for i := range photos {
		c.store.mkdirAll(path.Dir(photo(i)))
		c.store.create(photo(i), 1_500_000)
	}
	c.store.createSynced("table", 8<<20)
	c.spread(trip)
	c.each("a photo's stat and first 64 KB, cold", photos, 0, nil, func(i int) {
		if i%album == 0 {
			c.a.list(path.Dir(photo(i)))
		}
		c.a.stat(photo(i))
		c.a.read(photo(i), 64<<10)
	})
	table := c.a.open("table", syscall.O_RDONLY)
	defer table.close()
	c.each("random read of 4 KiB, cold", 60, 0, nil, func(i int) { table.pread(uint64(i*37%128<<16+pageSize), pageSize) })
}

func ranges(c *colony) {
	const pieces = 300
	sparse := c.store.open("sparse", newFile)
	for i := range int64(pieces) {
		sparse.writeAt(i<<16, pageSize)
	}
	sparse.close()
	c.spread(trip)
	for row, mode := range map[string]uint32{"fallocate": vfs.FallocKeepSize, "posix_fallocate": 0} {
		row = "1 MiB with " + row + " before each write"
		before := c.trace.commits.Load()
		c.once(row, 1, func() { c.a.writeAllocating(row, mode, 1<<20) })
		c.record(row+", in commits", float64(c.trace.commits.Load()-before))
	}
	c.once("seeks through 300 pieces, cold", 1, func() { c.a.findPieces("sparse", pieces) })
	c.once("seeks through 300 pieces, again", 1, func() { c.a.findPieces("sparse", pieces) })
}

func mail(c *colony) {
	const pause = 300 * time.Millisecond
	for _, dir := range []string{"tmp", "new", "cur"} {
		c.a.mkdirAll("own/" + dir)
		c.a.mkdirAll("shared/" + dir)
	}
	c.spread(trip)
	c.each("maildir delivery", 8, pause, nil, c.a.in("own").deliver)
	c.each("maildir delivery while B reads", 8, pause, func(int) { c.b.in("shared").readMail() }, c.a.in("shared").deliver)
}

func s3(c *colony) {
	const objects = 40
	bucket := c.a.in("bucket")
	together := func(prefix string) func() {
		return func() { bucket.parallel(8, objects, func(p thread, i int) { p.put(fmt.Sprint(prefix, i)) }) }
	}
	c.a.mkdirAll("bucket")
	bucket.put("first")
	c.spread(trip)
	c.each("S3 put of 16 KiB", 8, 300*time.Millisecond, nil, func(i int) { bucket.put(fmt.Sprint("alone", i)) })
	c.once("S3 puts, eight at a time, each", objects, together("many"))
	c.b.list("bucket")
	c.once("the same after B listed the bucket", objects, together("more"))
}

func s3Bulk(c *colony) {
	const objects = 400
	nested := func(i int) string { return fmt.Sprintf("files/%d/original/a.jpg", i) }
	for i := range objects {
		c.store.object(fmt.Sprint("flat/", i))
		c.store.object("nested/" + nested(i))
	}
	c.spread(trip)
	c.once("cold S3 list of 400 objects", 1, func() { c.a.listObjects("flat") })
	before := c.a.v.Stats().Journal.Flushes
	c.once("DeleteObjects of 400 nested keys", 1, func() { c.a.in("nested").deleteObjects(objects, nested) })
	c.record("the same, in flushes of the journal", float64(c.a.v.Stats().Journal.Flushes-before))
}
