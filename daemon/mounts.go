package daemon

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/daemon/mounts"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// openMounts needs only the node's directory to be open.
func (n builder) openMounts(context.Context) error {
	n.mounts = mounts.New(n.ctx, mounts.Options{
		Dir: n.path, Config: n.cfg, Pools: n.pools, Node: forMounts{n.Node}, Hold: n.options.Hold, Echo: n.options.Echo, SeeBeneath: handlers.SeeBeneath, Log: n.log,
	})
	return nil
}

// forMounts is the node as its mounts see it.
type forMounts struct{ n *Node }

func (f forMounts) Level() wire.Level  { return f.n.level() }
func (f forMounts) Map() *honeyant.Map { return f.n.agent.Map() }
func (f forMounts) Meta() meta.Doer    { return f.n.doer }
func (f forMounts) SessionOptions(name string) metaclient.Options {
	o := f.n.sessionOptions(name)
	o.OnSilent = f.n.chunks.Suspect // a read must not wait for a dead leader twice (promise 4)
	o.OnComeback = f.n.commands.NoteComeback
	return o
}

func (f forMounts) Data() vfs.Options {
	return vfs.Options{Chunks: f.n.cache, SyncLogs: f.n.chunks.SyncLogs(), Linked: f.n.linked, Links: f.n.links.rates, OnRead: f.n.buckets.NoteRead,
		Reserve: &f.n.reserved, OnLoss: func(l vfs.Loss) { f.n.losses.Note(handlers.LostWrite(f.n.identity.Self(), l)) }}
}

// mountCommands add, remove and list mounts.
type mountCommands struct{ table *mounts.Table }

func (c mountCommands) add(ctx context.Context, req MountRequest) (api.None, error) {
	return api.None{}, c.table.Add(ctx, mounts.Request(req))
}

func (c mountCommands) remove(ctx context.Context, req MountRequest) (api.None, error) {
	return api.None{}, c.table.Remove(ctx, req.Path)
}

func (c mountCommands) list(context.Context, api.None) (api.MountsStatus, error) {
	return c.table.List(), nil
}

// AwaitReady waits until a leader is known and all configured mounts are up. It gives up at a
// deadline, or when waiting cannot help. It calls tell whenever the state changes.
func (n *Node) AwaitReady(ctx context.Context, tell func(string)) {
	n.mounts.AwaitReady(ctx, n.Failed(), func() bool { return n.locator.leaderNow() != 0 }, tell)
}
