package kernelcache

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// program is a thread, with a descriptor unless in is nil.
type program struct {
	*model
	in *kernelInode
	h  *Handle
}

type step func(*program)

// value returns the cells of a write within one page.
func (p *program) value(most int) (off int, data []int) {
	p.clock++
	off, n := p.rng.IntN(min(mostCells, most+1)), perPage
	if p.rng.IntN(3) == 0 {
		off -= off % perPage
	} else {
		n = 1 + p.rng.IntN(perPage-off%perPage)
	}
	return off, slices.Repeat([]int{p.clock}, n)
}

func (p *program) file() *content { return &p.world().of[p.world().name] }

func (p *program) named(fn func(*kernelInode)) {
	floor := p.acknowledged
	in := p.walk().in
	p.expect(floor, "the name's inode", in.ino, func(w *world) bool { return w.name == in.ino })
	fn(in)
	in.users--
}

// with runs fn with a new descriptor.
func (p *program) with(h Handle, fn step) {
	p.named(func(in *kernelInode) {
		p.acknowledge(p.open(in, &h))
		fn(&program{p.model, in, &h})
		p.close(in, &h)
	})
}

func (p *program) readBy(how func(*kernelInode, *Handle, int, int) []int, floor int) {
	resized := p.in.resized
	got := how(p.in, p.h, 0, mostCells)
	p.expectBytes(floor, p.in.ino, got, func(i int) bool { return p.in.cutting || resized[i] != p.in.resized[i] })
}

// The steps of programs that have the file open.

func read(p *program) { p.readBy(p.read, p.acknowledged) }

// peek reads a part, and so leaves some pages out of the cache.
func peek(p *program) {
	off := p.rng.IntN(mostCells)
	p.read(p.in, p.h, off, off+1)
}

func lockAndMap(p *program) {
	floor := p.acknowledged
	var err error
	p.request("SETLK", func() { err = p.carry(p.c.Locked(p.in.ino, p.now.id, time.Minute)) })
	if err == nil {
		p.readBy(p.readPages, floor)
	}
}

func write(p *program) {
	off, data := p.value(p.file().size)
	if p.h.Append {
		data = data[:1]
	}
	p.writeAt(off, data)
}

// writeLast writes the whole last page.
func writeLast(p *program) {
	p.clock++
	p.writeAt(max(0, p.file().size-1)/perPage*perPage, slices.Repeat([]int{p.clock}, perPage))
}

// writeAndMap expects a mapping to show a whole page as soon as it is written.
func writeAndMap(p *program) {
	p.clock++
	want := slices.Repeat([]int{p.clock}, perPage)
	p.writeAt(0, want)
	if got := p.readPages(p.in, p.h, 0, perPage); !slices.Equal(got, want) {
		p.fail("the mapping has %v after a write of %v", got, want)
	}
}

func writeAndRead(p *program) { write(p); read(p) }

// seekEnd goes by the kernel's size, not by the reply.
func seekEnd(p *program) {
	p.getAttr(p.in, p.h)
	if p.in.size != p.file().size {
		p.fail("the end is at %d, not %d", p.in.size, p.file().size)
	}
}

func (p *program) writeAt(off int, data []int) {
	p.log("writes %v at %d", data, off)
	p.writes[data[0]] = -1
	state := p.write(p.in, p.h, off, data)
	p.writes[data[0]] = state
	p.acknowledge(state)
	if state > 0 && !p.h.Append && !slices.Equal(p.history[state].of[p.in.ino].cells[off:][:len(data)], data) {
		p.fail("a write of %v has stored other bytes", data)
	}
}

func (p *program) setAttr(size int) {
	state := 0
	p.model.setAttr(p.in, size >= 0, func() (r attrReply, ok bool) {
		r, state = p.serveSetAttr(p.in.ino, size)
		return r, true
	})
	p.acknowledge(state)
}

