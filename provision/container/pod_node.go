package container

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

const (
	// secretKeyFile is where the manifest mounts the Secret disk-key, if there is one.
	secretKeyFile = "/run/disk-key/key"
	// nodeDeadline bounds a member's question to the API server, for which its mount waits.
	nodeDeadline = 3 * time.Second
)

var errMayStore = errors.New("this node may store now, so the daemon starts again")

// Prepare adds to the environment what follows from the pod's Node. A machine that the colony has
// removed becomes a new one, since its Node is there again.
func (p *Pod) Prepare(ctx context.Context) error {
	aside, err := daemon.SetAsideRemoved(p.Dir)
	if err != nil {
		return err
	}
	if len(aside) > 0 {
		p.Log.Warn("this machine was removed from the colony, and joins anew; delete its old data once honeyant fsck finds all well", "data", aside)
	}
	_, unknown := identity(p.Dir, keyFileHere())
	member := !errors.Is(unknown, honeyant.NotExist)
	name := os.Getenv(prefix + "NAME")
	settings := map[string]string{"NAME": kubeapi.MemberName(name)}
	_, noKey := os.Stat(secretKeyFile)
	if noKey == nil && !member { // a member has stored whether it is encrypted
		settings["KEY_FILE"] = cmp.Or(keyFileHere(), secretKeyFile)
	}
	if name != "" && strings.TrimSpace(os.Getenv(prefix+"CAPACITY")) != "0" {
		err = p.chooseRole(ctx, name, member, settings)
	}
	for key, value := range settings {
		err = errors.Join(err, os.Setenv(prefix+key, value))
	}
	return err
}

// chooseRole makes a laptop of a node that may not store: such a machine never votes, and is not
// missed. No member loses its store.
func (p *Pod) chooseRole(ctx context.Context, name string, member bool, settings map[string]string) error {
	c, err := config.Load(p.Dir)
	if err != nil || member && len(c.Stores) > 0 {
		return nil // runContainer reports a bad file
	}
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	if member {
		defer time.AfterFunc(nodeDeadline, cancel).Stop()
	}
	may, _ := p.MayStore(asking, name) // without an answer, a member stays as it is
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !may {
		p.Log.Info("this node only mounts; the label honeyant/store=true lets it store and vote")
		p.MountOnly, settings["CAPACITY"], settings["ZONE"] = true, "0", honeyant.LaptopZone
		go func() {
			if p.AwaitStore(ctx, name) == nil {
				p.Stop(errMayStore)
			}
		}()
		return nil
	}
	settings["CAPACITY"] = cmp.Or(os.Getenv(prefix+"CAPACITY"), "auto")
	if c.Zone != honeyant.LaptopZone {
		return nil
	}
	c.Zone = ""
	return config.Write(p.Dir, c)
}
