package meta

import (
	"encoding/binary"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// A policy inherits each key that it does not name: from level 4 on its far place and its bucket,
// and from level 9 on the others too. Its record holds the values that apply, so nothing looks
// further up for a chunk. This file keeps those values current.

// ownPolicy is the record of a directory's policy. It is always rewritten whole.
type ownPolicy struct {
	honeyant.Policy
	named Naming
}

func (o *ownPolicy) fields(c *wire.Codec) {
	wire.Policy(c, &o.Policy)
	if c.Since(feature.Inheritance) {
		wire.Uint(c, &o.named)
	}
	c.Keep(new(string))
}

// policyFields decodes a policy record for those who need only what applies.
func policyFields(p *honeyant.Policy) func(*wire.Codec) {
	return func(c *wire.Codec) {
		var own ownPolicy
		own.fields(c)
		*p = own.Policy
	}
}

// inheritance computes what each directory inherits. It follows the parents, since PolicyAt lags
// behind while Retag runs, and it recalls no leases. It is outdated once a named key or a parent
// changes.
type inheritance struct {
	tx    *Tx
	v     honeyant.VolumeID
	known map[honeyant.Ino]policyScope
}

// policyScope is what applies inside a directory.
type policyScope struct {
	inherited inherited
	at        honeyant.Ino // the nearest directory with a policy; 0: none
}

func inheritanceIn(tx *Tx, v honeyant.VolumeID) inheritance {
	return inheritance{tx, v, map[honeyant.Ino]policyScope{}}
}

// parent returns the directory above, or 0 for the root. ok is false if dir was deleted.
func (h inheritance) parent(dir honeyant.Ino) (_ honeyant.Ino, ok bool) {
	var i record.Inode
	if dir == honeyant.RootIno || !h.tx.peek(record.InoKey(record.TabInode, h.v, dir), i.Fields) || i.Attr.Nlink == 0 {
		return 0, dir == honeyant.RootIno
	}
	return i.Parent, true
}

// inside returns what applies to a directory's entries. 0 stands for the volume's default.
func (h inheritance) inside(dir honeyant.Ino) policyScope {
	l, ok := h.known[dir]
	if ok {
		return l
	}
	h.known[dir] = l // ends a loop in damaged metadata
	var own ownPolicy
	if dir == 0 {
		l.inherited = l.inherited.then(ownPolicy{Policy: h.tx.policies(h.v).at(0)})
	} else {
		parent, _ := h.parent(dir)
		l = h.inside(parent)
		if h.tx.load(record.InoKey(record.TabPolicy, h.v, dir), own.fields) {
			l = policyScope{l.inherited.then(own.atLevel(h.tx.Level, l.inherited)), dir}
		}
	}
	h.known[dir] = l
	return l
}

// settle returns a policy as it is in a directory with that parent.
func (h inheritance) settle(own ownPolicy, parent honeyant.Ino) ownPolicy {
	if h.tx.Level < feature.Inheritance {
		return own
	}
	above := h.inside(parent).inherited
	return own.atLevel(h.tx.Level, above).under(above)
}

// allPolicies is the Ino of a Retag that goes through the policies, and gives each what it
// inherits. It runs before the other trees: it is short, and protects the most.
const allPolicies = allInodes - 1

// inheritAfterMove is called when a directory moves from one parent to another.
func inheritAfterMove(tx *Tx, v honeyant.VolumeID, from, to honeyant.Ino) {
	if tx.Level < feature.Inheritance || tx.Shadow || from == to {
		return
	}
	if h := inheritanceIn(tx, v); !h.inside(from).inherited.equal(h.inside(to).inherited) {
		tx.policies(v).queueRetag(allPolicies)
	}
}

// inheritAfterUpgrade is called when level 4 comes.
func inheritAfterUpgrade(tx *Tx) {
	for _, v := range tx.volumes() {
		all, err := Policies(tx.reader(), v)
		tx.fail(err)
		if slices.ContainsFunc(all, func(p PolicyReply) bool { return p.Policy.Bucket != 0 || !p.Policy.Far.IsZero() }) {
			tx.policies(v).queueRetag(allPolicies)
		}
	}
}

// nameKeysAfterUpgrade is called when level 9 comes.
func nameKeysAfterUpgrade(tx *Tx) {
	for _, v := range tx.volumes() {
		if first, _ := tx.first(record.VolumeKey(record.TabPolicy, v, 0)); first != nil {
			tx.policies(v).queueRetag(allPolicies)
		}
	}
}

// step is one step of that Retag. The cursor is the last directory done.
func (h inheritance) step(after []byte) *RetagReply {
	tx, reply := h.tx, &RetagReply{}
	var dirs []honeyant.Ino
	table := record.VolumeKey(record.TabPolicy, h.v, 0)
	tx.scan(slices.Concat(table, after, []byte{0}), kv.PrefixEnd(table), func(k, _ []byte) bool {
		dirs = append(dirs, honeyant.Ino(binary.BigEndian.Uint64(k[5:])))
		return len(dirs) <= maxRetag
	})
	var far bool
	for n, dir := range dirs {
		if n == maxRetag || n > 0 && tx.large() {
			reply.Next = binary.BigEndian.AppendUint64(nil, uint64(dirs[n-1]))
			break
		}
		var was ownPolicy
		k := record.InoKey(record.TabPolicy, h.v, dir)
		tx.load(k, was.fields)
		if now := h.current(dir, was); !now.Equal(was.Policy) || now.named&NamingEach != was.named&NamingEach {
			tx.store(k, now.fields)
			reply.Changed, far = reply.Changed+1, far || now.Far != was.Far
		}
	}
	if far {
		tx.far().update()
	}
	tx.policies(h.v).retagged(allPolicies, after, reply.Next)
	return reply
}

// current returns what a stored policy should be. One that has outlived its directory stays as it
// was, but an inherited place does not stay far for its sake alone.
func (h inheritance) current(dir honeyant.Ino, own ownPolicy) ownPolicy {
	if parent, alive := h.parent(dir); alive {
		return h.settle(own, parent)
	}
	if !own.Far.IsZero() && own.named.For(own.Policy)&NamesFar == 0 {
		all, err := Policies(h.tx.reader(), h.v)
		h.tx.fail(err)
		if !slices.ContainsFunc(all, func(p PolicyReply) bool { return p.Named.Own(p.Policy).Far == own.Far }) {
			own.Far = honeyant.FarPlace{}
		}
	}
	return own
}

// farOfDeleted returns the far place for what the trash and snapshots have of a directory whose
// policy has gone with it: from level 4 on that of the root. Readers have no level in their Env.
func farOfDeleted(tx *Tx, v honeyant.VolumeID, older honeyant.FarPlace) honeyant.FarPlace {
	level, err := tx.level()
	tx.fail(err)
	if level < feature.Inheritance {
		return older
	}
	return inheritanceIn(tx, v).inside(honeyant.RootIno).inherited.Far
}

// staysNear reports whether a deleted directory's policy must stay, because it keeps its data from
// that place.
func staysNear(tx *Tx, v honeyant.VolumeID, dir honeyant.Ino) bool {
	var own ownPolicy
	if tx.Level < feature.Inheritance || !tx.load(record.InoKey(record.TabPolicy, v, dir), own.fields) || !own.Far.IsZero() {
		return false
	}
	return own.named&NamesFar != 0 || !farOfDeleted(tx, v, own.Far).IsZero()
}

// PolicyDir is a policy with its place in the tree.
type PolicyDir struct {
	PolicyReply
	Above   honeyant.Ino // the nearest directory above that has a policy; 0: none
	Deleted bool         // the policy has outlived its directory
}

// PolicyTree is Policies with the place of each. settled is false while policies are on their way
// to the chunks.
func PolicyTree(db kv.Reader, v honeyant.VolumeID) (tree []PolicyDir, settled bool, err error) {
	h := inheritanceIn(newTx(db, Env{}), v)
	tree, settled = h.tree(), !h.tx.policies(v).retagging()
	return tree, settled, h.tx.err
}

// PolicyTreeAfter returns the tree as it will be once an operation has reached all policies that
// inherit from it. It changes nothing.
func PolicyTreeAfter(db kv.Reader, op *SetPolicy) (_ []PolicyDir, err error) {
	tx := newTx(db, Env{})
	tx.Level, err = tx.level()
	if err == nil {
		_, err = op.eval(tx)
	}
	if err != nil {
		return nil, err
	}
	h := inheritanceIn(tx, op.Volume)
	tree := h.tree()
	for n, d := range tree {
		if d.At != 0 {
			tree[n].Policy = h.current(d.At, ownPolicy{d.Policy, d.Named}).Policy
		}
	}
	return tree, tx.err
}

func (h inheritance) tree() (tree []PolicyDir) {
	all, err := Policies(h.tx.reader(), h.v)
	h.tx.fail(err)
	for _, p := range all {
		d := PolicyDir{PolicyReply: p}
		if p.At != 0 {
			parent, alive := h.parent(p.At)
			d.Above, d.Deleted = h.inside(parent).at, !alive
		}
		tree = append(tree, d)
	}
	return tree
}
