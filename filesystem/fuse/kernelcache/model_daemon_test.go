package kernelcache

import (
	"errors"
	"time"

	"github.com/honeyant/honeyant"
)

// The model has a directory with one name, which leads to one of two files. A file has up to three
// pages of four cells. A cell stands for its bytes, and each write has a value of its own.
const (
	perPage   = 4
	mostCells = 3 * perPage
	rootIno   = honeyant.Ino(1)
	firstFile = honeyant.Ino(2)
)

// The directory's second name is missing at times. No program looks at its inode.
var theName, otherName = Name{rootIno, "name"}, Name{rootIno, "other"}

const otherIno = honeyant.Ino(9)

var cell = pageSize / perPage

func bytesOf(cells int) uint64 { return uint64(cells) * cell }
func cellsOf(bytes uint64) int { return int(bytes / cell) }

type content struct {
	cells                      [mostCells]int
	size, mtime, mode, version int
}

func (c *content) resize(size int) {
	clear(c.cells[size:])
	c.size = size
}

func (c *content) write(off int, data []int) {
	copy(c.cells[off:], data)
	c.size = max(c.size, off+len(data))
}

// world is one state of the colony.
type world struct {
	name  honeyant.Ino
	other bool // the directory has a second name
	of    [firstFile + 2]content
}

func (w *world) child(name string) honeyant.Ino {
	switch {
	case name == theName.Name:
		return w.name
	case w.other:
		return otherIno
	}
	return 0
}

// memory is a file that the volume has in memory. It implements File.
type memory struct {
	m              *model
	ino            honeyant.Ino
	known          content // no longer follows once the volume has forgotten the file
	committed      content
	changes, opens int
	tentative      bool
}

func (f *memory) dirty() bool { return f.known != f.committed }

func (f *memory) State() State {
	a := attrOf(f.ino, f.known)
	return State{Changes: uint64(f.changes), Size: a.Size, Mtime: a.Mtime, Tentative: f.tentative}
}

func (f *memory) Settled() (honeyant.Attr, bool) { return attrOf(f.ino, f.committed), !f.dirty() }
func (f *memory) Private() bool                  { return f.m.trouble == private || f.m.trouble == privateWithoutNudges }

func (f *memory) Leased() bool { return f.m.recalls[f.ino] == 0 }

// opening gives each open a File of its own.
type opening struct{ *memory }

func attrOf(ino honeyant.Ino, c content) honeyant.Attr {
	mode := uint32(honeyant.ModeFile)
	if ino == rootIno {
		mode = honeyant.ModeDir
	}
	return honeyant.Attr{
		Ino: ino, Size: bytesOf(c.size), Mode: mode | uint32(c.mode), Nlink: 1,
		Mtime: honeyant.Time{Sec: int64(c.mtime)}, Version: uint64(c.version),
	}
}

func (m *model) world() *world { return &m.history[len(m.history)-1] }

func (m *model) attr(ino honeyant.Ino) honeyant.Attr {
	defer m.yield()
	return attrOf(ino, m.world().of[ino])
}

// change makes a new state, and returns its number. Only a write through this kernel is neither
// counted nor committed at once.
func (m *model) change(ino honeyant.Ino, ownWrite bool, fn func(*world, *content)) int {
	m.history = append(m.history, *m.world())
	w := m.world()
	c := &w.of[ino]
	m.clock++
	c.mtime = m.clock
	if !ownWrite {
		c.version = m.clock
	}
	fn(w, c)
	m.log("state %d: inode %d is %v", len(m.history)-1, ino, *c)
	if f := m.memory[ino]; f != nil {
		f.known = *c
		if !ownWrite {
			f.changes, f.committed = f.changes+1, *c
			m.forget(f)
		}
	}
	return len(m.history) - 1
}

func (m *model) commit(ino honeyant.Ino) {
	if f := m.memory[ino]; f != nil && f.dirty() {
		m.clock++
		m.world().of[ino].version = m.clock
		f.known, f.committed = m.world().of[ino], m.world().of[ino]
		m.forget(f)
	}
}

