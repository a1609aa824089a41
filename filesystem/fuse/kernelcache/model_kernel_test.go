package kernelcache

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// This file models the steps of Linux that this package relies on. Comments name the kernel's
// functions. Each m.yield is a point at which the kernel holds no spin lock.

type kernel struct {
	inodes      [firstFile + 2]*kernelInode
	attrVersion int
	name        *dentry
	other       *dentry // of world.other; negative if in is nil
	lookingUp   bool
	listing     *bool // the cached world.other
	bound       *dentry

	dropsNames   bool // it ignores FUSE_EXPIRE_ONLY, as before Linux 6.2
	hidesAbsence bool // it finds no negative dentry to expire, as Linux 6.19 does
}

type dentry struct {
	in      *kernelInode
	until   syncx.Instant
	mounted bool
}

type kernelInode struct {
	ino               honeyant.Ino
	size, mtime, mode int
	attrVersion       int
	until             syncx.Instant
	locked, unstable  bool // i_rwsem and FUSE_I_SIZE_UNSTABLE
	users, opens      int
	resized           [mostCells]int // counts the times that a call has moved the end over a cell
	cutting           bool           // a truncation is in progress
	pages             [mostCells / perPage]*page
	writing           [mostCells / perPage]bool // under writeback
	mapper            *Handle
	acl               *int // the cached ACL, for which the mtime stands
}

type page struct {
	cells                   [perPage]int
	locked, uptodate, dirty bool
}

func (k *kernel) touch(in *kernelInode) {
	k.attrVersion++
	in.attrVersion = k.attrVersion
}

// take is fuse_change_attributes_common.
func (k *kernel) take(in *kernelInode, r attrReply) {
	k.touch(in)
	in.size, in.mtime, in.mode = cellsOf(r.Size), int(r.Mtime.Sec), int(r.Mode&0o777)
	in.until = syncx.NowInstant().Add(r.timeout)
}

// grow is fuse_write_update_attr.
func (k *kernel) grow(in *kernelInode, size int) {
	k.touch(in)
	in.size, in.until = max(in.size, size), 0
}

// changeAttributes is fuse_change_attributes, for a request that was sent at version.
func (m *model) changeAttributes(in *kernelInode, r attrReply, version int) {
	if in.attrVersion > version || in.unstable {
		m.log("the kernel discards the reply")
		return
	}
	size, mtime := in.size, in.mtime
	m.take(in, r)
	m.log("the kernel takes the size %d for %d, and the mtime %d for %d", in.size, size, in.mtime, mtime)
	resized, changed := size != in.size, mtime != in.mtime
	if in.opens > 0 { // a thread that is preempted here while the file is closed is a known gap
		m.yield()
	}
	if resized {
		m.truncatePages(in, cellsOf(r.Size))
	}
	if resized || changed {
		m.invalidatePages(in, 0, len(in.pages))
	}
}

// withPage calls fn once page n is not locked, if there is one.
func (m *model) withPage(in *kernelInode, n int, fn func(*page)) {
	if p := in.pages[n]; p != nil {
		m.sleep(func() bool { return !p.locked }, 0)
		if in.pages[n] == p {
			fn(p)
		}
	}
}

// truncatePages is truncate_pagecache. It does not wait for writeback.
func (m *model) truncatePages(in *kernelInode, size int) {
	for n := size / perPage; n < len(in.pages); n++ {
		m.withPage(in, n, func(p *page) {
			if n*perPage < size {
				clear(p.cells[size%perPage:])
			} else {
				in.pages[n] = nil
			}
		})
	}
}

// invalidatePages is invalidate_inode_pages2_range.
func (m *model) invalidatePages(in *kernelInode, from, to int) {
	for n := from; n < min(to, len(in.pages)); n++ {
		m.withPage(in, n, func(p *page) {
			p.locked = true
			m.writeBack(in, n)
			p.locked, in.pages[n] = false, nil
			m.yield()
		})
	}
}

