package meta

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// The record of losses lists what the colony has given up, until a person acknowledges it. A full
// disk does not stop it, but bounds it. All of this needs level 4.

// MaxLossBatch bounds the losses in one call or reply.
const MaxLossBatch = 128

const maxLossCursor = 64

func lossList(c *wire.Codec, list *[]record.Loss) {
	wire.Slice(c, list, MaxLossBatch, func(c *wire.Codec, l *record.Loss) { l.Listed(c) })
}

// lossCopies encodes or decodes what level 6 adds to a list.
func lossCopies(c *wire.Codec, list []record.Loss) {
	some := slices.ContainsFunc(list, func(l record.Loss) bool { return l.Copy != 0 })
	if (c.Decoding() || some) && c.Since(feature.Conflicts) {
		wire.Extend(c, list, func(c *wire.Codec, l *record.Loss) { wire.Uint(c, &l.Copy) })
	}
}

// NoteLosses adds to the record of losses. A loss whose entry already has its time is skipped, so
// that a call may be repeated.
type NoteLosses struct {
	Losses []record.Loss // at most MaxLossBatch
	// Sought adds nothing. It ends the search for the paths of these entries, with what was found.
	Sought bool
}

// Code implements Op.
func (*NoteLosses) Code() Code { return CodeNoteLosses }

func (*NoteLosses) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *NoteLosses) Fields(c *wire.Codec) {
	lossList(c, &o.Losses)
	c.Bool(&o.Sought)
	lossCopies(c, o.Losses)
}

func (o *NoteLosses) eval(tx *Tx) (Reply, error) {
	for _, l := range o.Losses {
		if !l.Kind.Known() {
			return nil, honeyant.E("meta.NoteLosses", honeyant.Invalid, l.Path, fmt.Errorf("a loss of %v", l.Kind))
		}
		var old record.Loss
		switch there := tx.load(l.Key(), old.Fields); {
		case o.Sought && there:
			old.Path, old.Sought = cmp.Or(l.Path, old.Path), true
			old.Complete(tx.Now)
			tx.store(l.Key(), old.Fields)
			var sum record.Loss
			if key := record.LossSumKey(l.Kind); tx.load(key, sum.Fields) && sum.Number == old.Number {
				sum.Path = old.Path
				tx.store(key, sum.Fields)
			}
		case !o.Sought && (!there || old.At != l.At):
			tx.noteLoss(l)
		}
	}
	return &Done{}, NeedLevel(tx.Level, feature.Losses)
}

// noteLoss adds a loss to the record. Below level 4 it does nothing.
func (t *Tx) noteLoss(l record.Loss) {
	if t.Level < feature.Losses || t.Shadow {
		return
	}
	if l.Ino != 0 {
		locateLoss(t, &l)
	}
	l.Complete(t.Now)
	var old record.Loss
	there := t.load(l.Key(), old.Fields)
	if !there && !l.Rest {
		if listed := record.CounterListed(l.Kind); !t.Full || t.count(listed) < limit.MaxLosses {
			t.next(listed)
		} else {
			l.Fold()
			there = t.load(l.Key(), old.Fields)
		}
	}
	if there {
		l.Merge(&old)
	}
	l.Number = t.next(record.CounterLoss)
	t.store(l.Key(), l.Fields)
	if l.Unsought() {
		t.next(record.CounterUnsought)
	}
	var sum record.Loss
	t.load(record.LossSumKey(l.Kind), sum.Fields)
	if l.Count += sum.Count - old.Count; l.At.Before(sum.At) {
		l.At = sum.At
	}
	t.store(record.LossSumKey(l.Kind), l.Fields)
}

// locateLoss finds the path of a loss as far as that needs no search. It recalls no lease: the
// machine that holds one may be the one in trouble.
func locateLoss(tx *Tx, l *record.Loss) {
	const v = honeyant.MainVolume
	quiet := newTx(tx.base, Env{})
	var d record.Dentry
	if l.Dir != 0 {
		quiet.load(record.DentryKey(v, l.Dir, l.Path), d.Fields)
		dir := record.Loss{Kind: l.Kind, Node: l.Node, Ino: l.Dir}
		if dir.Path = pathOfDir(quiet, l.Dir); dir.Path == "" {
			tx.load(dir.Key(), dir.Fields) // it was lost too
		}
		l.Path, l.Dir = path.Join(dir.Path, l.Path), 0
	}
	var i record.Inode
	named := quiet.loadInode(v, l.Ino, &i) && i.Attr.Nlink > 0
	if named && i.Attr.IsDir() {
		l.Path = pathOfDir(quiet, l.Ino)
	}
	l.Sought = !named || i.Attr.IsDir() || d.Ino == l.Ino
}