func (m *model) forget(f *memory) {
	if f.opens == 0 && !f.dirty() {
		m.memory[f.ino] = nil
	}
}

// elsewhere is a change by another machine, which first recalls the lease.
func (m *model) elsewhere(ino honeyant.Ino, fn func(*world, *content)) {
	m.recalls[ino]++
	m.carry(m.c.Recalled([]honeyant.Ino{ino}, m.rng.IntN(2) == 0))
	m.yield()
	m.acknowledge(m.change(ino, false, fn))
	m.recalls[ino]--
}

// lease lasts while nobody recalls it and same holds.
func (m *model) lease(ino honeyant.Ino, same func() bool) Lease {
	return func() time.Duration {
		defer m.linger()
		if m.recalls[ino] > 0 || same != nil && !same() {
			return 0
		}
		return time.Minute
	}
}

func (m *model) carry(p Plan) error {
	defer m.yield()
	return p.Run(m.do)
}

// do carries out an action, as package fuse does.
func (m *model) do(a Action) error {
	switch a.Op {
	case Start:
		m.spawn(func() {
			if a.Time > 0 {
				m.pause(a.Time)
			}
			_ = a.Plan(m.do)
		})
		return nil
	case Wait:
		return m.await(a)
	case Load, Revalidate:
		return nil
	case CheckName:
		return m.checkName(a)
	case CheckLease:
		if m.checkName(a) != nil {
			return ErrUnleased
		}
		return nil
	case ListNames:
		return m.listNames(a)
	}
	if m.trouble == failingNotices && m.rng.IntN(2) == 0 && a.Op != RaiseSize || m.trouble == noNudges && a.Op == NudgeSize {
		m.linger()
		return errRefused
	}
	if m.trouble == privateWithoutNudges && a.Op == NudgeMtime {
		return errRefused
	}
	m.linger()
	defer m.yield()
	m.log("action %d on inode %d, from cell %d, size %d", a.Op, a.Ino, cellsOf(a.Off), cellsOf(a.Size))
	return m.notify(a)
}

func (m *model) checkName(a Action) error {
	defer m.linger()
	switch {
	case m.world().child(a.Name) != a.Child:
		return ErrChanged
	case m.recalls[rootIno] > 0:
		return ErrUnleased
	}
	return nil
}

func (m *model) await(a Action) error {
	if m.sleep(func() bool {
		select {
		case <-a.Done:
			return true
		default:
			return false
		}
	}, a.Time) {
		return nil
	}
	if a.Done != nil && m.trouble != slowPushes && a.Ino == 0 { // a directory's names may run out
		m.fail("a wait has reached its deadline")
	}
	return ErrLate
}

// request is a request and its reply. The functions below it are those of package fuse, without
// the volume's and the protocol's details.
func (m *model) request(name string, serve func()) {
	t := m.now
	t.asking = true
	m.yield()
	m.log("%s", name)
	if name != "READ" && name != "WRITE" && name != "RELEASE" {
		m.c.Asked(t.id)
	}
	serve()
	m.log("reply to %s", name)
	t.asking = false
	m.yield()
}

type attrReply struct {
	honeyant.Attr
	timeout, name time.Duration
}

func (m *model) attrTimeout(a honeyant.Attr, from Request) time.Duration {
	return m.c.AttrTimeout(a.Ino, from, m.lease(a.Ino, func() bool { return a == attrOf(a.Ino, m.world().of[a.Ino]) }))
}

func (m *model) beforeCheck(a *honeyant.Attr) {
	if plan := m.c.BeforeCheck(a, m.now.id); plan != nil {
		m.carry(plan)
	}
}

func (m *model) serveGetAttr(ino honeyant.Ino, h *Handle) (r attrReply) {
	m.request("GETATTR", func() {
		from := Request{Since: m.c.Generation(), Thread: m.now.id}
		a, timeout := m.attr(ino), true
		if plan := m.c.BeforeSearch(ino); plan != nil {
			m.carry(plan)
		}
		if h == nil {
			m.beforeCheck(&a)
		}
		m.carry(m.c.BeforeAttrs(ino, from.Thread))
		r.Attr = a
		if h != nil {
			var plan Plan
			timeout, plan = m.c.Revalidated(h, from.Thread, &r.Attr)
			m.carry(plan)
		}
		if timeout {
			r.timeout = m.attrTimeout(a, from)
		}
		m.carry(m.c.Shown(&r.Attr))
	})
	return r
}

