package bootstrap

import (
	"context"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

// storeLabel on a Node says "true" or "false", and overrides its taints.
const storeLabel = "honeyant/store"

// mayStore reports whether a node is to get data and votes. The taints of Kubernetes itself tell a
// passing state, not a purpose.
func mayStore(n *kubeapi.Node) (bool, error) {
	switch value, labelled := n.Metadata.Labels[storeLabel]; {
	case value == "true" || value == "false":
		return value == "true", nil
	case labelled:
		return false, fmt.Errorf("the label %s of the node %s is %q; make it true or false", storeLabel, n.Metadata.Name, value)
	}
	for _, t := range n.Spec.Taints {
		passing := strings.HasPrefix(t.Key, "node.kubernetes.io/") || strings.HasPrefix(t.Key, "node.cloudprovider.kubernetes.io/")
		if !passing && t.Effect != "PreferNoSchedule" {
			return false, nil
		}
	}
	return true, nil
}

// MayStore waits until it knows whether a Node is to get data and votes.
func (d *Daemon) MayStore(ctx context.Context, node string) (may bool, _ error) {
	err := d.repeat(ctx, "waiting to learn whether this node stores", func() error {
		var n kubeapi.Node
		err := d.API.Get(ctx, kubeapi.NodesPath+"/"+node, &n)
		if err != nil {
			return err
		}
		may, err = mayStore(&n)
		return err
	})
	return may, err
}

// AwaitStore returns nil once a Node may store. Many nodes have a taint only while they start.
func (d *Daemon) AwaitStore(ctx context.Context, node string) error {
	for {
		may, err := d.MayStore(ctx, node)
		if may || err != nil {
			return err
		}
		err = wait.For(ctx, lookEvery)
		if err != nil {
			return err
		}
	}
}
