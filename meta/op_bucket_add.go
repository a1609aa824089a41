package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// AddBucket adds a store that belongs to no machine, and returns its ID.
type AddBucket struct {
	Key string // random, kept in the bucket, so that a retry gets the same ID
}

// bucketCapacity stands for no limit.
const bucketCapacity = 1 << 50

var errBucketLevel = errors.New("buckets need a newer format; upgrade all machines first (honeyant upgrade)")

// Code implements Op.
func (*AddBucket) Code() Code { return CodeAddBucket }

func (*AddBucket) newReply() *StoreReply { return new(StoreReply) }

// Fields implements Op.
func (o *AddBucket) Fields(c *wire.Codec) { c.String(&o.Key, 64) }

func (o *AddBucket) eval(tx *Tx) (Reply, error) {
	if tx.Level < feature.Buckets {
		return nil, honeyant.E("meta.AddBucket", honeyant.Unsupported, "", errBucketLevel)
	}
	rec, added := storeRecord{Key: o.Key}, 0
	tx.eachStore(func(s *storeRecord) {
		added++
		if s.Key == o.Key && s.Store.IsBucket() && s.Store.State != honeyant.StoreRemoved {
			rec = *s
		}
	})
	if rec.Store.ID == 0 {
		if added >= limit.MaxStores {
			return nil, limit.Stores.Refusal("meta.AddBucket")
		}
		id := honeyant.StoreID(tx.next(record.CounterStore))
		rec.Store = honeyant.Store{ID: id, Node: honeyant.BucketNode(id), State: honeyant.StoreActive, Capacity: bucketCapacity, Available: bucketCapacity}
		tx.store(record.StoreKey(id), rec.fields)
		tx.next(record.CounterMap)
	}
	return &StoreReply{Store: rec.Store}, nil
}

// checkBuckets refuses a policy whose bucket or tier cannot work.
func (t *Tx) checkBuckets(p *honeyant.Policy) error {
	refuse := func(why string) error { return honeyant.E("meta.SetPolicy", honeyant.Invalid, "", errors.New(why)) }
	for _, id := range []honeyant.StoreID{p.Bucket, p.Tier, p.Far.Bucket} {
		if s, ok := t.storeOf(id); id != 0 && !(ok && s.IsBucket()) {
			return refuse(id.String() + " is not a bucket; add one with honeyant store add s3://BUCKET")
		}
	}
	switch {
	case p.After < 0, p.After != 0 && p.Tier == 0:
		return refuse("after needs tier=BUCKET")
	case p.Bucket != 0 && p.Copies == 1:
		return refuse("bucket needs copies=2 or more; to keep the only copy there, use bucket=off placement=pinned:BUCKET")
	case p.Bucket != 0 && p.Bucket == p.Far.Bucket:
		return refuse("with bucket=, fsync waits for the bucket; to copy there later, use bucket=off far=BUCKET")
	case p.Bucket != 0 && p.Tier != 0 && p.Bucket != p.Tier:
		return refuse("bucket and tier must name the same bucket")
	}
	return nil
}

// ofBucket returns a directory's own policy if it names a bucket, or else nil. Such a policy
// outlives its directory. Otherwise the data that the trash and snapshots still hold would be
// downloaded to the machines.
func (x policyTable) ofBucket(dir honeyant.Ino) *honeyant.Policy {
	var p honeyant.Policy
	if !x.tx.load(record.InoKey(record.TabPolicy, x.v, dir), policyFields(&p)) {
		return nil
	}
	for _, id := range append([]honeyant.StoreID{p.Bucket, p.Tier}, p.Pinned...) {
		if s, ok := x.tx.storeOf(id); ok && s.IsBucket() {
			return &p
		}
	}
	return nil
}