func (m *model) serveLookup() (r attrReply) {
	m.request("LOOKUP", func() {
		from := Request{Since: m.c.Generation(), Thread: m.now.id, Finds: true}
		r.Attr = m.attr(m.world().name)
		m.c.Searched(rootIno)
		m.beforeCheck(&r.Attr)
		m.carry(m.c.BeforeAttrs(r.Ino, from.Thread))
		m.carry(m.c.Shown(&r.Attr))
		r.name = m.nameTimeout(theName, r.Ino, from)
		r.timeout = m.attrTimeout(r.Attr, from)
	})
	return r
}

func (m *model) nameTimeout(name Name, ino honeyant.Ino, from Request) time.Duration {
	return m.c.NameTimeout(name, ino, from, m.lease(rootIno, func() bool { return m.world().child(name.Name) == ino }))
}

func (m *model) serveLookupOther() (exists bool, timeout time.Duration) {
	m.request("LOOKUP of the other name", func() {
		from := Request{Since: m.c.Generation(), Thread: m.now.id}
		ino := m.world().child(otherName.Name)
		m.yield()
		exists, timeout = ino != 0, m.nameTimeout(otherName, ino, from)
	})
	return exists, timeout
}

// serveToggle creates or removes the second name at the leader. Other machines see that at once.
func (m *model) serveToggle() (exists bool, timeout time.Duration) {
	m.request("MKNOD or UNLINK", func() {
		done := m.c.ChangeName(otherName, m.now.id)
		m.elsewhere(rootIno, func(w *world, _ *content) { w.other = !w.other })
		exists = m.world().other
		m.linger()
		done(true)
		if exists {
			timeout = m.nameTimeout(otherName, otherIno, Request{Since: m.c.Generation(), Thread: m.now.id})
		}
	})
	return exists, timeout
}

func (m *model) serveReadDirPlus(cached bool) (other bool, r attrReply) {
	m.request("READDIRPLUS", func() {
		listed := func() {
			if cached {
				m.carry(m.c.Listed(rootIno, m.lease(rootIno, nil)))
			}
		}
		listed()
		w := *m.world()
		other = w.other
		m.linger()
		listed()
		from := Request{Since: m.c.Generation(), Thread: m.now.id, Finds: true}
		if names := m.nameTimeout(theName, w.name, from); names > 0 {
			r.Attr = m.attr(w.name)
			if r.timeout = m.attrTimeout(r.Attr, from); r.timeout > 0 {
				r.name = names
				m.carry(m.c.Shown(&r.Attr))
			}
		}
	})
	return other, r
}

func (m *model) serveOpen(h *Handle) (state int) {
	m.request("OPEN", func() {
		done := func(File) {}
		if h.Truncate {
			var plan Plan
			plan, done = m.c.BeforeTruncatingOpen(h.Ino)
			m.carry(plan)
		}
		f := m.memory[h.Ino]
		if f == nil {
			f = &memory{m: m, ino: h.Ino, known: m.world().of[h.Ino], committed: m.world().of[h.Ino]}
			m.memory[h.Ino] = f
		}
		f.opens++
		h.File = (&opening{f})
		if h.Truncate {
			state = m.change(h.Ino, false, func(_ *world, c *content) { c.resize(0) })
		}
		m.yield()
		done(h.File)
		plan := m.c.Open(h, m.now.id)
		m.yield()
		if m.sizing != nil && !h.Nudge {
			_ = m.await(Action{Done: m.sizing})
		}
		m.carry(plan)
		m.log("direct: %v, keep: %v", h.Direct, h.Keep)
	})
	return state
}

