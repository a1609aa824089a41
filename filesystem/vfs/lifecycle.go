package vfs

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/readcache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// New starts a volume on a live session. The caller must close it.
func New(o Options) (*Volume, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o.setDefaults()
	left := handover.Take(&o.Left, o.Ledger)
	v := &Volume{o: &o, link: session.NewLink(session.New(o.Meta)), copies: buffers.NewSpare(maxCopies, copyStep)}
	v.bg = newBackground(&v.mu)
	v.client = &client{o: v.o, link: v.link, fences: &v.fences, fence: v.fence, overQuota: v.overQuota}
	v.client.lostLogs.telling = syncx.New(1)
	v.quota = newQuotaCredit(v.o, v.bg, v.client, v.link)
	v.state = metacache.New(metacache.Options{
		Volume: o.Volume, Files: files{v}, Context: v.bg.ctx, Start: v.bg.start, Credit: v.quota,
		CacheMemory: o.NameMemory, Memory: o.JournalMemory, TakeNames: o.TakeNames, NoExclusive: o.NoJournal,
		FlushInterval: o.FlushInterval, Deadline: o.Deadline, SpaceWait: o.SpaceWait, Ledger: o.Ledger, Left: left, Log: o.Log,
		Late: o.late, NameOf: v.client.names.of, Conflict: func(l Loss, kept *metacache.Copy) { v.writer.conflict(l, kept) },
		AuthorOf:        func(thread uint32) fence.Authors { return v.fences.AuthorOf(thread, false) },
		AuthorAmidNames: func(thread uint32) fence.Authors { return v.fences.AuthorOf(thread, true) },
		LazyNames:       func(dir honeyant.Ino) bool { return v.admission.policies.lazyNames(v.bg, dir) },
		HeldUp:          func(ctx context.Context, ino honeyant.Ino) bool { return v.writer.heldUp(ctx, ino) },
		LoseNames:       v.loseNames, NameLost: v.fences.LoserWrote, SetLosersAside: v.setLosersAside,
		LeftOut: v.losses.record, SetAside: func(l Loss, kept *metacache.Copy) { v.writer.setAside(l, kept) },
		StoreClosed: func(inos []honeyant.Ino, matters func(honeyant.Ino) bool) bool {
			return v.writer.storeClosed(inos, matters)
		},
		NeedNoUpload: files{v}.needNoUpload, EndLogs: func() { v.writer.logs.endAll() },
		UnlistLogs: func(ctx context.Context, inos []honeyant.Ino) { v.writer.logs.unlistFiles(ctx, inos) },
	})
	v.client.state = v.state
	v.inodes = &inodeTable{
		o: v.o, client: v.client, link: v.link, state: v.state, fences: &v.fences, losses: &v.losses,
		mu: &v.mu, byIno: map[honeyant.Ino]*inode{}, wrote: map[honeyant.Ino]*inode{},
	}
	v.admission = &admission{
		o: v.o, leader: v.client, metadataFull: v.state.Full, credit: &spaceCredit{o: v.o, unstored: &v.unstored},
		policies: &policies{o: v.o, leader: v.client, policyDir: v.state.PolicyAt, link: v.link, mu: &v.mu, byDir: map[honeyant.Ino]policyAt{}},
	}
	cache := readcache.New(o.ReadMemory)
	v.reader = &reader{o: v.o, state: v.state, cache: cache, loader: &loader{o: v.o, bg: v.bg, cache: cache}}
	v.writer = newWriter(v.bg, v.inodes, v.admission, cache)
	v.quota.flush = v.writer.flushCharged
	v.nameCalls = &nameCalls{o: v.o, client: v.client, state: v.state, inodes: v.inodes, writer: v.writer}
	v.lockCalls = &lockCalls{
		o: v.o, bg: v.bg, link: v.link, client: v.client, state: v.state, inodes: v.inodes, writer: v.writer, fences: &v.fences,
		joining: syncx.New(1),
	}
	v.locks, v.waiters = v.newLocks(), v.newWaiters()
	v.fences.Own = v.locks.Own
	v.owners = newOwners(v)
	v.admission.isService = v.owners.isService
	v.inheritLosses(left.Losses)
	v.losses.onLoss = o.OnLoss // the earlier process has published its own
	v.inheritPages(left)
	v.state.Adopt(v.link.Current())
	v.watchSession(v.link.Current())
	v.bg.start(v.writer.runFlusher)
	v.bg.start(v.writer.runSettler)
	v.bg.start(v.state.Run)
	return v, nil
}

// Close commits all dirty data, deregisters the open files, and waits for background work to end.
// Data that cannot be committed before ctx ends is lost, and Close returns an error. The session
// stays open. Close is idempotent.
func (v *Volume) Close(ctx context.Context) error {
	err := v.Sync(ctx)
	if err == nil {
		v.locks.ReturnAll(ctx)
		v.deregisterAll(ctx)
	}
	return v.end(ctx, err)
}

// Leave is Close for a session that another process will resume. Open files and locks stay
// registered.
func (v *Volume) Leave(ctx context.Context) error {
	return v.end(ctx, HandoverOf(v).Prepare(ctx))
}

// end stops background work and waits for it. It returns err, the result of the final flush, unless
// the volume was already closed.
func (v *Volume) end(ctx context.Context, err error) error {
	if err == nil {
		v.writer.logs.closeAll(ctx)
		_ = v.quota.settleQuotas(ctx) // otherwise the credit expires
	}
	again := v.bg.stop()
	hooks := make(chan struct{})
	go func() {
		defer close(hooks)
		v.hooks.Wait()
	}()
	select {
	case <-hooks:
	case <-ctx.Done(): // the volume's owner must end its own OnFenced
	}
	if again {
		return nil
	}
	return err
}

// deregisterAll deregisters all open files, for a clean shutdown.
func (v *Volume) deregisterAll(ctx context.Context) {
	for _, in := range v.inodes.all() {
		in.mu.Lock()
		registered := in.registered == v.link.Current()
		in.registered = nil
		in.mu.Unlock()
		if !registered {
			continue
		}
		if _, err := ask(ctx, v.client, "volume.Close", &meta.Release{Volume: v.o.Volume, Ino: in.ino}); err != nil {
			return // the end of the session also releases them
		}
	}
}

// Reset switches to a new session after the old one died. It registers the open files again before
// any other call proceeds. If the old session has only expired, uncommitted data is stored, and the
// locks that nobody took stay. Otherwise both are lost, and their descriptors get EIO.
// Files that were deleted meanwhile return Stale from now on, but do not fail Reset. After an
// error, call Reset again.
func (v *Volume) Reset(ctx context.Context, m Meta) error {
	ctx, cancel := v.o.within(ctx)
	defer cancel()
	old := v.link.Current()
	v.fence(old)
	end := v.ended.Load()
	s, err := end.prepare(ctx, m)
	if err != nil {
		return fault(ctx, "volume.Reset", "", err)
	}
	inodes := v.inodes.all()
	if err := registerAll(ctx, s, inodes); err != nil {
		return fault(ctx, "volume.Reset", "", err)
	}
	v.state.Adopt(s)
	v.link.Replace(s)
	v.watchSession(s)
	if old.Expired() {
		v.bg.start(end.close)
	}
	v.inodes.revisit(ctx, v.bg, s, inodes)
	return nil
}
