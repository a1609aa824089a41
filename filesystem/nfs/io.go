package nfs

import (
	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// verifier changes when unstable writes may be lost. Clients then send them again.
func (s *Server) verifier() uint64 { return s.epoch.Load() + s.v.Lost() }

// fileFor returns the file that a state ID lets the caller read or write. Call put afterwards.
func (c *compound) fileFor(o object, id stateID, access uint32) (*openFile, error) {
	if id == anonymousID || id == bypassID {
		if err := c.mayOpen(o, access, true); err != nil {
			return nil, err
		}
		if c.denied(o.ino, 0, access, 0) {
			return nil, errLocked
		}
		if o.publishesShares() {
			if err := c.testShares(o.ino, 0, access, 0, errLocked); err != nil {
				return nil, err
			}
		}
		return c.openInVolume(o, access)
	}
	if c.minor == 0 { // where clients cannot ask for the latest, and libnfs does not try again
		id.Seqid = 0
	}
	c.s.mu.Lock()
	st, err := c.find(id, o, anyState)
	if err != nil {
		c.s.mu.Unlock()
		return nil, err
	}
	if st.kind == lockState {
		st = st.open
	}
	f, opened, opener := st.file.retain(), st.access&access != 0, st.opener
	c.s.mu.Unlock()
	switch {
	case opened && opener == c.userOf(o).uid:
	case opened, // by another user of the client
		access == shareRead: // a client that writes part of a page reads the rest
		err = c.mayOpen(o, access, true)
	default:
		err = errOpenMode
	}
	if err != nil {
		f.put()
		return nil, err
	}
	return f, nil
}

// read lets the volume read straight into the reply.
func (c *compound) read() error {
	id, off, count := c.in.stateID(), min(c.in.uint64(), honeyant.MaxFileSize), int(min(c.in.uint32(), maxIO))
	f, err := c.fileFor(c.cur, id, shareRead)
	if err != nil {
		return err
	}
	defer f.put()
	if room := c.room(); room > 0 {
		count = min(count, room)
	}
	if err := c.reserve(8 + padded(count)); err != nil {
		return err
	}
	eof, length := c.out.blank(), c.out.blank()
	start := len(c.out.b)
	n, err := f.ReadAt(c.ctx, c.out.b[start:start+count], int64(off))
	if err != nil {
		return byHandle(err)
	}
	if a, settled := f.Settled(); n < count || settled && off+uint64(n) >= a.Size {
		c.out.fill(eof, 1)
	}
	c.out.fill(length, uint32(n))
	c.out.b = c.out.b[:start+n]
	c.out.pad()
	return nil
}

// write hands the volume the bytes where they were received.
func (c *compound) write() error {
	id, off, stable, data := c.in.stateID(), c.in.uint64(), nfsv4.StableHow4(c.in.upTo(int(nfsv4.FILE_SYNC4))), c.in.opaque()
	if off > honeyant.MaxFileSize {
		return errFBig
	}
	f, err := c.fileFor(c.cur, id, shareWrite)
	if err != nil {
		return err
	}
	defer f.put()
	if c.request.after != nil {
		<-c.request.after // within the deadline of the volume's calls
	}
	verifier := c.s.verifier()
	if err := c.clearSetID(f); err != nil {
		return err
	}
	n, err := f.WriteAt(c.ctx, data, int64(off), vfs.WriteFlags{KillPriv: !c.userOf(c.cur).isRoot()})
	c.request.letNextWrite()
	if err == nil && stable != nfsv4.UNSTABLE4 {
		stable, err = nfsv4.FILE_SYNC4, c.stabilize(f, verifier)
	}
	c.out.words(uint32(n), uint32(stable))
	c.out.uint64(verifier)
	return byHandle(err)
}

func (c *compound) sync(f *openFile) error {
	err := f.Fsync(c.ctx, false)
	if err != nil {
		c.s.epoch.Add(1)
	}
	return err
}

// stabilize makes sure of what was written since the verifier was taken. Fsync alone does not: it
// reports a loss once, perhaps to another call.
func (c *compound) stabilize(f *openFile, verifier uint64) error {
	if err := c.sync(f); err != nil {
		return err
	}
	if c.s.verifier() != verifier {
		return errDelay
	}
	return nil
}

func (c *compound) commit() error {
	_, _ = c.in.uint64(), c.in.uint32() // the range: all of the file is synced
	if _, err := c.regular(c.cur); err != nil {
		return err
	}
	f, err := c.openInVolume(c.cur, shareRead)
	if err != nil {
		return err
	}
	defer f.put()
	err = c.sync(f)
	c.out.uint64(c.s.verifier())
	return err
}
