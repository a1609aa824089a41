// This file lets members read services' logs and run commands as them. The protocol is not among
// clientProtocols, so clients get no answer.

package daemon

import (
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/remote"
)

func (n builder) remoteHost(systemd bool) remote.Host {
	mounts := agent.Mounts{Preferred: n.mounts.Preferred, Mounted: func() []string { return n.mounts.List().Mounted }}
	return remote.Host{Self: n.identity.Self(), Colony: n.commands.Registry(), Consent: n.hosting.Allowed,
		Mount: func() string { return mounts.Follow()() }, Systemd: systemd}
}

func (n builder) serveRemote(systemd bool) {
	s := &remote.Server{Host: n.remoteHost(systemd), Network: n.net, Resolve: n.colony.resolve, Log: n.log}
	n.toRemote = s.Route()
	n.start(s.Run)
}