func truncate(p *program) { p.setAttr(p.rng.IntN(mostCells)) }
func chmod(p *program)    { p.setAttr(-1) }
func fsync(p *program)    { p.request("FSYNC", func() { p.commit(p.in.ino) }) }

// The steps of any program.

func (p *program) stat(in *kernelInode, floor int) {
	size, mtime, mode := p.getAttr(in, nil)
	p.expect(floor, "stat", []int{size, mtime, mode}, func(w *world) bool {
		c := &w.of[in.ino]
		return c.size == size && c.mode == mode && (c.mtime == mtime || p.c.LazyMtime)
	})
}

func stat(p *program) {
	floor := p.acknowledged
	p.named(func(in *kernelInode) { p.stat(in, floor) })
}

func statOther(p *program) {
	floor := p.acknowledged
	p.mayLookUp()
	exists := p.findOther(false)
	p.expect(floor, "the other name", exists, func(w *world) bool { return w.other == exists })
}

// toggleHere creates or removes the second name. may_create and may_delete check the permissions
// again, under the directory's lock.
func toggleHere(p *program) {
	dir := p.inodes[rootIno]
	p.mayLookUp()
	p.lock(&dir.locked)
	p.findOther(true)
	p.mayLookUp()
	exists, timeout := p.serveToggle()
	p.linger()
	p.setOther(exists, timeout)
	dir.locked, dir.until = false, 0
}

// mapLater reads a mapping a second after the last change.
func mapLater(p *program) {
	read(p)
	forgeThere(p)
	floor := p.acknowledged
	p.pause(time.Second)
	p.readBy(p.readPages, floor)
}

func statDir(p *program) { p.stat(p.inodes[rootIno], p.acknowledged) }

// permission is fuse_permission. It goes by the kernel's mode, not by the reply.
func permission(p *program) {
	floor := p.acknowledged
	p.named(func(in *kernelInode) {
		p.getAttr(in, nil)
		p.expect(floor, "the kernel's mode", in.mode, func(w *world) bool { return w.of[in.ino].mode == in.mode })
	})
}

// laterPermission is permission where only replies can bring the mode. A refresh may cost one.
func laterPermission(p *program) {
	p.named(func(in *kernelInode) {
		p.getAttr(in, nil)
		p.getAttr(in, nil)
		if in.mode != p.file().mode {
			p.fail("the kernel goes by the mode %o, not %o", in.mode, p.file().mode)
		}
	})
}

// glanceAndRead reads under the timeout that a listing has brought.
func glanceAndRead(p *program) { glance(p); read(p) }

// cutAndUpdate writes the last page of a file that has shrunk since the kernel saw it.
func cutAndUpdate(p *program) {
	p.named(func(in *kernelInode) {
		p.remote(func(c *content) { c.resize(max(0, c.size-1)) })
		if p.rng.IntN(2) == 0 { // so that the next open keeps the pages
			h := &Handle{Read: true}
			p.open(in, h)
			p.close(in, h)
		}
		h := &Handle{Read: true, Write: true}
		p.open(in, h)
		writeLast(&program{p.model, in, h})
		p.close(in, h)
	})
}

// writeAndCut makes the kernel's size too large, without a reply that shows it.
func writeAndCut(p *program) {
	writeLast(p)
	p.remote(func(c *content) { c.resize(c.size - 1) })
	writeLast(p)
}

func openAndLock(p *program) {
	p.with(Handle{Read: true}, func(p *program) { peek(p); lockAndMap(p); lockAndMap(p) })
}

func truncateByName(p *program) {
	p.named(func(in *kernelInode) { truncate(&program{model: p.model, in: in}) })
}

func openAndMap(p *program) {
	floor := p.acknowledged
	p.with(Handle{Read: true, Write: p.rng.IntN(2) == 0}, func(p *program) { p.readBy(p.readPages, floor) })
}