// writeBack writes a copy of page n if it is dirty, and waits for its writeback.
func (m *model) writeBack(in *kernelInode, n int) {
	m.sleep(func() bool { return !in.writing[n] }, 0)
	if p := in.pages[n]; p != nil && p.dirty && n*perPage < in.size {
		data := slices.Clone(p.cells[:min(perPage, in.size-n*perPage)])
		p.dirty, in.writing[n] = false, true
		_, _ = m.serveWrite(in.mapper, Transfer{Off: bytesOf(n * perPage), Size: bytesOf(len(data)), Mapped: true}, data)
		in.writing[n], in.until = false, 0
	}
}

// lockPage finds or makes page n, and waits for its writeback.
func (m *model) lockPage(in *kernelInode, n int) *page {
	for {
		if in.pages[n] == nil {
			in.pages[n] = new(page)
		}
		p := in.pages[n]
		m.lock(&p.locked)
		if in.pages[n] == p {
			m.sleep(func() bool { return !in.writing[n] }, 0)
			return p
		}
		p.locked = false
	}
}

// getPage is filemap_get_pages and fuse_do_readfolio.
func (m *model) getPage(in *kernelInode, h *Handle, n int) *page {
	if p := in.pages[n]; p != nil && p.uptodate {
		return p
	}
	p := m.lockPage(in, n)
	if !p.uptodate {
		version := m.attrVersion
		data := m.serveRead(h, n*perPage, perPage, false)
		clear(p.cells[copy(p.cells[:], data):])
		// fuse_read_update_size
		if end := n*perPage + len(data); len(data) < perPage && version >= in.attrVersion && end < in.size && !in.unstable {
			m.touch(in)
			in.size = end
		}
		m.log("page %d is %v, the size %d", n, p.cells, in.size)
	}
	p.uptodate, p.locked = true, false
	return p
}

// readPages is filemap_read. It is all that sendfile and a page fault do.
func (m *model) readPages(in *kernelInode, h *Handle, off, end int) (data []int) {
	for off < min(end, in.size) {
		p := m.getPage(in, h, off/perPage)
		m.linger()
		for last := min(end, in.size, (off/perPage+1)*perPage); off < last; off++ {
			data = append(data, p.cells[off%perPage])
		}
		if off%perPage != 0 {
			break
		}
	}
	return data
}

// read is fuse_file_read_iter.
func (m *model) read(in *kernelInode, h *Handle, off, end int) []int {
	if h.Direct {
		return m.serveRead(h, off, end-off, true)
	}
	m.getAttr(in, h)
	return m.readPages(in, h, off, end)
}

// getAttr is fuse_update_get_attr. stat shows a reply even if the kernel discards it.
func (m *model) getAttr(in *kernelInode, h *Handle) (size, mtime, mode int) {
	if in.until.Age() < 0 {
		defer m.yield()
		return in.size, in.mtime, in.mode
	}
	version := m.attrVersion
	r := m.serveGetAttr(in.ino, h)
	m.linger()
	m.changeAttributes(in, r, version)
	return cellsOf(r.Size), int(r.Mtime.Sec), int(r.Mode & 0o777)
}

// write is fuse_perform_write or fuse_direct_write_iter, within one page.
func (m *model) write(in *kernelInode, h *Handle, off int, data []int) (state int) {
	m.lock(&in.locked)
	defer func() { in.locked, in.unstable = false, false }()
	appends := h.Append && !m.positioned
	if appends {
		off = in.size
	}
	t, n := Transfer{Off: bytesOf(off), Size: bytesOf(len(data)), Uncached: h.Direct, Append: appends}, off/perPage
	var p *page
	if !h.Direct {
		in.unstable = off+len(data) > in.size
		p = m.lockPage(in, n)
		copy(p.cells[off%perPage:], data)
		// fuse_fill_write_pages keeps only a page locked that is not up to date.
		if p.uptodate = p.uptodate || len(data) == perPage; p.uptodate {
			p.locked = false
		} else {
			defer func() { p.locked = false }()
		}
		data = p.cells[off%perPage:][:len(data)]
		m.linger()
	} else if m.c.DropsPages {
		m.invalidatePages(in, n, n+1)
	}
	state, err := m.serveWrite(h, t, data)
	if err == nil {
		for i := in.size; in.unstable && i < off+len(data); i++ {
			in.resized[i]++
		}
		m.grow(in, off+len(data))
	}
	return state
}

