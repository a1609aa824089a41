package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// CloneEntries copies entries of directory Src into Dst, as many as fit in one operation (rule 24).
// The copies have the same attributes and share the data. Each file is copied as of this moment,
// and the reply's Left lists what needs further work. Snapshot inodes are skipped unless Src is
// itself in a snapshot. Only the leader runs it.
type CloneEntries struct {
	Volume honeyant.VolumeID
	Src    honeyant.Ino
	Dst    honeyant.Ino
	After  string // Last of the previous reply
	// If Name is set, only that entry is copied, under the name As. If Link is set too, the new
	// entry is a hard link to that inode.
	Name, As string
	Link     honeyant.Ino
	// BeyondQuota: the clone will replace something, and the caller checks the quotas then.
	BeyondQuota bool
}

// Code implements Op.
func (*CloneEntries) Code() Code { return CodeCloneEntries }

func (*CloneEntries) newReply() *ClonedReply { return new(ClonedReply) }

// Fields implements Op.
func (o *CloneEntries) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Src)
	wire.Uint(c, &o.Dst)
	c.String(&o.After, honeyant.MaxName+1)
	c.String(&o.Name, honeyant.MaxName+1)
	c.String(&o.As, honeyant.MaxName+1)
	wire.Uint(c, &o.Link)
	if c.Since(feature.QuotaCredit) {
		c.Bool(&o.BeyondQuota)
	}
}

const (
	cloneAtOnce = 128      // entries per operation
	cloneKeys   = 500      // stop after this many changed keys
	cloneBytes  = 64 << 10 // or after this many changed bytes
)

func (o *CloneEntries) eval(tx *Tx) (Reply, error) {
	const op = "meta.CloneEntries"
	tx.prepaid = o.BeyondQuota
	if _, err := tx.directory(op, o.Volume, o.Src); err != nil {
		return nil, err
	}
	dst, err := tx.liveDirectory(op, o.Volume, o.Dst)
	if err != nil {
		return nil, err
	}
	names, r := []string{o.Name}, &ClonedReply{EOF: true}
	if o.Name == "" {
		names = names[:0]
		from := record.DentryFrom(o.Volume, o.Src, 0)
		if o.After != "" {
			from = append(record.DentryKey(o.Volume, o.Src, o.After), 0)
		}
		tx.scan(from, record.InoKey(record.TabDentry, o.Volume, o.Src+1), func(k, _ []byte) bool {
			if r.EOF = len(names) < cloneAtOnce; r.EOF {
				_, name := record.SplitDentry(k)
				names = append(names, name)
			}
			return r.EOF
		})
	}
	for n, size := 0, 0; len(names) > 0; names = names[1:] {
		for ; n < len(tx.changes); n++ {
			size += len(tx.changes[n].Key) + len(tx.changes[n].Value)
		}
		if n >= cloneKeys || size >= cloneBytes {
			r.EOF = false
			break
		}
		if err := o.clone(op, tx, dst, names[0], r); err != nil {
			return nil, err
		}
		r.Last = names[0]
	}
	tx.changed(dst) // not dirChanged: it keeps the source's mtime
	tx.putInode(o.Volume, dst)
	return r, tx.err
}

// clone copies one entry.
func (o *CloneEntries) clone(op string, tx *Tx, dst *record.Inode, name string, r *ClonedReply) error {
	src, err := tx.child(op, o.Volume, o.Src, name)
	if err != nil || src.Attr.Ino.InSnapshot() && !o.Src.InSnapshot() {
		return err
	}
	done := Cloned{Name: name, Src: src.Attr.Ino, Type: src.Attr.Mode & honeyant.ModeType}
	if o.Name == "" && !src.Attr.IsDir() && src.Attr.Nlink > 1 {
		r.Left = append(r.Left, done) // only the caller knows whether another link was copied
		return nil
	}
	if o.As != "" {
		name, done.Name = o.As, o.As
	}
	if err := record.CheckName(op, name); err != nil {
		return err
	}
	if _, ok := tx.entry(o.Volume, o.Dst, name); ok {
		return honeyant.E(op, honeyant.Exist, name, nil)
	}
	if o.Link != 0 {
		i, err := tx.inode(op, o.Volume, o.Link)
		if err == nil && i.Attr.Nlink >= MaxLinks { // names that move during a clone are met twice
			err = honeyant.E(op, honeyant.TooManyLinks, name, nil)
		}
		if err == nil {
			tx.policies(o.Volume).addName(dst, name, i)
			i.Attr.Version++
			tx.putInode(o.Volume, i)
		}
		return err
	}
	ino := honeyant.Ino(tx.next(record.CounterInode))
	i := &record.Inode{Attr: src.Attr, Data: record.DataID(ino), Target: src.Target, Marks: src.Marks, PolicyAt: dst.PolicyAt, Retention: src.Retention}
	if o.Dst.InSnapshot() {
		ino, i.PolicyAt = ino.ForSnapshot(), src.PolicyAt
	}
	i.Attr.Ino, i.Attr.Nlink, i.Attr.Version, i.Attr.Blocks = ino, 1, 1, 0
	i.Attr.Quota, i.Attr.Tree = dst.Attr.Quota, dst.Attr.Tree
	switch {
	case src.Attr.IsDir():
		i.Data, i.Parent, i.Name, i.Attr.Nlink = 0, o.Dst, name, 2
		if dst.Attr.Nlink++; dst.Attr.Nlink > MaxLinks {
			return honeyant.E(op, honeyant.TooManyLinks, name, nil)
		}
	case src.Attr.IsFile():
		next, err := tx.follow(op, o.Volume, src, i, 0)
		if err != nil {
			return err
		}
		done.More = next != 0
		r.Bytes += src.Attr.Size
	default:
		i.Data = 0
	}
	if tx.xattrs(o.Volume).clone(src, i) {
		done.More = true
	}
	tx.putInode(o.Volume, i)
	tx.putEntry(o.Volume, o.Dst, name, &i.Attr)
	tx.usage(o.Volume, func(u *record.StatFS) { u.Inodes++ })
	r.Made++
	if done.Dst = ino; src.Attr.IsDir() || done.More || o.Name != "" {
		r.Left = append(r.Left, done)
	}
	return nil
}

// ClonedReply reports what CloneEntries created.
type ClonedReply struct {
	Last  string // name of the last entry processed
	EOF   bool   // no entry follows it
	Made  uint32 // inodes
	Bytes uint64 // sizes of files
	// Left lists the entries that need further work: directories, which were created empty; files
	// with several links, which were not created; and entries with more extents or extended
	// attributes than fit. It also lists an entry that was requested by Name.
	Left []Cloned
}

// Cloned is a directory entry and its copy.
type Cloned struct {
	Name string // in Dst
	Type uint32 // type bits of the mode
	Src  honeyant.Ino
	Dst  honeyant.Ino // 0: not created
	More bool         // it lacks extended attributes, or it is a file that needs Follow
}

// Fields implements Reply.
func (r *ClonedReply) Fields(c *wire.Codec) {
	c.String(&r.Last, honeyant.MaxName)
	c.Bool(&r.EOF)
	wire.Uint(c, &r.Made)
	wire.Uint(c, &r.Bytes)
	wire.Slice(c, &r.Left, cloneAtOnce, func(c *wire.Codec, e *Cloned) {
		c.String(&e.Name, honeyant.MaxName)
		wire.Uint(c, &e.Type)
		wire.Uint(c, &e.Src)
		wire.Uint(c, &e.Dst)
		c.Bool(&e.More)
	})
}