func cat(p *program)          { p.with(Handle{Read: true}, read) }
func openAndPeek(p *program)  { p.with(Handle{Read: true}, peek) }
func openAndClose(p *program) { p.with(Handle{Read: true}, func(*program) {}) }
func update(p *program)       { p.with(Handle{Read: true, Write: true}, write) }
func overwrite(p *program)    { p.with(Handle{Write: true}, write) }
func appendTo(p *program)     { p.with(Handle{Write: true, Append: true}, write) }
func evict(p *program)        { p.evict() }
func glance(p *program)       { p.list(p.openDir()) }
func rest(p *program)         { p.pause(restlessFor + timeoutSlack); p.carry(p.c.Tick()) }

// list lists the directory twice through one descriptor.
func list(p *program) {
	cache := p.openDir()
	for range 2 {
		if other := p.list(cache); other != p.world().other {
			p.fail("the listing is old")
		}
		if p.rng.IntN(2) == 0 {
			createThere(p)
		}
	}
}

// listLater lists the directory again when the kernel has processed all replies.
func listLater(p *program) {
	cache := p.openDir()
	p.list(cache)
	for range 3 {
		floor := p.acknowledged
		p.pause(2 * replyDelay)
		other := p.list(cache)
		p.expect(floor, "the listing", other, func(w *world) bool { return w.other == other })
	}
}

// checkACL is fuse_permission for the directory. stat renews the attributes, but not the ACL.
func checkACL(p *program) {
	in, want := p.inodes[rootIno], p.world().of[rootIno].mtime
	if in.until.Age() >= 0 {
		in.acl = nil
		p.getAttr(in, nil)
	}
	if in.acl == nil {
		p.request("GETXATTR", func() { p.c.ACL(rootIno); in.acl = &want })
	}
	if *in.acl != want {
		p.fail("the ACL is old")
	}
}

// echo raises an inotify event for a change elsewhere.
func echo(p *program) {
	p.named(func(in *kernelInode) {
		p.model.setAttr(in, false, func() (attrReply, bool) { return p.serveEcho(in.ino) })
		close(p.sizing)
		p.sizing = nil
	})
}

// appendLater appends when the pages have been loaded since the open.
func appendLater(p *program) {
	p.with(Handle{Write: true, Append: true}, func(p *program) {
		cat(p)
		write(p)
		openAndMap(p)
	})
}

// mkdir changes the directory under an exclusive lease. The kernel's side is fuse_dir_changed.
func mkdir(p *program) {
	state := 0
	p.request("MKDIR", func() {
		state = p.change(rootIno, false, func(*world, *content) {})
		p.carry(p.c.ChangedHere([]honeyant.Ino{rootIno}, p.now.id))
	})
	p.inodes[rootIno].until = 0
	p.acknowledge(state)
}

func bind(p *program) {
	p.bound = p.walk()
	p.bound.in.users--
}

func mountInside(p *program) {
	d := p.walk()
	d.mounted = true
	d.in.users--
}

func mountInsideBound(p *program) {
	if p.bound != nil {
		p.bound.mounted = true
	}
}

// The steps of other machines.

func (p *program) remote(fn func(*content)) {
	p.elsewhere(p.world().name, func(_ *world, c *content) { fn(c) })
}

func writeThere(p *program) { p.remote(func(c *content) { c.write(p.value(c.size)) }) }
func cutThere(p *program)   { p.remote(func(c *content) { c.resize(p.rng.IntN(c.size + 1)) }) }
func chmodThere(p *program) { p.remote(func(c *content) { c.mode = p.clock % 0o777 }) }

func appendThere(p *program) {
	p.remote(func(c *content) {
		if c.size < mostCells {
			c.write(c.size, []int{p.clock})
		}
	})
}

// forgeThere changes the bytes, but neither the size nor the mtime.
func forgeThere(p *program) { p.elsewhere(p.world().name, p.forge) }

func (p *program) forge(w *world, c *content) {
	c.write(0, slices.Repeat([]int{p.clock}, c.size))
	c.mtime = p.history[len(p.history)-2].of[w.name].mtime
}

