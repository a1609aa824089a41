package kernelcache

import (
	"flag"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// model is a Cache between a kernel, a volume, programs and other machines.
type model struct {
	scheduler
	kernel
	c *Cache

	history         []world
	acknowledged    int         // every call that begins now must see this state or a later one
	writes          map[int]int // for each value, the number of states when its write ended
	clock           int
	memory          [firstFile + 2]*memory
	recalls         [firstFile + 2]int
	private, pushes bool
	refuses         bool // the volume refuses writes
	positioned      bool // fcntl has cleared O_APPEND
	pushed          map[*thread][]int
	programs        []int
	want            content // the file, for steps that run alone
}

func (m *model) acknowledge(state int) { m.acknowledged = max(m.acknowledged, state) }

// expect fails unless a state from floor on is as a program saw it.
func (m *model) expect(floor int, what string, got any, is func(*world) bool) {
	for i := floor; i < len(m.history); i++ {
		if is(&m.history[i]) {
			return
		}
	}
	m.fail("%s is %v, which no state from %d on has", what, got, floor)
}

// expectBytes checks a read of a whole file. Each cell must be of a state from floor on, or of a
// write in progress. Two known gaps allow a zero: the file was cut there during the read, or a
// write through the pages has extended it.
func (m *model) expectBytes(floor int, ino honeyant.Ino, got []int, extended bool) {
	m.log("has read %v", got)
	m.expect(floor, "the length", len(got), func(w *world) bool { return w.of[ino].size <= len(got) })
	for i, v := range got {
		if ended, own := m.writes[v]; own && (ended < 0 || ended > floor) || v == 0 && extended {
			continue
		}
		long := false
		m.expect(floor, "a cell of the bytes", got, func(w *world) bool {
			c := &w.of[ino]
			long = long || i < c.size
			return long && c.cells[i] == v
		})
	}
}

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
	extended := p.in.extended
	got := how(p.in, p.h, 0, mostCells)
	p.expectBytes(floor, p.in.ino, got, extended != p.in.extended)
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
	p.request("SETLK", func() { p.carry(p.c.Locked(p.in.ino, p.now.id, time.Minute)) })
	p.readBy(p.readPages, floor)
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

func (p *program) writeAt(off int, data []int) {
	p.log("writes %v at %d", data, off)
	p.writes[data[0]] = -1
	state := p.write(p.in, p.h, off, data)
	p.writes[data[0]] = state
	if p.acknowledge(state); state > 0 && !p.h.Append && !slices.Equal(p.history[state].of[p.in.ino].cells[off:][:len(data)], data) {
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

func statDir(p *program) { p.stat(p.inodes[rootIno], p.acknowledged) }

// permission looks at the mode that the kernel goes by. It may discard one reply for a refresh.
func permission(p *program) {
	p.named(func(in *kernelInode) {
		p.getAttr(in, nil)
		p.getAttr(in, nil)
		if in.mode != p.file().mode {
			p.fail("the kernel goes by the mode %o, not %o", in.mode, p.file().mode)
		}
	})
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
func forgeThere(p *program) {
	p.remote(func(c *content) {
		c.write(0, slices.Repeat([]int{p.clock}, c.size))
		c.mtime = p.history[len(p.history)-2].of[p.world().name].mtime
	})
}

func renameThere(p *program) {
	p.elsewhere(rootIno, func(w *world, _ *content) { w.name ^= 1 })
}

func createThere(p *program) {
	p.elsewhere(rootIno, func(w *world, _ *content) { w.other = !w.other })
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

func (p *program) extend(h Handle) {
	p.with(h, func(p *program) {
		if h.Truncate {
			p.want.resize(0)
		}
		if p.clock++; p.want.size < mostCells {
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

// role is a thread that takes random steps.
type role struct {
	holds bool // it keeps the file open
	steps []step
}

func holder(steps ...step) role { return role{true, steps} }
func anyone(steps ...step) role { return role{false, steps} }

type scenario struct {
	name    string
	private bool
	roles   []role
}

var scenarios = []scenario{
	{"alone", false, []role{anyone(cat, openAndMap, update, overwrite, appendTo, stat, list, writeThere, forgeThere, cutThere, createThere, renameThere, lose, evict, rest)}},
	{"database", true, []role{holder(read, write, write, fsync, stat, permission, chmodThere, forgeThere, lose, lockAndMap, glance, cat, truncate, chmod)}},
	{"connections", true, []role{anyone(update, update, cat, openAndMap, stat, overwrite, appendLater, forgeThere, lose, evict, rest)}},
	{"growing", false, []role{holder(read), holder(read, lockAndMap), anyone(stat, cat, glance), anyone(appendThere)}},
	{"log", true, []role{holder(read), holder(read), anyone(appendTo), anyone(stat, cat)}},
	{"opens", false, []role{anyone(openAndMap, cat), anyone(openAndMap, openAndPeek), anyone(stat, evict), anyone(writeThere, forgeThere, appendThere)}},
	{"locks", false, []role{holder(lockAndMap), holder(read, peek, lockAndMap), anyone(stat), anyone(writeThere, forgeThere, cutThere)}},
	{"writers", true, []role{holder(write, read), holder(read, peek, write), anyone(stat, cat, openAndPeek)}},
	{"overwriters", true, []role{holder(read, peek), anyone(overwrite, update), anyone(openAndPeek, cat)}},
	{"truncations", true, []role{holder(write, truncate), holder(read), anyone(stat, cat)}},
	{"shared", false, []role{holder(write, write, read), holder(lockAndMap, read), anyone(stat), anyone(writeThere, appendThere)}},
	{"shrinking", false, []role{holder(write, read), anyone(stat, glance), anyone(cutThere, appendThere)}},
	{"shrinking while closed", false, []role{anyone(update, openAndClose), anyone(stat), anyone(cutThere, appendThere)}},
	{"random reads", false, []role{anyone(openAndPeek), anyone(openAndMap), anyone(forgeThere, overwrite)}},
	{"shrinking under a page", false, []role{holder(writeLast, peek), anyone(stat), anyone(cutThere)}},
	{"mapping", true, []role{holder(store, store, rewrite, extend, patch, storeInVain, verify), anyone(flush)}},
	{"names", false, []role{anyone(stat, cat, evict), anyone(stat, glance), anyone(renameThere, writeThere), anyone(renameThere, writeThere)}},
	{"directory", true, []role{anyone(statDir), anyone(statDir, mkdir)}},
	{"inner mount", false, []role{anyone(stat, mountInside, createThere)}},
	{"bound directory", false, []role{anyone(stat, bind, mountInsideBound, createThere)}},
}

// play runs a scenario in the order of a seed, and returns what went wrong first.
func play(s scenario, seed uint64, without safeguard, trace *strings.Builder) string {
	rng := rand.New(rand.NewPCG(seed, 1))
	m := &model{private: s.private, pushes: rng.IntN(2) == 0, writes: map[int]int{}, pushed: map[*thread][]int{}, clock: 2}
	m.scheduler = scheduler{rng: rng, hold: 2 + rng.IntN(8), trace: trace}
	m.c = New(Config{
		Calm: time.Duration(rng.IntN(4)/3) * time.Second, LazyMtime: rng.IntN(4) == 0, Log: slog.New(slog.DiscardHandler),
		Nudges:   func(id uint32) bool { return m.find(id).nudges },
		Idle:     func(id uint32) bool { return m.find(id) == nil },
		Runtime:  m.runtime,
		Siblings: func(uint32) []int { return m.programs },
	})
	m.c.without, m.c.protectFrom, m.c.DropsPages = without, pageSize, rng.IntN(3) > 0
	if m.c.Connect(); rng.IntN(8) > 0 {
		m.c.Enable(func() (inside, bound bool) {
			return m.name != nil && m.name.mounted || m.bound != nil && m.bound.mounted, m.bound != nil
		})
	}
	w := world{name: firstFile}
	for i := range 2 {
		w.of[int(firstFile)+i].write(0, slices.Repeat([]int{1 + i}, 1+rng.IntN(mostCells-2)))
	}
	m.history, m.want, m.inodes[rootIno] = []world{w}, w.of[firstFile], &kernelInode{ino: rootIno}
	var shared *Handle // as by threads of one process, of which only one has opened the file
	for i, r := range s.roles {
		act := func(p *program) {
			for range 16 / len(s.roles) {
				if m.yield(); rng.IntN(2) == 0 {
					m.pause(time.Duration(1+rng.IntN(30)) * tick)
				}
				r.steps[rng.IntN(len(r.steps))](p)
			}
		}
		m.spawn(func() {
			if p := (&program{model: m}); !r.holds {
				act(p)
			} else if i > 0 && rng.IntN(2) == 0 {
				m.sleep(func() bool { return shared != nil }, 0)
				act(&program{m, m.inodes[firstFile], shared})
			} else {
				p.named(func(in *kernelInode) {
					h := &Handle{Read: true, Write: true}
					m.open(in, h)
					shared = h
					act(&program{m, in, h})
				})
			}
		})
		m.programs = append(m.programs, int(m.made))
	}
	m.run()
	if m.spawn(func() { m.sync(m.walk().in); cat(&program{model: m}) }); m.failure == "" {
		m.acknowledge(len(m.history) - 1)
	}
	m.run()
	return m.failure
}

var seeds = flag.Uint64("seeds", 250, "how many orders of each scenario the model tries")

// No order lets a program read a wrong byte, store one, or see an old name or attribute.
func TestModel(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var failed []uint64
				shortest := ""
				for seed := range *seeds {
					if play(s, seed, 0, nil) == "" {
						continue
					}
					var trace strings.Builder
					failed = append(failed, seed)
					if trace.WriteString(play(s, seed, 0, &trace)); shortest == "" || trace.Len() < len(shortest) {
						shortest = trace.String()
					}
				}
				if failed != nil {
					t.Errorf("%d seeds fail, from %d on. The shortest run:\n%s", len(failed), failed[0], shortest)
				}
			})
		})
	}
}

// needed has the scenario that shows the need for each safeguard.
var needed = [safeguards]struct{ name, scenario string }{
	refuseLateTimeouts:    {"refuseLateTimeouts", "names"},
	expireNames:           {"expireNames", "alone"},
	expireAttrs:           {"expireAttrs", "alone"},
	expireListings:        {"expireListings", "alone"},
	queueRecalls:          {"queueRecalls", "names"},
	awaitNewInodes:        {"awaitNewInodes", "names"},
	awaitListedNames:      {"awaitListedNames", "names"},
	expireOwnChanges:      {"expireOwnChanges", "directory"},
	spareInnerMounts:      {"spareInnerMounts", "inner mount"},
	spareBoundParts:       {"spareBoundParts", "bound directory"},
	countChanges:          {"countChanges", "database"},
	compareVersions:       {"compareVersions", "alone"},
	spoilByWrites:         {"spoilByWrites", "connections"},
	awaitFirstDrop:        {"awaitFirstDrop", "opens"},
	refreshForAttrs:       {"refreshForAttrs", "database"},
	refreshForLocks:       {"refreshForLocks", "locks"},
	refreshForOpens:       {"refreshForOpens", "opens"},
	raiseAtFirstOpen:      {"raiseAtFirstOpen", "opens"},
	raiseAfterDrop:        {"raiseAfterDrop", "growing"},
	awaitEarlierRefresh:   {"awaitEarlierRefresh", "locks"},
	awaitReaders:          {"awaitReaders", "growing"},
	awaitSiblings:         {"awaitSiblings", "growing"},
	askWhileChanging:      {"askWhileChanging", "growing"},
	lowerByNudge:          {"lowerByNudge", "shrinking"},
	discardForNudge:       {"discardForNudge", "shrinking under a page"},
	rememberSizes:         {"rememberSizes", "shrinking while closed"},
	noteShortReads:        {"noteShortReads", "growing"},
	noteFailedWrites:      {"noteFailedWrites", "mapping"},
	dropBeforeDirect:      {"dropBeforeDirect", "mapping"},
	dropAfterDirect:       {"dropAfterDirect", "overwriters"},
	dropOvertaken:         {"dropOvertaken", "writers"},
	filterWriteback:       {"filterWriteback", "mapping"},
	refuseLatePushes:      {"refuseLatePushes", "random reads"},
	refusePushesToWriters: {"refusePushesToWriters", "writers"},
	awaitPushes:           {"awaitPushes", "random reads"},
	showNewAccess:         {"showNewAccess", "database"},
	askAgainForMtime:      {"askAgainForMtime", "database"},
	holdForMtimeNudge:     {"holdForMtimeNudge", "shared"},
}

const mostSeeds = 20_000

func TestEachSafeguardIsNeeded(t *testing.T) {
	for without := safeguard(1); without < safeguards; without++ {
		t.Run(needed[without].name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := scenarios[slices.IndexFunc(scenarios, func(s scenario) bool { return s.name == needed[without].scenario })]
				for seed := range uint64(mostSeeds) {
					if failure := play(s, seed, without, nil); failure != "" && play(s, seed, 0, nil) == "" {
						t.Logf("%s, seed %d: %s", s.name, seed, failure)
						return
					}
				}
				t.Error("the model does not fail without it: delete it, or let the model show the need")
			})
		})
	}
}
