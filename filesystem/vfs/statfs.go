package vfs

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/placement"
)

// filesAtLeast is how many inodes the metadata can hold on small machines (rule 38). StatFS reports
// the unused part as free.
const filesAtLeast = 10_000_000

// StatFS tells size and room of the volume, as the policy's copies can be placed on the present
// stores. A bucket counts only if the policy uses no machine.
func (v *Volume) StatFS(ctx context.Context) (StatFS, error) {
	s, _, err := v.statFS(ctx)
	return s, err
}

// statFS also returns the bytes that are available to each rank.
func (v *Volume) statFS(ctx context.Context) (_ StatFS, avail [ranks]uint64, _ error) {
	const name = "volume.StatFS"
	var r *record.StatFS
	var p *meta.PolicyReply
	var both errgroup.Group
	both.Go(func() (err error) {
		r, err = ask(ctx, v.client, name, &meta.StatFS{Volume: v.o.Volume})
		return err
	})
	both.Go(func() (err error) {
		p, err = ask(ctx, v.client, name, &meta.GetPolicy{Volume: v.o.Volume, Ino: honeyant.RootIno})
		return err
	})
	if err := both.Wait(); err != nil {
		return StatFS{}, avail, err
	}
	s := StatFS{UsedBytes: r.Bytes, Files: r.Inodes, BlockSize: 4096, MaxName: honeyant.MaxName}
	if r.Inodes < filesAtLeast {
		s.FreeFiles = filesAtLeast - r.Inodes
	}
	if m := reportedMap(ctx, v.o.Map); m != nil {
		machines, policy := placement.OnMachines(m, p.Policy)
		space := measureSpace(machines, policy, v.o.Reserve)
		pending := v.unstored.total()
		for r, free := range space.byRank {
			avail[r] = uint64(max(free-pending, 0))
		}
		s.TotalBytes, s.AvailBytes = uint64(max(space.total, 0)), avail[rankProgram]
		s.FreeBytes = max(avail[rankService], uint64(max(unused(machines, policy)-pending, 0)))
	}
	return s, avail, nil
}

// reportWait is how long StatFS waits for the first heartbeat with the size of a store.
const reportWait = 2 * time.Second

// reportedMap returns the map, if possible once a store has told its free space. Before that the
// volume would look full, and programs that ask first would not write.
func reportedMap(ctx context.Context, current func() *honeyant.Map) *honeyant.Map {
	for began := time.Now(); ; {
		m := current()
		told := func(s honeyant.Store) bool { return s.Used > 0 || s.Available > 0 || !s.Takes() }
		if m == nil || len(m.Stores) == 0 || slices.ContainsFunc(m.Stores, told) ||
			time.Since(began) >= reportWait || wait.For(ctx, reportWait/100) != nil {
			return m
		}
	}
}

// unused returns the room that no data takes, with the stores' reserves. df shows the rest as used.
func unused(m *honeyant.Map, p honeyant.Policy) int64 {
	own := *m
	own.Stores = slices.Clone(m.Stores)
	for i := range own.Stores {
		own.Stores[i].Available = own.Stores[i].Capacity - own.Stores[i].Used
	}
	_, free := placement.Room(&own, p)
	return free
}

// StatFSAt is StatFS limited by the quotas that contain an inode. The one with the least room
// applies.
func (v *Volume) StatFSAt(ctx context.Context, ino honeyant.Ino) (StatFS, error) {
	var s StatFS
	var avail [ranks]uint64
	var whole errgroup.Group
	whole.Go(func() (err error) {
		s, avail, err = v.statFS(ctx)
		return err
	})
	a, _ := v.inodes.getAttr(ctx, ino) // statfs also works in a removed directory
	quotas, err := v.quotasAt(ctx, &a)
	err = cmp.Or(whole.Wait(), err)
	if err != nil {
		return s, err
	}
	in := v.inodes.peek(ino)
	if in != nil {
		defer in.release()
	}
	s.AvailBytes = avail[v.admission.rankOf(in, a.Tree)]
	least := record.Amount{Bytes: math.MaxInt64, Files: math.MaxInt64}
	for _, q := range quotas {
		free := q.Limit.Minus(q.Used).Positive()
		if q.Limit.Bytes > 0 && free.Bytes < least.Bytes {
			least.Bytes = free.Bytes
			s.TotalBytes, s.UsedBytes, s.FreeBytes = uint64(q.Limit.Bytes), uint64(q.Used.Bytes), uint64(free.Bytes)
			s.AvailBytes = min(s.AvailBytes, s.FreeBytes)
		}
		if q.Limit.Files > 0 && free.Files < least.Files {
			least.Files = free.Files
			s.Files, s.FreeFiles = uint64(q.Used.Files), uint64(free.Files)
		}
	}
	return s, nil
}

// quotasAt returns the quotas that contain an inode.
func (v *Volume) quotasAt(ctx context.Context, a *honeyant.Attr) ([]meta.QuotaState, error) {
	if a.Quota == 0 {
		return nil, nil
	}
	ctx, cancel := v.o.within(ctx)
	defer cancel()
	quotas, err := v.quota.usage(ctx, a.Quota)
	if err != nil {
		return nil, fault(ctx, "volume.StatFS", "", err)
	}
	return quotas, nil
}
