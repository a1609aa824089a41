package nfs

import (
	"context"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// With Export.ShareModes, an open shows its modes to other nodes as read locks of the kind Share:
// bytes 0 and 1 for reading and writing, bytes 2 and 3 for denying them. It locks first and tests
// the opposite bytes afterwards, so two conflicting opens cannot both succeed.

func (o object) publishesShares() bool { return o.export.ShareModes && !o.ino.InSnapshot() }

func (s *Server) sharingOf(ino honeyant.Ino) *sync.Mutex {
	return &s.sharing[uint64(ino)%uint64(len(s.sharing))]
}

func shareLocks(owner uint64, access, deny uint32) (list filelock.List) {
	for i, modes := range []uint32{access, deny} {
		l := filelock.Lock{Kind: filelock.Share, PID: filelock.ClientPID, Owner: owner, Start: uint64(2 * i), End: uint64(2*i + 1)}
		switch modes {
		case 0:
			continue
		case shareRead:
			l.End--
		case shareWrite:
			l.Start++
		}
		list = append(list, l)
	}
	return list
}

// publishShares takes the share locks of an open. If it sets o.published, the caller must unlock
// sharingOf the file once the open has its state, and call trimShares.
func (c *compound) publishShares(o *opening, access uint32) error {
	if !c.cur.publishesShares() {
		return nil
	}
	session := c.v.Session()
	if session == 0 {
		return errDelay
	}
	c.s.sharingOf(c.cur.ino).Lock()
	o.published = true
	c.s.mu.Lock()
	if c.client.lockSession == 0 {
		c.client.lockSession = session
	}
	c.s.mu.Unlock()
	for _, l := range shareLocks(o.owner, access, o.deny) {
		if err := c.v.SetLock(c.ctx, c.cur.ino, l, false); err != nil {
			return err
		}
	}
	return c.testShares(c.cur.ino, o.owner, access, o.deny, errShareDenied)
}

// testShares returns refusal if another owner has a conflicting open on any node.
func (c *compound) testShares(ino honeyant.Ino, owner uint64, access, deny uint32, refusal status) error {
	for _, l := range shareLocks(owner, deny, access) {
		l.Write = true
		switch free, other, err := c.v.GetLock(c.ctx, ino, l); {
		case err != nil:
			return err
		case !free && other.Owner == owner: // on the node that it comes from
			return errDelay
		case !free:
			return refusal
		}
	}
	return nil
}

// trimShares releases the share locks that no open of the owner needs.
func (s *Server) trimShares(ino honeyant.Ino, owner uint64, moved bool) {
	s.sharingOf(ino).Lock()
	defer s.sharingOf(ino).Unlock()
	var access, deny uint32 = shareBoth, shareBoth
	s.mu.Lock()
	for _, st := range s.files[ino] {
		if st.kind == openState && st.owner == owner {
			access, deny = access&^st.access, deny&^st.deny
		}
	}
	s.mu.Unlock()
	s.unlockAll(context.Background(), ino, shareLocks(owner, access, deny), moved)
}
