package meta

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Each inode names its innermost quota (Attr.Quota), and putInode charges every change to that
// quota and the enclosing ones. The leader refuses a change that exceeds a limit. A session that
// acknowledges changes by itself first reserves credit for them, and they are never refused.

// maxQuotaDepth bounds the nesting of quotas.
const maxQuotaDepth = 16

// quotaChange is what an operation adds to a quota.
type quotaChange struct {
	volume honeyant.VolumeID
	id     honeyant.QuotaID
	record.Charge
}

func addChange(list []quotaChange, c quotaChange, sign int64) []quotaChange {
	n := slices.IndexFunc(list, func(o quotaChange) bool { return o.id == c.id })
	if n < 0 {
		n, list = len(list), append(list, quotaChange{volume: c.volume, id: c.id})
	}
	list[n].Add(c.Charge, sign)
	return list
}

// quotaTable keeps the quotas of a volume.
type quotaTable inVolume

func (t *Tx) quotas(v honeyant.VolumeID) quotaTable { return quotaTable{t, v} }

func (x quotaTable) charge(i *record.Inode, sign int64) {
	if i.Attr.Quota != 0 {
		x.tx.charges = addChange(x.tx.charges, quotaChange{x.v, i.Attr.Quota, i.Charge()}, sign)
	}
}

// refund subtracts an inode's stored size and count from its quota.
func (x quotaTable) refund(ino honeyant.Ino) {
	var old record.Inode
	if ino != x.tx.NewIno && x.tx.loadInode(x.v, ino, &old) {
		x.charge(&old, -1)
	}
}

// quota is a quota's record with its ID.
type quota struct {
	id honeyant.QuotaID
	record.Quota
}

// chain loads a quota and the enclosing ones, the innermost first.
func (x quotaTable) chain(id honeyant.QuotaID) (chain []*quota) {
	for id != 0 && !slices.ContainsFunc(chain, func(q *quota) bool { return q.id == id }) {
		q := &quota{id: id}
		if !x.tx.load(record.QuotaKey(x.v, id), q.Fields) {
			break
		}
		chain, id = append(chain, q), q.Parent
	}
	return chain
}

func (x quotaTable) put(q *quota) { x.tx.store(record.QuotaKey(x.v, q.id), q.Fields) }

// dropDeadCredits removes the credits that no session can use any more.
func (x quotaTable) dropDeadCredits(q *quota) {
	q.Credits = slices.DeleteFunc(q.Credits, func(c record.Credit) bool {
		alive, exists := sessionLasts(x.tx, c.Session), x.tx.has(record.QuotaKey(x.v, c.Quota))
		return !exists || c.Expires < x.tx.Now.Sec || !alive && c.Session != x.tx.Session
	})
}

// free returns the part of the limit that is neither used nor reserved.
func (q *quota) free() record.Amount { return q.room().Positive() }

// room is free, but negative beyond the limit.
func (q *quota) room() record.Amount {
	free := q.Limit.Minus(q.Contents())
	for _, c := range q.Credits {
		free = free.Minus(c.Left)
	}
	if q.Limit.Bytes == 0 {
		free.Bytes = record.MaxCharge
	}
	if q.Limit.Files == 0 {
		free.Files = record.MaxCharge
	}
	return free
}

// credit returns the index of a session's credit for quota id, or -1.
func (q *quota) credit(s honeyant.SessionID, id honeyant.QuotaID) int {
	return slices.IndexFunc(q.Credits, func(c record.Credit) bool { return c.Session == s && c.Quota == id })
}

// errOver names the directory of a quota that has no room for need.
func (x quotaTable) errOver(q *quota, need record.Amount) error {
	limit := fmt.Sprintf("%d bytes", q.Limit.Bytes)
	if q.free().Bytes >= need.Bytes {
		limit = fmt.Sprintf("%d files", q.Limit.Files)
	}
	at, dir := "", new(record.Inode)
	if x.tx.peek(record.InoKey(record.TabInode, x.v, q.Dir), dir.Fields) && dir.Attr.Nlink > 0 {
		for up := range x.tx.ancestors(x.v, dir) {
			if up.Attr.Ino == honeyant.RootIno || len(at) > record.MaxTrashPath {
				break
			}
			at = "/" + up.Name + at
		}
		at = cmp.Or(at, "/")
	}
	return honeyant.E("", honeyant.Quota, at, fmt.Errorf("its limit is %s; see `honeyant quota ls`", limit))
}

