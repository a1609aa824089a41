package node

import (
	"context"
	"encoding/json"
	"os"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/docker"
)

// dockerEnv turns the Docker driver off like the setting, if it is "off". Tests and the demo set
// it: their daemons are not the machine's.
const dockerEnv = "HONEYANT_DOCKER"

// startDocker offers the volume driver. It needs only the node's directory and its saved mounts.
func startDocker(n *Node) {
	if n.cfg.Docker && os.Geteuid() == 0 && os.Getenv(dockerEnv) != "off" {
		n.docker = docker.Start(docker.Options{Dir: n.path, Daemon: admin.NewClient(n.path), Mount: n.mounts.Preferred, Devices: n.mounts.Devices, Log: n.log})
	}
}

// tellingDocker makes the driver follow a command that changes the mounts.
func tellingDocker(driver *docker.Plugin, m admin.Method) admin.Method {
	return func(ctx context.Context, params json.RawMessage) (any, error) {
		if driver != nil {
			defer driver.Refresh()
		}
		return m(ctx, params)
	}
}