// setAttr is fuse_do_setattr. It takes the reply in any case, and keeps the pages of a new mtime.
func (m *model) setAttr(in *kernelInode, truncates bool, serve func() (attrReply, bool)) {
	m.lock(&in.locked)
	in.unstable, in.cutting = truncates, truncates
	if r, ok := serve(); ok {
		m.linger()
		size := in.size
		m.take(in, r)
		for i := in.size; truncates && i < size; i++ {
			in.resized[i]++
		}
		m.log("the kernel takes the size %d for %d", in.size, size)
		m.yield()
		if size != cellsOf(r.Size) {
			m.truncatePages(in, cellsOf(r.Size))
			m.invalidatePages(in, 0, len(in.pages))
		}
	}
	in.locked, in.unstable, in.cutting = false, false, false
}

// open is fuse_open.
func (m *model) open(in *kernelInode, h *Handle) (state int) {
	h.Ino = in.ino
	in.users++
	state = m.serveOpen(h)
	in.opens++ // until now, the daemon may have answered other threads as for a closed file
	if h.Truncate {
		m.touch(in)
		in.size, in.until = 0, 0
		m.truncatePages(in, 0)
	} else if !h.Keep {
		m.invalidatePages(in, 0, len(in.pages))
	}
	return state
}

// close is fuse_flush and fuse_release.
func (m *model) close(in *kernelInode, h *Handle) {
	if h.Write {
		m.sync(in)
		m.request("FLUSH", func() { m.carry(m.c.Flush(h)) })
	}
	m.serveRelease(h)
	in.users--
	in.opens--
}

func (m *model) sync(in *kernelInode) {
	for n := range in.pages {
		m.writeBack(in, n)
	}
}

// instantiate is fuse_iget.
func (m *model) instantiate(r attrReply, version int) *kernelInode {
	in := m.inodes[r.Ino]
	if in == nil {
		in = &kernelInode{ino: r.Ino}
		m.inodes[r.Ino] = in
		m.take(in, r)
		in.users++
		return in
	}
	in.users++
	m.changeAttributes(in, r, version)
	return in
}

// mayLookUp is may_lookup, which precedes each use of a name.
func (m *model) mayLookUp() { m.getAttr(m.inodes[rootIno], nil) }

// walk is fuse_dentry_revalidate and fuse_lookup. The caller must take one from the inode's users.
func (m *model) walk() *dentry {
	m.mayLookUp()
	for {
		m.sleep(func() bool { return !m.lookingUp }, 0)
		d, version := m.name, m.attrVersion
		switch {
		case d == nil:
			m.lookingUp = true
			r := m.serveLookup()
			d = &dentry{in: m.instantiate(r, version), until: syncx.NowInstant().Add(r.name)}
			m.name, m.lookingUp = d, false
			return d
		case d.until.Age() < 0:
			d.in.users++
			return d
		}
		d.in.users++
		if r := m.serveLookup(); r.Ino == d.in.ino {
			m.changeAttributes(d.in, r, version)
			d.until = syncx.NowInstant().Add(r.name)
			return d
		}
		d.in.users--
		m.invalidate(&m.name, d)
	}
}

// invalidate is d_invalidate.
func (m *model) invalidate(hashed **dentry, d *dentry) {
	if d.mounted {
		m.fail("a mount has vanished")
	}
	if *hashed == d {
		*hashed = nil
	}
}

// findOther is walk for the second name, which may be missing. locked means that the caller has the
// directory's lock.
func (m *model) findOther(locked bool) (exists bool) {
	if d := m.other; d != nil && d.until.Age() < 0 {
		return d.in != nil
	}
	if dir := m.inodes[rootIno]; !locked {
		m.lock(&dir.locked)
		defer func() { dir.locked = false }()
	}
	exists, timeout := m.serveLookupOther()
	m.linger()
	m.setOther(exists, timeout)
	return exists
}

func (m *model) setOther(exists bool, timeout time.Duration) {
	m.other = &dentry{until: syncx.NowInstant().Add(timeout)}
	if exists {
		m.other.in = new(kernelInode)
	}
}