func renameThere(p *program) {
	p.elsewhere(rootIno, func(w *world, _ *content) { w.name ^= 1 })
}

func createThere(p *program) {
	p.elsewhere(rootIno, func(w *world, _ *content) { w.other = !w.other })
}

// createAndRest keeps pace with listLater.
func createAndRest(p *program) {
	if p.rng.IntN(3) > 0 {
		createThere(p)
	}
	p.pause(2 * replyDelay)
}

// forgeWithoutRecall is a change after the lease has run out.
func forgeWithoutRecall(p *program) { p.acknowledge(p.change(firstFile, false, p.forge)) }

// changeInVain is a call that takes effect and fails, so that the kernel corrects nothing.
func changeInVain(p *program) {
	done := p.c.Change(p.in.ino)
	forgeWithoutRecall(p)
	done(errRefused)
	openAndMap(p)
}

// forgeDuringCommit opens the file while the volume takes a change elsewhere for its own commit.
func forgeDuringCommit(p *program) {
	if f := p.memory[p.in.ino]; f.dirty() {
		forgeThere(p)
		f.changes, f.tentative = f.changes-1, true
		openAndMap(p)
		f.changes, f.tentative = f.changes+1, false
	}
}

// lose takes back the writes that are not committed.
func lose(p *program) {
	if f := p.memory[p.world().name]; f != nil && f.dirty() {
		p.remote(func(c *content) { *c = f.committed })
	}
}

// The steps of a program that has the file to itself, and has mapped it.

func store(p *program) {
	if p.in.size == 0 {
		return
	}
	p.clock++
	at, v := p.rng.IntN(p.in.size), p.clock
	page := p.getPage(p.in, p.h, at/perPage)
	p.sleep(func() bool { return !p.in.writing[at/perPage] }, 0)
	page.cells[at%perPage], page.dirty, p.in.mapper = v, true, p.h
	p.log("has stored %d at %d", v, at)
	if !p.refuses {
		p.want.cells[at] = v
	}
}

func storeInVain(p *program) {
	p.sync(p.in)
	p.refuses = true
	store(p)
	p.sync(p.in)
	p.refuses = false
	verify(p)
}

// loseLock expects that what a fenced program has stored never reaches the file.
func loseLock(p *program) {
	p.sync(p.in)
	p.refuses = true
	store(p)
	p.carry(p.c.Fenced(p.h))
	p.pause(time.Second)
	p.refuses = false
	verify(p)
}

func (p *program) extend(h Handle) {
	p.with(h, func(p *program) {
		if h.Truncate {
			p.want.resize(0)
		}
		p.clock++
		if p.want.size < mostCells {
			data := []int{p.clock}
			p.write(p.in, p.h, p.want.size, data)
			p.want.write(p.want.size, data)
		}
	})
}

func rewrite(p *program) { p.extend(Handle{Read: true, Write: true, Truncate: true}) }
func extend(p *program)  { p.extend(Handle{Write: true, Append: true}) }

// patch writes through a descriptor whose O_APPEND was cleared.
func patch(p *program) {
	p.with(Handle{Write: true, Append: true}, func(direct *program) {
		store(p)
		off, data := p.value(p.want.size)
		p.positioned = true
		p.write(p.in, direct.h, off, data)
		p.positioned = false
		p.want.write(off, data)
	})
}

func verify(p *program) {
	p.sync(p.in)
	want, c := p.want.cells[:p.want.size], p.file()
	if got := p.read(p.in, p.h, 0, mostCells); !slices.Equal(got, want) || !slices.Equal(c.cells[:c.size], want) {
		p.fail("has read %v of the file %v, want %v", got, c.cells[:c.size], want)
	}
}

// flush is the kernel's flusher.
func flush(p *program) {
	for range 20 {
		p.yield()
	}
	if in := p.inodes[firstFile]; in != nil {
		p.writeBack(in, p.rng.IntN(len(in.pages)))
	}
}