// pathOfDir returns the path of a directory of the main volume, or "" if it has none.
func pathOfDir(tx *Tx, ino honeyant.Ino) string {
	reply, _ := (&Path{Volume: honeyant.MainVolume, Ino: ino}).eval(tx)
	if r, ok := reply.(*PathReply); ok {
		return r.Path
	}
	return ""
}

// eachLoss calls fn for the entries between two cursors, until it returns false. An empty cursor
// stands for that end of the record.
func eachLoss(tx *Tx, after, until []byte, fn func(key []byte, l *record.Loss) bool) {
	from, to := []byte{record.TabLoss, 1}, []byte{record.TabLoss + 1}
	if len(after) > 0 && after[0] > 0 {
		from = slices.Concat([]byte{record.TabLoss}, after, []byte{0})
	}
	if len(until) > 0 {
		to = slices.Concat([]byte{record.TabLoss}, until, []byte{0})
	}
	if bytes.Compare(from, to) < 0 {
		scanLosses(tx, from, to, fn)
	}
}

func scanLosses(tx *Tx, from, to []byte, fn func(key []byte, l *record.Loss) bool) {
	tx.scan(from, to, func(k, raw []byte) bool {
		var l record.Loss
		if err := wire.Unmarshal(raw, l.Fields); err != nil {
			tx.fail(honeyant.E("meta.Losses", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		return fn(k, &l)
	})
}

// ListLosses returns a page of the record of losses. Below level 4 it is empty.
type ListLosses struct {
	After []byte // LossesReply.Next; empty at first
	Sums  bool   // return one sum for each kind instead
}

// Code implements Op.
func (*ListLosses) Code() Code { return CodeListLosses }

func (*ListLosses) newReply() *LossesReply { return new(LossesReply) }

// Fields implements Op.
func (o *ListLosses) Fields(c *wire.Codec) {
	c.Bytes(&o.After, maxLossCursor)
	c.Bool(&o.Sums)
}

func (o *ListLosses) eval(tx *Tx) (Reply, error) {
	r := &LossesReply{Number: tx.count(record.CounterLoss), Unsought: tx.count(record.CounterUnsought)}
	add := func(key []byte, l *record.Loss) bool {
		if r.Losses = append(r.Losses, *l); len(r.Losses) == MaxLossBatch {
			r.Next = bytes.Clone(key[1:])
		}
		return r.Next == nil
	}
	if o.Sums {
		scanLosses(tx, record.LossSumKey(0), []byte{record.TabLoss, 1}, add)
	} else {
		eachLoss(tx, o.After, nil, add)
	}
	return r, nil
}

// LossesReply is a page of the record of losses.
type LossesReply struct {
	Losses []record.Loss
	Next   []byte // empty at the end
	Number uint64 // of the record's last change
	// Unsought changes whenever a loss comes without its path.
	Unsought uint64
}

// Fields implements Reply.
func (r *LossesReply) Fields(c *wire.Codec) {
	lossList(c, &r.Losses)
	c.Bytes(&r.Next, maxLossCursor)
	wire.Uint(c, &r.Number)
	wire.Uint(c, &r.Unsought)
	lossCopies(c, r.Losses)
}

// AckLosses removes the entries that a person has seen, in steps. An entry that has changed since
// then stays.
type AckLosses struct {
	Seen         uint64 // LossesReply.Number of the first page
	After, Until []byte // the cursors around those pages
}

// Code implements Op.
func (*AckLosses) Code() Code { return CodeAckLosses }

func (*AckLosses) newReply() *MoreReply { return new(MoreReply) }

// Fields implements Op.
func (o *AckLosses) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Seen)
	c.Bytes(&o.After, maxLossCursor)
	c.Bytes(&o.Until, maxLossCursor)
}

func (o *AckLosses) eval(tx *Tx) (Reply, error) {
	const most = MaxTouched / 4
	var seen []record.Loss
	eachLoss(tx, o.After, o.Until, func(_ []byte, l *record.Loss) bool {
		if l.Number <= o.Seen {
			seen = append(seen, *l)
		}
		return len(seen) < most
	})
	for _, l := range seen {
		tx.del(l.Key())
		if listed := record.CounterListed(l.Kind); !l.Rest {
			tx.setCount(listed, max(1, tx.count(listed))-1)
		}
		var sum record.Loss
		if key := record.LossSumKey(l.Kind); tx.load(key, sum.Fields) && sum.Count > l.Count {
			sum.Count -= l.Count
			tx.store(key, sum.Fields)
		} else {
			tx.del(key)
		}
	}
	return &MoreReply{More: len(seen) == most}, nil
}