func (m *model) serveRelease(h *Handle) {
	m.request("RELEASE", func() {
		m.c.Close(h)
		m.yield()
		f := h.File.(*opening).memory
		f.opens--
		if m.trouble != private || m.rng.IntN(2) == 0 {
			m.commit(h.Ino)
		}
		m.forget(f)
	})
}

func (m *model) serveRead(h *Handle, off, n int, uncached bool) (data []int) {
	m.request("READ", func() {
		t := Transfer{Off: bytesOf(off), Size: bytesOf(n), Thread: m.now.id, Uncached: uncached}
		m.c.BeforeRead(h, t)
		since := m.c.Generation()
		push := m.pushes && m.c.MayPush(h.Ino, m.lease(h.Ino, nil))
		m.yield()
		c := m.world().of[h.Ino]
		data = c.cells[min(off, c.size):min(off+n, c.size)]
		m.yield()
		if push {
			plan := m.c.Push(h.Ino, since, 0, frame[:bytesOf(c.size)], t.Off, t.Off+t.Size)
			m.spawn(func() {
				m.pushed[m.now] = c.cells[:]
				m.linger()
				m.carry(plan)
			})
		}
		m.carry(m.c.AfterRead(h, t, bytesOf(len(data))))
	})
	return data
}

var (
	frame      = make([]byte, bytesOf(mostCells))
	errRefused = errors.New("refused")
)

// serveWrite takes the bytes from data only when the daemon reads the request.
func (m *model) serveWrite(h *Handle, t Transfer, data []int) (state int, err error) {
	m.request("WRITE", func() {
		data := append([]int(nil), data...)
		t.Thread = m.now.id
		if m.carry(m.c.BeforeWrite(h, t)) != nil {
			return
		}
		if t.Mapped {
			m.linger()
		}
		off, n := cellsOf(t.Off), t.Size
		if t.Append {
			off = m.world().of[h.Ino].size
		}
		if m.refuses || off+len(data) > mostCells {
			n, err = 0, errRefused
		} else {
			state = m.change(h.Ino, true, func(_ *world, c *content) { c.write(off, data) })
		}
		m.yield()
		m.carry(m.c.AfterWrite(h, t, n))
	})
	return state, err
}

// serveSetAttr truncates the file, or changes its mode if size is negative.
func (m *model) serveSetAttr(ino honeyant.Ino, size int) (r attrReply, state int) {
	m.request("SETATTR", func() {
		if size >= 0 {
			plan, done := m.c.BeforeResize(ino)
			defer done()
			m.carry(plan)
		}
		changed := m.c.Change(ino)
		m.yield()
		state = m.change(ino, false, func(_ *world, c *content) {
			if size >= 0 {
				c.resize(size)
			} else {
				c.mode = m.clock % 0o777
			}
		})
		r.Attr = m.attr(ino)
		changed(nil)
		m.carry(m.c.AttrsSet(&r.Attr, size >= 0, m.now.id))
		m.carry(m.c.Shown(&r.Attr))
	})
	return r, state
}

// serveEcho answers the SETATTR by which the daemon raises an inotify event. The caller must close
// m.sizing when the kernel has taken the reply.
func (m *model) serveEcho(ino honeyant.Ino) (r attrReply, ok bool) {
	m.request("SETATTR of an echo", func() {
		m.sizing = make(chan struct{})
		r.Attr = m.attr(ino)
		if ok = m.carry(m.c.BeforeForcedAttrs(&r.Attr, m.now.id, time.Second, m.sizing)) == nil; ok {
			m.carry(m.c.Shown(&r.Attr))
		}
	})
	return r, ok
}

func (m *model) serveNudge(ino honeyant.Ino) (r attrReply, ok bool) {
	m.request("SETATTR of a nudge", func() {
		r.Attr = m.attr(ino)
		plan := m.c.PermissionsNudged(&r.Attr, m.now.id)
		if plan == nil {
			ok = m.c.MtimeNudged(&r.Attr)
			return
		}
		ok = m.carry(plan) == nil
		if ok {
			m.carry(m.c.Shown(&r.Attr))
		}
	})
	return r, ok
}
