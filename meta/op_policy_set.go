package meta

import (
	"errors"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// SetPolicy sets or removes the policy of a directory tree. Retag applies it to the existing
// contents in the background. New entries of the directory get it at once.
type SetPolicy struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
	Remove bool
	Policy honeyant.Policy
	Named  Naming // from level 4 on; the other keys are inherited, whatever Policy says
}

// Code implements Op.
func (*SetPolicy) Code() Code { return CodeSetPolicy }

func (*SetPolicy) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *SetPolicy) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Ino)
	c.Bool(&o.Remove)
	wire.Policy(c, &o.Policy)
	if c.Since(feature.Inheritance) {
		wire.Uint(c, &o.Named)
	}
}

func (o *SetPolicy) eval(tx *Tx) (Reply, error) {
	const op = "meta.SetPolicy"
	if err := o.check(op); err != nil {
		return nil, err
	}
	if o.Policy.SyncNames && tx.Level < feature.SyncNames {
		return nil, honeyant.E(op, honeyant.Unsupported, "", errSyncNames)
	}
	if o.Policy.LazyNames && tx.Level < feature.LazyNames {
		return nil, honeyant.E(op, honeyant.Unsupported, "", errLazyNames)
	}
	if !o.Policy.Far.IsZero() && tx.Level < feature.FarCopies {
		return nil, honeyant.E(op, honeyant.Unsupported, "", errFar)
	}
	if err := tx.checkBuckets(&o.Policy); err != nil {
		return nil, err
	}
	was := inheritanceIn(tx, o.Volume).inside(o.Ino).inherited
	reply, err := o.set(op, tx)
	if err != nil {
		return nil, err
	}
	if h := inheritanceIn(tx, o.Volume); tx.Level >= feature.Inheritance && !h.inside(o.Ino).inherited.equal(was) {
		tx.policies(o.Volume).queueRetag(allPolicies)
		h.step(nil) // most colonies need no second one
	}
	if !o.Policy.Far.IsZero() || len(tx.far().entries()) > 0 {
		tx.far().update()
	}
	return reply, nil
}

func (o *SetPolicy) set(op string, tx *Tx) (Reply, error) {
	if o.Ino == 0 {
		var vol volumeRecord
		if !tx.load(record.VolumeKey(record.TabVolume, o.Volume, 0), vol.fields) {
			return nil, honeyant.E(op, honeyant.NotExist, "volume", tx.err)
		}
		vol.Policy = o.Policy
		if o.Remove {
			vol.Policy = honeyant.Policy{}
		}
		tx.store(record.VolumeKey(record.TabVolume, o.Volume, 0), vol.fields)
		tx.policies(o.Volume).queueRetag(o.Ino)
		return &Done{}, nil
	}
	dir, err := tx.liveDirectory(op, o.Volume, o.Ino)
	if err != nil && o.Remove && tx.policies(o.Volume).ofBucket(o.Ino) != nil { // a deleted directory
		tx.del(record.InoKey(record.TabPolicy, o.Volume, o.Ino))
		return &Done{}, nil
	}
	if err != nil {
		return nil, err
	}
	k := record.InoKey(record.TabPolicy, o.Volume, o.Ino)
	if o.Remove {
		tx.del(k)
		dir.PolicyAt = 0
		if o.Ino != honeyant.RootIno {
			parent, err := tx.directory(op, o.Volume, dir.Parent)
			if err != nil {
				return nil, err
			}
			dir.PolicyAt = parent.PolicyAt
		}
	} else {
		h := inheritanceIn(tx, o.Volume)
		parent, _ := h.parent(o.Ino)
		own := h.settle(ownPolicy{o.Policy, o.Named}, parent)
		tx.store(k, own.fields)
		dir.PolicyAt = o.Ino
	}
	tx.changed(dir)
	tx.putInode(o.Volume, dir)
	tx.policies(o.Volume).queueRetag(o.Ino)
	return &Done{}, nil
}

var (
	errSyncNames = errors.New("names=sync needs format level 3")
	errLazyNames = errors.New("names=lazy needs format level 6")
	errFar       = errors.New("far needs format level 3")
)

// check refuses a policy that cannot be met.
func (o *SetPolicy) check(op string) error {
	p := &o.Policy
	switch {
	case o.Remove:
		return nil
	case p.Copies > maxCopies || p.MinCopies > maxCopies || p.Placement > honeyant.PlaceLocal || p.SyncNames && p.LazyNames:
		return honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("policy %+v", *p))
	case p.Far.Zone != "" && p.Far.Bucket != 0, p.Far.Zone != strings.ToLower(p.Far.Zone):
		return honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("far place %+v", p.Far))
	case p.Copies != 0 && p.MinCopies > p.Copies:
		return honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("at least %d of %d copies", p.MinCopies, p.Copies))
	case (p.Placement == honeyant.PlacePinned) != (len(p.Pinned) > 0):
		return honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("pinned placement and a list of stores need each other"))
	}
	return nil
}

// maxCopies bounds the copies of a chunk.
const maxCopies = 16
