// This file starts the daemon's part in sites and services, as far as the machine's root has
// allowed. That permission is read only from this machine's disk.

package daemon

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// publishEvery is how often a machine that allows something looks for a change of its entry.
	publishEvery    = 5 * time.Second
	publishDeadline = 5 * time.Second
)

// startHosting reads the consent, and starts what follows the colony's sites and services.
func (n builder) startHosting() {
	if _, err := n.readConsent(n.ctx, api.None{}); err != nil {
		n.log.Warn("cannot read what this machine allows, so it runs no site or service of the colony", "error", err)
	}
	n.start(n.commands.SendRegistryNotices)
	n.start(n.publishConsent)
	n.keepServices()
	n.start(n.commands.KeepServices)
	n.scheduleJobs()
	if n.options.Daemon {
		n.start(agent.NewGatewayUnit(n.path, n.hosting, n.mounts.List).Keep)
	}
}

// readConsent makes the file take effect, and returns it.
func (n *Node) readConsent(context.Context, api.None) (spec.AllowedRoles, error) {
	allowed, err := spec.LoadAllowedRoles(n.path)
	if err != nil {
		return allowed, err
	}
	n.hosting.SetAllowed(allowed)
	return allowed, nil
}

// noteGateway tells the gateway in return whether it may follow the colony.
func (n *Node) noteGateway(_ context.Context, g spec.GatewayReport) (spec.AllowedRoles, error) {
	n.hosting.SetGateway(g)
	allowed, _ := n.hosting.Allowed()
	return allowed, nil
}

// hostingFacts is nil for a machine that has nothing to do with sites or services.
func (n *Node) hostingFacts() *spec.Report {
	r := n.hosting.Report()
	if r.Allowed == (spec.AllowedRoles{}) && r.Gateway == nil && !r.GatewayLost && r.GatewayProblem == nil && len(r.Services)+len(r.Forwarding)+len(r.Unreached) == 0 {
		return nil
	}
	n.commands.NoteWork(&r)
	return &r
}

// publishConsent stores what the others must know while this machine is down.
func (n *Node) publishConsent(ctx context.Context) {
	var published string
	if _, err := os.Stat(filepath.Join(n.path, spec.AllowedRolesFile)); err == nil {
		published = "unknown" // the consent may have been withdrawn while no daemon ran
	}
	var addresses []string
	for {
		allowed, changed := n.hosting.Allowed()
		if g := n.hosting.Report().Gateway; g != nil {
			addresses = g.Addresses
		}
		entry := machineEntry(allowed, addresses)
		if entry != published && n.publish(ctx, entry) == nil {
			published = entry
		}
		var again <-chan time.Time
		if entry != "" || published != "" {
			again = worker.After(publishEvery)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
			return
		}
	}
}

func machineEntry(allowed spec.AllowedRoles, addresses []string) string {
	if allowed == (spec.AllowedRoles{}) {
		return ""
	}
	stored := spec.Report{Allowed: allowed}
	if allowed.Sites && len(addresses) > 0 {
		stored.Gateway = &spec.GatewayReport{Addresses: addresses}
	}
	text, _ := json.Marshal(stored) // strings cannot fail
	return string(text)
}

func (n *Node) publish(ctx context.Context, entry string) error {
	if n.isClient() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, publishDeadline)
	defer cancel()
	key := registry.Machines + n.identity.Self().String()
	return n.commands.Registry().Update(ctx, key, func([]byte) ([]byte, error) { return []byte(entry), nil })
}
