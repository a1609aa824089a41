package nfs

import (
	"slices"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

const (
	shareRead  = nfsv4.OPEN4_SHARE_ACCESS_READ
	shareWrite = nfsv4.OPEN4_SHARE_ACCESS_WRITE
	shareBoth  = nfsv4.OPEN4_SHARE_ACCESS_BOTH
)

// opening is one OPEN: its arguments, and what it has done so far.
type opening struct {
	access, deny, want uint32
	owner              uint64
	create, guarded    bool
	verifier           []byte // of an exclusive create
	attrs              newAttrs
	claim              nfsv4.OpenClaimType4
	name               string
	delegation         stateID

	file *openFile
	made bool
	info changeInfo
	set  bitmap

	published bool // see publishShares
}

func (o *opening) reclaim() bool { return o.claim == nfsv4.CLAIM_PREVIOUS }

func (o *opening) delegated() bool {
	return o.claim == nfsv4.CLAIM_DELEGATE_CUR || o.claim == nfsv4.CLAIM_DELEG_CUR_FH
}

func (c *compound) decodeOpen(o *opening) (err error) {
	in := &c.in
	_, access, deny := in.uint32(), in.uint32(), in.uint32()
	o.access, o.deny, o.want = access&0xff, deny, access&nfsv4.OPEN4_SHARE_ACCESS_WANT_DELEG_MASK
	if c.minor == 0 {
		o.want = 0
	}
	o.owner, _ = c.owner()
	if o.create = in.bool(); o.create {
		how := nfsv4.Createmode4(in.upTo(int(nfsv4.EXCLUSIVE4_1)))
		o.guarded = how != nfsv4.UNCHECKED4
		if how >= nfsv4.EXCLUSIVE4 {
			o.verifier = in.fixed(nfsv4.NFS4_VERIFIER_SIZE)
		}
		if how != nfsv4.EXCLUSIVE4 {
			if o.attrs, err = c.decodeAttrs(); err != nil {
				return err
			}
		}
	}
	switch o.claim = nfsv4.OpenClaimType4(in.uint32()); o.claim {
	case nfsv4.CLAIM_NULL:
		o.name = in.string()
	case nfsv4.CLAIM_PREVIOUS:
		in.uint32() // the type of its delegation, which is not given back
	case nfsv4.CLAIM_DELEGATE_CUR:
		o.delegation, o.name = in.stateID(), in.string()
	case nfsv4.CLAIM_DELEG_CUR_FH:
		o.delegation = in.stateID()
	case nfsv4.CLAIM_FH:
	default:
		return errNotSupp
	}
	if o.access == 0 || o.access > shareBoth || o.deny > shareBoth || o.create && o.claim != nfsv4.CLAIM_NULL ||
		o.verifier != nil && !o.attrs.given.without(exclusiveAttrs).empty() {
		return errInval
	}
	return nil
}

func (c *compound) open() error {
	o := &opening{}
	defer func() {
		if o.published {
			c.s.sharingOf(c.cur.ino).Unlock()
			c.s.trimShares(c.cur.ino, o.owner, false)
		}
		if o.file != nil {
			o.file.put()
		}
	}()
	for _, step := range []func(*opening) error{c.decodeOpen, c.admitOpen, c.findOrCreate, c.openExisting, c.share} {
		if err := step(o); err != nil {
			return err
		}
	}
	c.s.mu.Lock()
	flags := uint32(nfsv4.OPEN4_RESULT_LOCKTYPE_POSIX)
	if c.session != nil && c.session.back.up() {
		flags |= nfsv4.OPEN4_RESULT_MAY_NOTIFY_LOCK
	}
	c.s.mu.Unlock()
	c.out.changeInfo(o.info)
	c.out.uint32(flags)
	c.out.bitmap(o.set)
	switch {
	case o.want >= nfsv4.OPEN4_SHARE_ACCESS_WANT_NO_DELEG:
		c.out.words(uint32(nfsv4.OPEN_DELEGATE_NONE_EXT), uint32(nfsv4.WND4_NOT_WANTED))
	case c.session != nil && o.access == shareRead && !o.reclaim() && !o.delegated() && c.delegate(o.file):
	case o.want != 0:
		c.out.words(uint32(nfsv4.OPEN_DELEGATE_NONE_EXT), uint32(nfsv4.WND4_RESOURCE), 0)
	default:
		c.out.uint32(uint32(nfsv4.OPEN_DELEGATE_NONE))
	}
	return nil
}

// admitOpen refuses an open that cannot be granted now, before it creates anything.
func (c *compound) admitOpen(o *opening) error {
	c.noteRequest(o.reclaim())
	if o.delegated() {
		if err := c.returning(o.delegation); err != nil {
			return err
		}
	}
	if o.deny != 0 {
		if err := c.mayHold(holdsDenials, o.reclaim()); err != nil {
			return err
		}
	}
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	switch {
	case o.reclaim() && c.client.reclaimed:
		return errNoGrace
	case !o.reclaim() && (!c.client.reclaimed || c.s.grace.holds&holdsDenials != 0):
		return errGrace
	case c.s.full("open files", c.s.states, memoryPerState):
		return errNoSpc
	}
	return nil
}

// findOrCreate moves the current file handle from the directory to the file.
func (c *compound) findOrCreate(o *opening) error {
	if o.claim != nfsv4.CLAIM_NULL && o.claim != nfsv4.CLAIM_DELEGATE_CUR {
		return nil
	}
	dir, err := c.directory(c.cur, o.name, mayExecute)
	if err != nil {
		return err
	}
	o.info = changeInfo{true, changeOf(&dir), changeOf(&dir)}
	found, a, err := c.child(c.cur, o.name)
	if o.create && statusOf(err) == errNoEnt {
		if err = c.createFile(o, &dir); statusOf(err) != errExist {
			return err
		}
		if found, a, err = c.child(c.cur, o.name); statusOf(err) == errNoEnt { // others create and remove it
			return errDelay
		}
	}
	if err != nil {
		return err
	}
	if o.guarded {
		if o.verifier == nil || !a.IsFile() || a.Size != 0 || a.UID != c.userOf(c.cur).uid || a.Atime.Nsec != c.stamp(o.verifier) {
			return errExist
		}
		o.made, o.set = true, o.attrs.given // by the same call, before a restart
	}
	c.moveTo(found)
	return nil
}

// stamp returns how a file remembers the exclusive create that made it: as the nanoseconds of its
// access time. The time stays right to a second, so the client need not set it with another call.
func (c *compound) stamp(verifier []byte) uint32 {
	return uint32((c.s.hash('v', verifier) ^ c.client.name) % 1e9)
}

func (c *compound) createFile(o *opening, dir *honeyant.Attr) error {
	if c.cur.readOnly() {
		return errROFS
	}
	node, err := c.newNode(dir, o.name, honeyant.ModeFile, &o.attrs)
	if err != nil {
		return err
	}
	err = c.durably(dir.Ino, func() error {
		a, f, err := c.v.Create(c.ctx, node, vfs.OpenFlags{Read: true, Write: true}, true)
		if err != nil {
			return err
		}
		o.file = newOpenFile(f)
		if o.verifier != nil {
			o.attrs.Valid |= meta.SetAtime
			if o.attrs.Atime = (honeyant.Time{Sec: a.Atime.Sec, Nsec: c.stamp(o.verifier)}); o.attrs.Atime.Before(a.Atime) {
				o.attrs.Atime.Sec++
			}
		}
		return c.apply(&a, &o.attrs)
	})
	if err != nil {
		return err
	}
	o.made, o.set, o.info = true, o.attrs.given, c.changeSince(dir)
	c.moveTo(object{export: c.cur.export, ino: o.file.Ino()})
	return nil
}

func (c *compound) openExisting(o *opening) (err error) {
	if o.file != nil {
		return c.publishShares(o, o.access)
	}
	truncate := !o.made && o.attrs.Valid&meta.SetSize != 0 && o.attrs.Size == 0
	access := o.access
	if truncate {
		access |= shareWrite
	}
	if err := c.mayOpen(c.cur, access, o.made || o.reclaim() || o.delegated()); err == errWrongType {
		return errSymlink // in all versions, Linux opens a pipe or device itself only after this status
	} else if err != nil {
		return err
	}
	if c.denied(c.cur.ino, o.owner, access, o.deny) {
		return errShareDenied
	}
	if access&shareWrite != 0 || o.deny&shareRead != 0 {
		if err := c.s.breakDelegations(c.cur.ino); err != nil {
			return err
		}
	}
	if err := c.publishShares(o, access); err != nil {
		return err
	}
	if o.file, err = c.openInVolume(c.cur, access); err != nil || !truncate {
		return err
	}
	o.set.add(nfsv4.FATTR4_SIZE)
	return c.durably(c.cur.ino, func() error {
		a, err := c.attr(c.cur)
		if err == nil {
			_, err = c.v.SetAttr(c.ctx, &meta.SetAttr{Ino: a.Ino, Valid: meta.SetSize | c.killPriv(&a)})
		}
		return err
	})
}

// openInVolume opens for reading and writing, since a client can widen its open later.
func (c *compound) openInVolume(o object, access uint32) (*openFile, error) {
	f, err := c.v.Open(c.ctx, o.ino, vfs.OpenFlags{Read: true, Write: !o.ino.InSnapshot() && !meta.IsLinked(o.ino), OrFenced: access&shareWrite == 0})
	if err != nil {
		return nil, byHandle(err)
	}
	return newOpenFile(f), nil
}

// conflicts reports whether share modes conflict with the open of another owner. s.mu is held.
func (s *Server) conflicts(ino honeyant.Ino, owner uint64, access, deny uint32) bool {
	return slices.ContainsFunc(s.files[ino], func(st *state) bool {
		return st.kind == openState && st.owner != owner && (st.deny&access != 0 || st.access&deny != 0)
	})
}

// denied is conflicts for a caller that does not hold s.mu.
func (c *compound) denied(ino honeyant.Ino, owner uint64, access, deny uint32) bool {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	return c.s.conflicts(ino, owner, access, deny)
}

// share makes the owner's open state, or widens it.
func (c *compound) share(o *opening) error {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conflicts(c.cur.ino, o.owner, o.access, o.deny) {
		return errShareDenied
	}
	var mine *state
	for _, st := range s.files[c.cur.ino] {
		if st.kind == delegationState && o.access&shareWrite != 0 && !o.made {
			return errDelay // granted since breakDelegations
		}
		if st.kind == openState && st.client == c.client && st.owner == o.owner && st.root == c.cur.root() {
			mine = st
		}
	}
	if mine == nil {
		mine = &state{kind: openState, owner: o.owner}
		if err := c.attach(mine, o.file); err != nil {
			return err
		}
	}
	if mine.opener != c.userOf(c.cur).uid {
		mine.opener = several
	}
	mine.access |= o.access
	mine.deny |= o.deny
	mine.published = mine.published || o.published
	c.advance(mine)
	return nil
}

func (c *compound) downgrade() error {
	id, _, access, deny := c.in.stateID(), c.in.uint32(), c.in.uint32()&0xff, c.in.uint32()
	c.s.mu.Lock()
	st, err := c.find(id, c.cur, openState)
	if err == nil && (access == 0 || access&^st.access != 0 || deny&^st.deny != 0) {
		err = errInval
	}
	if err == nil {
		st.access, st.deny = access, deny
		c.advance(st)
	}
	published := err == nil && st.published
	c.s.mu.Unlock()
	if published {
		c.s.trimShares(st.ino, st.owner, false)
	}
	return err
}

func (c *compound) close() error {
	_, id := c.in.uint32(), c.in.stateID()
	c.out.stateID(invalidID)
	return c.end(id, openState)
}
