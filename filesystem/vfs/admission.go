package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// admission lets a write proceed once there is space for it. It is safe for concurrent use.
type admission struct {
	o            *Options
	leader       meta.Doer
	policies     *policies
	credit       *spaceCredit
	metadataFull func(honeyant.Ino) error // see metacache.State.Full
	isService    func(honeyant.TreeID) bool
}

// admitWrite waits until the credit covers a write of n bytes at off. The caller must call done
// once the bytes are dirty or the write has failed. A lack of credit returns NoSpace only after
// Options.SpaceWait: a new map may not list all stores yet, and deleted data frees space. A
// service waits for Options.Deadline, since it may not survive the error.
func (ad *admission) admitWrite(ctx context.Context, in *inode, off, n int64) (done func(), err error) {
	nothing := func() {}
	if err := ad.metadataFull(in.ino); err != nil {
		return nothing, honeyant.E("volume.Write", honeyant.NoSpace, in.object(), err)
	}
	if off+n <= honeyant.InlineLimit {
		return nothing, nil // stored inline, in the metadata
	}
	// The policy determines the stores and the number of copies. If the leader does not reply, use
	// the cached one.
	if _, known := ad.policies.knownPolicy(in); !known || ad.credit.scarce() {
		ad.policies.refreshPolicy(ctx, in)
	}
	c := ad.claimOf(in, off, n)
	for deadline := time.Now().Add(ad.o.Deadline); ; {
		policy, _ := ad.policies.knownPolicy(in)
		ok, full := ad.credit.reserve(policy, c, n, &in.scarce)
		switch {
		case ok:
			in.filled.Store(c.filled)
			return func() { ad.credit.unreserve(n) }, nil
		case !full.IsZero() && ad.credit.coversOnceUp(policy, n): // slow is not full
			if time.Now().After(deadline) {
				return nothing, honeyant.E("volume.Write", honeyant.Unavailable, in.object(), errStoresDown)
			}
		case c.rank == rankService && time.Now().Before(deadline):
		case !full.IsZero() && time.Since(full) >= ad.o.SpaceWait && ad.trashRoom(ctx, time.Since(full)) == 0, time.Now().After(deadline):
			return nothing, honeyant.E("volume.Write", honeyant.NoSpace, in.object(), nil)
		}
		if err := wait.For(ctx, creditPoll); err != nil {
			return nothing, fault(ctx, "volume.Write", in.object(), err)
		}
		ad.policies.refreshPolicy(ctx, in) // a newer policy may allow other stores
	}
}

// shortOfRoom reports whether space is scarce under the inode's policy.
func (ad *admission) shortOfRoom(ctx context.Context, in *inode) bool {
	policy, _ := ad.policies.policyOf(ctx, in) // the upload reports the error
	return ad.credit.scarceUnder(policy)
}

// fits reports whether n more bytes fit in the colony, waiting up to Options.SpaceWait for room. It
// reserves nothing.
func (ad *admission) fits(ctx context.Context, in *inode, n int64) bool {
	c := ad.claimOf(in, 0, n)
	c.growth = n
	for began := time.Now(); ; {
		policy, _ := ad.policies.knownPolicy(in)
		free, known := ad.credit.room(policy, c)
		if !known || free >= n || free+ad.trashRoom(ctx, 0) >= n {
			return true
		}
		if time.Since(began) >= ad.o.SpaceWait || wait.For(ctx, creditPoll) != nil {
			return false
		}
		ad.policies.refreshPolicy(ctx, in)
	}
}

// trashRoom returns the bytes that the trash holds, or has just released for lack of space. A
// writer can get that space by waiting. What it still holds after a long wait lies on other stores.
func (ad *admission) trashRoom(ctx context.Context, waited time.Duration) int64 {
	ctx, cancel := context.WithTimeout(ctx, creditPolicyWait)
	defer cancel()
	r, err := meta.Do(ctx, ad.leader, &meta.TrashRoom{Volume: ad.o.Volume, Given: waited >= 2*ad.o.SpaceWait})
	if err != nil {
		return 0
	}
	return r.Bytes
}
