package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	mapTimeout         = 5 * time.Second // for a change to reach the map
	mapPoll            = 50 * time.Millisecond
	addTimeout         = 20 * time.Second
	firstBackupTimeout = 30 * time.Second
)

func (sc *storeCommands) addBucket(ctx context.Context, req api.BucketRequest) (api.BucketStatus, error) {
	before, err := buckets.Load(ctx, sc.direct)
	if err != nil {
		return api.BucketStatus{}, err
	}
	id, err := sc.registerBucket(ctx, req)
	if err != nil {
		return api.BucketStatus{}, err
	}
	sc.roster.await(ctx, func(m *honeyant.Map) bool { return m.IsBucket(id) })
	sc.auditIfTakenBack(ctx, before.Of(id))
	if maker, ok := sc.leading.Backups(); ok {
		ctx, cancel := context.WithTimeout(ctx, firstBackupTimeout)
		defer cancel()
		if _, err := maker.Make(ctx, false); err != nil {
			sc.log.Info("the bucket will get the next scheduled backup", "error", err)
		}
	}
	list, err := sc.bucketReport.status(ctx, sc.known())
	if i := slices.IndexFunc(list, func(b api.BucketStatus) bool { return b.Store == id.String() }); i >= 0 {
		if old := before.Of(id); old != nil && old.Location != req.Location {
			list[i].MovedFrom = locationText(old.Location)
		}
		return list[i], nil
	}
	return api.BucketStatus{}, cmp.Or(err, errNewLeader(""))
}

// auditIfTakenBack finds what another copy of the colony has deleted in a bucket. Otherwise status
// would call that covered until the daily audit. old is nil for a new bucket.
func (sc *storeCommands) auditIfTakenBack(ctx context.Context, old *buckets.Config) {
	jobs, leads := sc.leading.Jobs()
	if old == nil || !leads { // a new leader audits anyway
		return
	}
	all, _ := buckets.Load(ctx, sc.direct) // without it, the bucket counts as taken back
	if now := all.Of(old.Store); now == nil || now.Owner != old.Owner {
		jobs.Audit(old.Store)
	}
}

func locationText(l bucket.Location) string { return l.String() + " at " + l.Host() }

func (sc *storeCommands) registerBucket(ctx context.Context, req api.BucketRequest) (honeyant.StoreID, error) {
	ctx, cancel := context.WithTimeout(ctx, addTimeout)
	defer cancel()
	if err := sc.roll.Take(ctx); err != nil {
		return 0, err
	}
	defer sc.roll.Give()
	return sc.buckets.Add(ctx, sc.direct, req)
}

// removeBucket removes a bucket that nothing needs, and returns its URL. It deletes no object.
func (sc *storeCommands) removeBucket(ctx context.Context, req api.StoreRequest) (url string, err error) {
	refuse := func(kind honeyant.Kind, format string, args ...any) (string, error) {
		return "", honeyant.E("node.RemoveBucket", kind, req.Store, fmt.Errorf(format, args...))
	}
	all, err := buckets.Load(ctx, sc.direct)
	if err != nil {
		return "", err
	}
	id, err := all.Resolve(req.Store)
	if err != nil {
		return refuse(honeyant.NotExist, "%w", err)
	}
	if c := all.Of(id); c != nil {
		url = c.Location.String()
	} else if !sc.known().IsBucket(id) {
		return refuse(honeyant.Invalid, "it is not a bucket or a missing store; to empty a machine's store, use honeyant node drain")
	}
	if err := sc.releasePolicies(ctx, id); err != nil {
		return "", err
	}
	_, err = meta.Do(ctx, sc.direct, &meta.UpdateStore{ID: id, State: honeyant.StoreRemoved})
	if errors.Is(err, honeyant.Conflict) {
		return refuse(honeyant.Conflict, "it still holds the only copy of some files, perhaps in snapshots or the trash; try again when `honeyant status` shows that they have moved to the machines")
	} else if err != nil {
		return "", err
	}
	sc.roster.await(ctx, func(m *honeyant.Map) bool { return !m.IsBucket(id) })
	return url, buckets.Forget(ctx, sc.direct, id)
}

// releasePolicies fails if a directory's policy names a bucket. Otherwise it removes the policies
// that deleted directories have left behind, so that their data leaves the bucket too.
func (sc *storeCommands) releasePolicies(ctx context.Context, id honeyant.StoreID) error {
	policies, err := meta.Policies(sc.state.View(), honeyant.MainVolume)
	if err != nil {
		return err
	}
	policies = slices.DeleteFunc(policies, func(p meta.PolicyReply) bool {
		return p.Policy.Bucket != id && p.Policy.Tier != id && p.Policy.Far.Bucket != id && !slices.Contains(p.Policy.Pinned, id)
	})
	for _, p := range policies {
		at, err := meta.FindDirPath(ctx, applied{sc.state}, cmp.Or(p.At, honeyant.RootIno))
		if err == nil && !at.Orphan {
			return honeyant.E("node.RemoveBucket", honeyant.Conflict, "", fmt.Errorf("the policy of %s in the volume uses the bucket; change it first with honeyant policy set or policy rm", at.Path))
		}
		if err != nil && !errors.Is(err, honeyant.Stale) && !errors.Is(err, honeyant.NotExist) {
			return err
		}
	}
	for _, p := range policies {
		if _, err := meta.Do(ctx, sc.direct, &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: p.At, Remove: true}); err != nil {
			return err
		}
	}
	return nil
}

// recoveryKey is never forwarded: it is worth as much as the authority's key (rule 33).
func (sc *storeCommands) recoveryKey(ctx context.Context, _ api.None) (string, error) {
	ca, err := cluster.LoadCA(ctx, applied{sc.state})
	if errors.Is(err, honeyant.NotExist) {
		return "", honeyant.E("node.RecoveryKey", honeyant.NotExist, "", errors.New("only metadata voters know the recovery key; run `honeyant store key` on one (`honeyant status` lists them)"))
	} else if err != nil {
		return "", err
	}
	key, err := ca.RecoveryKey()
	return key.Text(), err
}
