package node

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/node/buckets"
)

// openBuckets prepares this node's access to the buckets that are stores.
func (n *Node) openBuckets() {
	n.buckets = buckets.New(buckets.Options{Self: n.identity.Self(), Meta: n.doer, Map: n.agent.Map, Vault: n.agent.Vault,
		Memory: n.pools.Write, Transport: n.parts.Buckets, Log: n.log})
	n.agent.OnMap(func(_, m *honeyant.Map) { n.buckets.MapChanged(m) })
}