// expireName is fuse_reverse_inval_entry. It takes the lock only for a name that it has found.
func (m *model) expireName(name string) error {
	hashed := &m.name
	if name == otherName.Name {
		hashed = &m.other
	}
	if d := *hashed; d == nil || d.in == nil && m.hidesAbsence {
		return ErrUnknown
	}
	dir := m.inodes[rootIno]
	m.lock(&dir.locked)
	dir.locked, dir.until = false, 0
	if d := *hashed; d != nil {
		d.until = 0
		if m.dropsNames {
			m.invalidate(hashed, d)
		}
	}
	return nil
}

// openDir is fuse_dir_open.
func (m *model) openDir() (cache bool) {
	keep := false
	m.request("OPENDIR", func() { cache, keep = m.c.OpenDir(rootIno, m.lease(rootIno, nil)) })
	if !keep {
		m.listing = nil
	}
	return cache
}

// list is fuse_readdir and fuse_direntplus_link.
func (m *model) list(cache bool) (other bool) {
	if cache && m.listing != nil {
		return *m.listing
	}
	version := m.attrVersion
	other, r := m.serveReadDirPlus(cache)
	if cache {
		m.listing = &other
	}
	if r.name > 0 && !m.lookingUp {
		d := &dentry{until: syncx.NowInstant().Add(r.name)}
		m.lookingUp = true
		d.in = m.instantiate(r, version)
		d.in.users--
		m.name, m.lookingUp = d, false
	}
	return other
}

// evict frees the inodes that nobody uses.
func (m *model) evict() {
	for ino, in := range m.inodes {
		if in != nil && in.ino != rootIno && in.users == 0 {
			m.inodes[ino] = nil
			if m.name != nil && m.name.in == in {
				m.name = nil
			}
		}
	}
}

// notify carries out a notification or a nudge.
func (m *model) notify(a Action) error {
	in := m.inodes[a.Ino]
	if in == nil {
		if a.Op == ExpireAttrs {
			return ErrUnknown
		}
		return nil
	}
	in.users++
	defer func() { in.users-- }()
	first := cellsOf(a.Off) / perPage
	switch a.Op {
	case ExpireName:
		return m.expireName(a.Name)
	case ExpireAttrs, ExpireListing, DropPages: // fuse_reverse_inval_inode
		m.touch(in)
		in.until, in.acl = 0, nil
		if a.Op == DropPages {
			m.linger()
		}
		if a.Op == ExpireListing {
			m.listing = nil
		} else if a.Op == DropPages && a.Size == 0 {
			m.invalidatePages(in, first, len(in.pages))
		} else if a.Op == DropPages {
			m.invalidatePages(in, first, (cellsOf(a.Off+a.Size)-1)/perPage+1)
		}
	case RaiseSize: // fuse_notify_store
		if size := cellsOf(a.Size); size > 0 {
			m.grow(in, size)
			m.lockPage(in, (size-1)/perPage).locked = false
		}
	case PushPages:
		end := cellsOf(a.Off + uint64(len(a.Data)))
		m.grow(in, end)
		for n := first; n < end/perPage; n++ {
			m.linger()
			if m.trouble == slowPushes && m.rng.IntN(2) == 0 {
				m.pause(time.Duration(1+m.rng.IntN(10)) * time.Second)
			}
			p := m.lockPage(in, n)
			copy(p.cells[:], m.pushed[m.now][n*perPage:])
			p.uptodate, p.locked = true, false
		}
	case NudgeSize:
		m.now.nudges = true
		h := &Handle{Read: true}
		m.open(in, h)
		defer m.close(in, h)
		if len(m.read(in, h, cellsOf(a.Size), min(mostCells, cellsOf(a.Size)+1))) > 0 {
			return ErrLarger
		}
	case NudgeMtime:
		ok := false
		m.setAttr(in, false, func() (r attrReply, _ bool) {
			r, ok = m.serveNudge(in.ino)
			return r, ok
		})
		if !ok {
			return errRefused
		}
	}
	return nil
}