// settleQuotas applies the operation's charges. It checks the limits against the net change of each
// quota, because a move between nested quotas adds nothing to those that enclose both.
func (t *Tx) settleQuotas() {
	paid := t.Journal || t.prepaid
	var sums []quotaChange
	for _, c := range t.charges {
		if c.Charge == (record.Charge{}) {
			continue
		}
		for _, q := range t.quotas(c.volume).chain(c.id) {
			sums = addChange(sums, quotaChange{c.volume, q.id, c.Charge}, 1)
			if n := q.credit(t.Session, c.id); paid && n >= 0 {
				q.Credits[n].Left = q.Credits[n].Left.Minus(c.Positive()).Positive()
				t.quotas(c.volume).put(q)
			}
		}
	}
	for _, c := range sums {
		q := &quota{id: c.id}
		t.load(record.QuotaKey(c.volume, c.id), q.Fields)
		if !paid {
			if t.quotas(c.volume).dropDeadCredits(q); !t.fits(q, c) {
				t.fail(t.quotas(c.volume).errOver(q, c.Amount))
			}
		}
		if q.Used.Add(c.Charge, 1); q.Used.Files == 0 {
			t.del(record.QuotaKey(c.volume, c.id))
		} else {
			t.quotas(c.volume).put(q)
		}
	}
}

// assign moves an inode into a quota, and reports whether that changed the inode. The caller
// then stores it. A directory's contents follow in the background.
func (x quotaTable) assign(i *record.Inode, id honeyant.QuotaID) bool {
	if i.QuotaRoot {
		x.nest(i.Attr.Quota, id)
		return false
	}
	if i.Attr.Quota == id || i.Attr.Ino.InSnapshot() {
		return false
	}
	if i.Attr.Quota = id; id == 0 { // putInode skips inodes without a quota
		x.refund(i.Attr.Ino)
	}
	if i.Attr.IsDir() {
		x.tx.put(record.InoKey(record.TabRecount, x.v, i.Attr.Ino), nil)
	}
	return true
}

// nest gives a quota another parent, which takes over its usage and credits.
func (x quotaTable) nest(id, parent honeyant.QuotaID) {
	old := x.chain(id)
	if len(old) == 0 || old[0].Parent == parent {
		return
	}
	q := old[0]
	// A directory that is not recounted yet may name a quota that now lies below this one.
	if slices.ContainsFunc(x.chain(parent), func(up *quota) bool { return up.id == id }) {
		return
	}
	for _, up := range old[1:] {
		up.Credits = slices.DeleteFunc(up.Credits, func(c record.Credit) bool { return q.credit(c.Session, c.Quota) >= 0 })
		x.put(up)
	}
	for _, up := range x.chain(parent) {
		up.Credits = append(up.Credits, q.Credits...)
		x.put(up)
	}
	x.tx.charges = addChange(x.tx.charges, quotaChange{x.v, q.Parent, q.Used}, -1)
	x.tx.charges = addChange(x.tx.charges, quotaChange{x.v, parent, q.Used}, 1)
	q.Parent = parent
	x.put(q)
}

// above finds a directory's quota by walking up its path. During a recount, Attr.Quota may
// differ from the result.
func (x quotaTable) above(dir *record.Inode) honeyant.QuotaID {
	for up := range x.tx.ancestors(x.v, dir) {
		if up.QuotaRoot {
			return up.Attr.Quota
		}
	}
	return 0
}

func errCrossQuota(i *record.Inode) error {
	return honeyant.E("meta.Quota", honeyant.CrossDevice, record.InoString(i.Attr.Ino), errors.New("the directories have different quotas; copy it instead"))
}

// move accounts for a rename. One of several names of a file cannot move to another quota.
func (x quotaTable) move(i, from, to *record.Inode) {
	switch {
	case i.Attr.Quota == to.Attr.Quota && !i.QuotaRoot || i.Attr.Ino.InSnapshot():
		return
	case x.tx.Shadow:
		x.tx.fail(shadow.ErrNotHeld)
	case x.above(from) == x.above(to):
		x.tx.prepaid = true // same quota: a pending recount would make this change anyway
	case i.Attr.IsDir() && x.lateAmongConflicts(from): // a recount follows
	case i.Attr.IsDir() && !x.tx.Journal:
		x.admitTree(i, x.above(from), x.above(to))
	case i.Attr.Nlink > 1:
		x.tx.fail(errCrossQuota(i))
	}
	x.assign(i, to.Attr.Quota)
}

// link accounts for a new name of an inode. All its names must lie in one quota.
func (x quotaTable) link(i, dir *record.Inode) {
	switch {
	case i.Attr.Quota == dir.Attr.Quota || i.Attr.Ino.InSnapshot():
		return
	case x.tx.Shadow:
		x.tx.fail(shadow.ErrNotHeld)
	case x.lateAmongConflicts(dir) && i.Attr.Quota == x.chain(dir.Attr.Quota)[0].Parent:
		return // under its other name it must still be able to grow
	case x.lateAmongConflicts(i):
	case i.Attr.Nlink > 0 && !x.mayShare(i, dir):
		if own := x.chain(i.Attr.Quota); len(own) == 0 || own[0].Dir != 0 {
			x.tx.fail(errCrossQuota(i))
		}
	}
	x.assign(i, dir.Attr.Quota)
}
