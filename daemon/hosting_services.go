// This file maintains a unit for each service, and a gate for each application. Only the daemon
// that runs as honeyant.service touches the units.

package daemon

import (
	"context"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/build"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/feature"
)

func (n builder) keepServices() {
	mounts := agent.Mounts{Preferred: n.mounts.Preferred, Mounted: func() []string { return n.mounts.List().Mounted }}
	var systemd *agent.Systemd
	if n.options.Daemon {
		systemd = agent.OwnSystemd()
	}
	if systemd != nil {
		if err := isolation.WriteLimits(systemd.Dir); err != nil {
			n.log.Warn("applications will have no limits on this machine", "error", err)
		}
	}
	n.serveRemote(systemd != nil)
	n.units = agent.NewUnits(n.hosting, systemd, mounts.Follow(), n.log)
	if n.options.Daemon {
		n.units.Daemon = api.NewClient(n.path).Call
	}
	var pools agent.AppPools
	if systemd != nil {
		own := agent.NewPools(systemd)
		pools = own
		n.start(func(ctx context.Context) { own.Run(ctx, n.hosting, n.commands.Registry(), n.log) })
	} else {
		n.hosting.SetNoPools()
	}
	if n.options.Daemon {
		children := agent.Children{NodeDir: n.path, Mount: func() string { return mounts.Follow()() }, Scope: systemd != nil, Log: n.log}
		colony := registry.Client{Call: n.units.Daemon}
		n.start((&agent.Gates{NodeDir: n.path, Reporter: n.hosting, Colony: colony, Pools: pools, Install: children.Install,
			Reroute: n.forwarder.Reroute, Refresh: n.forwarder.Refresh, Log: n.log}).Run)
		n.start(func(ctx context.Context) { agent.SweepCopies(ctx, n.commands.Registry(), n.path) })
		n.start((&agent.MemoryWatch{Reporter: n.hosting, Colony: n.commands.Registry(), Mount: mounts.Follow(), Log: n.log}).Run)
		n.start(func(ctx context.Context) { build.Machine{NodeDir: n.path}.Sweep(ctx, n.commands.Registry(), n.log) })
		resume := func(ctx context.Context, dir string) error {
			_, err := children.Run(ctx, controller.Argument, "takes the steps of a change", dir)
			return err
		}
		n.start((&controller.Member{Colony: colony, Allowed: n.hosting.Allowed, Resume: resume, Log: n.log}).Run)
		n.startConverter(colony, children)
	}
	if !n.options.Quiet {
		n.start(func(ctx context.Context) { n.units.Run(ctx, n.commands.Registry()) })
	}
}

func (n builder) startConverter(colony registry.Client, children agent.Children) {
	isInForce := func() bool { return n.agent.Level() >= feature.Conversion }
	isMounted := func() bool { return children.Mount() != "" }
	convert := func(ctx context.Context) error {
		_, err := children.Run(ctx, controller.ConvertArgument, "closes what older releases have left open", struct{}{})
		return err
	}
	n.start((&controller.Converter{Colony: colony, Allowed: n.hosting.Allowed, IsInForce: isInForce, IsMounted: isMounted, Convert: convert, Log: n.log}).Run)
}
