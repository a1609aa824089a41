package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/config"
	longjob "github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// RestoreFromBucket is Restore with one of a bucket's backups. A machine that is not a member is
// set up as p says and replaces all members. It gets its certificate last, so an interrupted
// restore can be repeated.
func RestoreFromBucket(ctx context.Context, p NodeOptions, source *buckets.Recovery, from *backup.Found) (done api.BackupFound, err error) {
	r := newRestoring(p.Parts.withDefaults())
	if r.dir, err = config.OpenDir(p.Dir); err != nil {
		return done, err
	}
	defer r.dir.Close()
	member := IsMember(p.Dir)
	if member && source.Trial {
		return done, honeyant.E("node.Restore", honeyant.Invalid, p.Dir, errors.New("this machine belongs to a colony; make the trial on another one"))
	}
	c, err := p.configure()
	if err == nil && !member {
		err = config.Write(p.Dir, c)
	}
	if err != nil {
		return done, err
	}
	if r.id, err = r.parts.unlock(r.dir); err == nil {
		err = r.checkCluster(p.Dir, from)
	}
	if err != nil && (member || !errors.Is(err, honeyant.NotExist)) {
		return done, err
	}
	records := from.Read
	var self honeyant.NodeID
	if member {
		records, self = r.whole(from), r.id.Self()
	}
	tell := func(stage string, done, total uint64) { longjob.Tell(ctx, stage, done, total) }
	if err := r.unpack(telling(tell, stageRestoring, from, records)); err != nil {
		return done, err
	}
	to := r.nextIncarnation(p.Dir, source.Incarnation)
	err = r.amend(func(db offline) (err error) {
		if !member {
			self, err = r.replaceMembers(db, c, to)
		} else {
			err = restoredAlready(ctx, db, p.Dir, self)
		}
		if err == nil {
			err = spareLaterBackups(ctx, db)
		}
		if err == nil {
			err = source.Authority.Save(ctx, db)
		}
		if err == nil && !source.Trial { // its alerts would pass for those of the real colony
			err = unsealAlerts(ctx, db)
		}
		if err == nil && source.Trial {
			err = forgetDNSProvider(ctx, db)
		}
		check := &restoreCheck{offline: db, self: self, tell: tell}
		if err == nil {
			check.bucket, check.objects, err = source.Chunks(ctx, db)
			check.packed = source.Packed(ctx, check.bucket)
		}
		if err != nil {
			return err
		}
		r.report = check.run(ctx)
		return source.Claim(ctx, db, to)
	})
	if err == nil {
		err = r.install(p.Dir, self, to, from.Made)
	}
	if err == nil && !member {
		err = source.Authority.Certify(r.dir.Identity(), r.parts.key, self)
	}
	if err == nil && source.ReadOnly != nil {
		const what = "This colony only reads the bucket, because the restore could not write there: %s. Give it another bucket, or a key that writes."
		r.report.Again = append(r.report.Again, api.Step{What: fmt.Sprintf(what, source.ReadOnly), Command: "honeyant store add s3://BUCKET/PREFIX"})
	}
	done = backupFound(from)
	done.Verified, done.Report = err == nil, r.report
	return done, err
}

// restoredAlready refuses a machine that an earlier restore has made a member, if the backup does
// not know it. A restore that was incomplete invites a second try.
func restoredAlready(ctx context.Context, db offline, dir string, self honeyant.NodeID) error {
	r, err := meta.Do(ctx, db, &meta.ListNodes{})
	if err != nil {
		return err
	}
	to, err := promotedTo(dir)
	if last, _ := cluster.LoadMap(config.Layout(dir).MapFile()); last != nil { // it has run since
		to = max(to, last.Incarnation)
	}
	if _, known := r.Map.Node(self); err == nil && !known && to > r.Map.Incarnation {
		err = honeyant.E("node.Restore", honeyant.Exist, dir, errors.New("this machine belongs to a restored colony that is newer than the backup; start its daemon, or restore on an empty machine"))
	}
	return err
}

// IsMember reports whether a node directory belongs to a colony.
func IsMember(dir string) bool {
	_, err := cluster.LoadIdentity(config.Layout(dir).Identity())
	return !errors.Is(err, honeyant.NotExist)
}

// amend durably changes the unpacked metadata.
func (r *restoring) amend(change func(offline) error) error {
	_, db, err := pebblekv.OpenHome(r.unpacked(), pebblekv.Options{FS: r.parts.FS, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	return errors.Join(change(offline{db}), db.Flush(), db.Close())
}

// offline applies operations to a database that no daemon has open.
type offline struct{ db *pebblekv.DB }

// Do implements meta.Doer.
func (o offline) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	reply, changes, err := meta.Eval(o.db, meta.Env{Level: wire.Newest}, op)
	if err != nil || changes.Len() == 0 {
		return reply, err
	}
	return reply, o.db.Apply(changes)
}

// replaceMembers makes this machine the only member. Its first heartbeat brings its address.
func (r *restoring) replaceMembers(o offline, c *config.Config, incarnation uint32) (honeyant.NodeID, error) {
	key, err := cluster.NodeKey(r.dir.Identity(), r.parts.key)
	if err != nil {
		return 0, err
	}
	self, changes, err := meta.ReplaceMembers(o.db, honeyant.Node{Name: c.Name, Zone: c.Zone}, key, incarnation)
	if err != nil {
		return 0, err
	}
	return self, o.db.Apply(changes)
}
