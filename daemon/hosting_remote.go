// This file lets members read services' logs and run commands as them. The protocol is not among
// clientProtocols, so clients get no answer.

package daemon

import (
	"context"
	"path/filepath"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

func (n builder) remoteHost(systemd bool) remote.Host {
	mounts := agent.Mounts{Preferred: n.mounts.Preferred, Mounted: func() []string { return n.mounts.List().Mounted }}
	dir, _ := filepath.Abs(n.path) // the daemon has opened it
	children := agent.Children{NodeDir: dir, Mount: func() string { return mounts.Follow()() }, Scope: systemd, Log: n.log}
	return remote.Host{Self: n.identity.Self(), Colony: n.commands.Registry(), Consent: n.hosting.Allowed, Mount: children.Mount, Systemd: systemd,
		Container: supervisor.ContainerOfNext,
		Unpack: func(ctx context.Context, r spec.Release, uid uint32) (string, error) {
			_, err := children.InstallCopy(ctx, r, uid)
			return agent.LocalRelease(dir, r).Dir, err
		}}
}

func (n builder) serveRemote(systemd bool) {
	s := &remote.Server{Host: n.remoteHost(systemd), Network: n.net, Resolve: n.colony.resolve, Log: n.log}
	n.toRemote = s.Route()
	n.start(s.Run)
}
