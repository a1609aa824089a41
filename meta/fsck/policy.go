package fsck

import (
	"slices"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// policiesSettled reports whether the formats record the policies of all users, and no policy is on
// its way down a tree.
func (c *checker) policiesSettled() bool {
	value, _ := c.db.get(record.NameKey(record.TabSetting, "feature_level"))
	level, _ := strconv.Atoi(string(value))
	settled := level >= feature.Tags
	c.table(record.TabRetag, 8, func(_, _ []byte) { settled = false })
	return settled
}

// namePolicy checks that the name of a file has the policy of its directory.
func (c *checker) namePolicy(n *checkedInode, r *inodeRef) {
	if !c.settled || r.mode != honeyant.ModeFile {
		return
	}
	if at := r.tag.Or(n.policyAt); !slices.Contains(at, r.policyAt) && !slices.Contains(at, record.AnyPolicy) {
		c.nameFault(n.ino, r, "lacks the policy of its directory; set that policy again")
	}
}

// filePolicies are the fields of an inode that give its policies.
type filePolicies struct {
	at    honeyant.Ino
	names record.Tags
}

func (p *filePolicies) fields(c *wire.Codec) {
	wire.Uint(c, &p.at)
	p.names.Fields(c)
}

// extentPolicy checks that an extent has the policies of its file.
func (c *checker) extentPolicy(n *checkedChunk, r *extentRef) {
	if !c.settled || r.owner == 0 || r.owner.InSnapshot() {
		return
	}
	have, want := r.tags.Or(n.said.PolicyAt), (&record.Inode{PolicyAt: r.policies.at, Names: r.policies.names}).Policies()
	if !slices.Equal(have, want) && !slices.Contains(have, record.AnyPolicy) {
		c.fault(extentString(r.data, r.offset), "has the policies %v, but %s has %v; set the policy of its directory again", have, record.InoString(r.owner), want)
	}
}
