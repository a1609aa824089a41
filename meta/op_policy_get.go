package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// GetPolicy returns the policy that applies to an inode, and the directory on which it is set.
type GetPolicy struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
}

// Code implements Op.
func (*GetPolicy) Code() Code { return CodeGetPolicy }

func (*GetPolicy) newReply() *PolicyReply { return new(PolicyReply) }

// Fields implements Op.
func (o *GetPolicy) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
}

func (o *GetPolicy) eval(tx *Tx) (Reply, error) {
	dirs := []honeyant.Ino{0}
	if o.Ino != 0 {
		i, err := tx.inode("meta.GetPolicy", o.Volume, o.Ino)
		if err != nil {
			return nil, err
		}
		dirs = i.Policies()
	}
	list := tx.policies(o.Volume).resolve(dirs)
	at := tx.policies(o.Volume).dirOf(list[0].at)
	var own ownPolicy
	if at != 0 {
		tx.load(record.InoKey(record.TabPolicy, o.Volume, at), own.fields)
	}
	return &PolicyReply{Policy: list[0].Policy, At: at, Also: others(list), Named: own.named}, nil
}

// dirOf resolves an inode's PolicyAt to a directory that still has a policy, following PolicyAt
// upwards. It returns 0 for the volume's default.
func (x policyTable) dirOf(at honeyant.Ino) honeyant.Ino {
	for range 64 {
		if at == 0 {
			break
		}
		if x.tx.has(record.InoKey(record.TabPolicy, x.v, at)) {
			return at
		}
		var i record.Inode
		if !x.tx.load(record.InoKey(record.TabInode, x.v, at), i.Fields) || i.PolicyAt == at {
			break
		}
		at = i.PolicyAt
	}
	return 0
}

// PolicyReply is a policy and the directory on which it is set.
type PolicyReply struct {
	Policy honeyant.Policy
	At     honeyant.Ino      // 0: the default of the volume
	Also   []honeyant.Policy // of a file's other names, as far as Policy does not cover them
	Named  Naming            // by the directory At
}

// Fields implements Reply.
func (r *PolicyReply) Fields(c *wire.Codec) {
	wire.Policy(c, &r.Policy)
	wire.Uint(c, &r.At)
	if c.Since(feature.Tags) {
		wire.Slice(c, &r.Also, 2*record.MaxTags, wire.Policy)
	}
	if c.Since(feature.Inheritance) {
		wire.Uint(c, &r.Named)
	}
}
