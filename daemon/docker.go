package daemon

import (
	"context"
	"os"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/docker"
)

// dockerEnv turns the Docker driver off like the setting, if it is "off". Tests and the demo set
// it: their daemons are not the machine's.
const dockerEnv = "HONEYANT_DOCKER"

// startDocker offers the volume driver. It needs only the node's directory and its saved mounts.
func startDocker(n *Node, standIn func(ctx context.Context, dir string) error) {
	o := docker.Options{Dir: n.path, Daemon: api.NewClient(n.path), Mount: n.mounts.Preferred, Devices: n.mounts.Devices, Log: n.log}
	h := docker.Host{Holder: n.mounts, Left: n.mounts.Kept(), StandIn: standIn, Unheard: func() time.Duration {
		if n.colony.joined() && !n.colony.heard().IsZero() {
			return time.Since(n.colony.heard())
		}
		return time.Since(n.began)
	}}
	if !n.cfg.Docker || os.Geteuid() != 0 || os.Getenv(dockerEnv) == "off" {
		if docker.ForgetNames(n.path); len(h.Left) == 0 {
			return
		}
		o.Mount = func(string) (string, bool) { return "", false } // it ends what the last daemon offered
	}
	n.docker = docker.Start(o, h)
}

type mountHandler = func(context.Context, MountRequest) (api.None, error)

// tellingDocker makes the driver follow a command that changes the mounts.
func tellingDocker(driver *docker.Plugin, f mountHandler) mountHandler {
	return func(ctx context.Context, req MountRequest) (api.None, error) {
		if driver != nil {
			defer driver.Refresh()
		}
		return f(ctx, req)
	}
}
