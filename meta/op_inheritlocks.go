package meta

// A silence must cost only the locks that somebody else wants. So an expired session's locks stay
// in their lists, and a request that meets one removes the session's locks on that file. Locks that
// are still listed have therefore had no rival, and the machine's next session may have them.

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// InheritLocks gives the caller the locks that an expired session of its machine still has on some
// files. From level 7 on.
type InheritLocks struct {
	Volume honeyant.VolumeID
	From   honeyant.SessionID
	Inos   []honeyant.Ino // at most MaxInherited
}

// MaxInherited bounds the files of one InheritLocks: its reply has a bit for each.
const MaxInherited = 64

// maxDormant bounds the files on which an expired session keeps locks. Its end reads them all.
const maxDormant = 10_000

// Code implements Op.
func (*InheritLocks) Code() Code { return CodeInheritLocks }

func (*InheritLocks) newReply() *InheritedReply { return new(InheritedReply) }

// Fields implements Op.
func (o *InheritLocks) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.From)
	wire.Slice(c, &o.Inos, MaxInherited, wire.Uint[honeyant.Ino])
}

func (o *InheritLocks) eval(tx *Tx) (Reply, error) {
	if err := NeedLevel(tx.Level, feature.KeptLocks); err != nil {
		return nil, err
	}
	heir := o.From != tx.Session && continues(tx, o.From)
	reply := &InheritedReply{}
	for _, ino := range o.Inos {
		if tx.size() > MaxOpSize/2 {
			break
		}
		kept := heir && o.move(tx, ino)
		if kept {
			reply.Kept |= 1 << reply.Decided
		}
		reply.Decided++
	}
	return reply, nil
}

// move reports whether it has given the caller the locks on one file. Those in a directory that was
// taken away are its new owner's to have, and NFS clients reclaim their own.
func (o *InheritLocks) move(tx *Tx, ino honeyant.Ino) bool {
	list, owners := tx.locks(o.Volume).load(ino), trees{tx, o.Volume}
	file, _ := owners.peek(ino) // one in a snapshot has no record, and no tree
	tree := owners.load(file.Attr.Tree)
	if !list.Holds(o.From) || list.Holds(tx.Session) || servesClient(list, o.From) || tree.KeepsOut(owners.caller()) {
		return false
	}
	for n := range list {
		if list[n].Session == o.From {
			list[n].Session = tx.Session
		}
	}
	tx.locks(o.Volume).store(ino, list)
	tx.del(record.HeldKey(o.From, o.Volume, ino))
	tx.put(record.HeldKey(tx.Session, o.Volume, ino), nil)
	return true
}

func servesClient(list filelock.List, id honeyant.SessionID) bool {
	return slices.ContainsFunc(list, func(l filelock.Lock) bool { return l.Session == id && l.OfClient() })
}

// lostAtExpiry lists the next files whose locks an expired session loses although nobody wants
// them. The grace period of an NFS client must begin now.
func lostAtExpiry(tx *Tx, id honeyant.SessionID) []lease.OpenFile {
	files, tooMany := tx.heldBy(id, maxDormant)
	if !tooMany {
		files = slices.DeleteFunc(files, func(f lease.OpenFile) bool { return !servesClient(tx.locks(f.Volume).load(f.Ino), id) })
	}
	return files[:min(len(files), maxCloseLocks)]
}

// InheritedReply decides the first files of an InheritLocks, at least one. Ask again for the rest.
type InheritedReply struct {
	Decided uint8
	Kept    uint64 // bit n: the caller has the locks on file n
}

// Fields implements Reply.
func (r *InheritedReply) Fields(c *wire.Codec) {
	wire.Uint(c, &r.Decided)
	wire.Uint(c, &r.Kept)
}
