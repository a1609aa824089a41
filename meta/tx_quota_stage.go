package meta

import (
	"errors"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// A file that is built to replace another would need room for both. So its first bytes may be
// staged: they count only when it gets an ordinary name, and then in place of what it replaces.

// stagedLimits bounds a quota's usage together with its staged bytes, as a multiple of its limit.
// An upload in parts has the old file, the parts and the new file at once.
const stagedLimits = 3

// stage stages the first bytes of an empty file. NoAttr or Quota: it counts as usual.
func (x quotaTable) stage(op string, i *record.Inode, value []byte) error {
	if x.tx.Shadow {
		return shadow.ErrNotHeld
	}
	refused := honeyant.E(op, honeyant.NoAttr, record.XattrStage, nil)
	n, err := strconv.ParseUint(string(value), 10, 50)
	if err != nil || !i.Attr.IsFile() || i.Attr.Size > 0 || i.Attr.Nlink > 1 {
		return honeyant.E(op, honeyant.Invalid, record.XattrStage, errors.New("staging needs a size and an empty file"))
	}
	limited := false
	for _, q := range x.chain(i.Attr.Quota) {
		if (trees(x)).inContainerVolume(q.Dir) { // where root is anybody who runs a container
			return refused
		}
		if q.Limit.Bytes == 0 {
			continue
		}
		if limited = true; max(q.Used.Bytes, q.Limit.Bytes)+q.Used.Staged+int64(n) > stagedLimits*q.Limit.Bytes {
			if q.Used.Orphans > 0 { // the session waits for the reaper
				return x.errOver(q, record.Amount{Bytes: record.MaxCharge})
			}
			return refused
		}
	}
	if !limited {
		return refused
	}
	i.Staged = n
	return nil
}

// unstage makes a file count in full, unless its new name is a scratch name.
func (x quotaTable) unstage(i, dir *record.Inode, name string) {
	if i.Staged == 0 || record.Scratch(name) {
		return
	}
	if x.tx.Shadow {
		x.tx.fail(shadow.ErrNotHeld) // only the leader knows whether it fits
		return
	}
	for up := range x.tx.ancestors(x.v, dir) {
		if record.Scratch(up.Name) {
			return
		}
	}
	i.Staged = 0
}

// fits reports whether a quota has room for a change. A file that the change replaces counts until
// it is reaped, but makes room at once.
func (t *Tx) fits(q *quota, c quotaChange) bool {
	if q.free().Covers(c.Amount) {
		return true
	}
	for _, up := range t.quotas(c.volume).chain(t.leaving.id) {
		if up.id == q.id {
			net := c.Minus(t.leaving.Amount)
			// While earlier ones are open, only real room counts. Else usage would have no bound.
			return q.room().Covers(net) || q.Used.Orphans == 0 && q.free().Covers(net)
		}
	}
	return false
}
