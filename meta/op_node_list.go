package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// ListNodes returns the replicated part of the cluster map.
type ListNodes struct {
}

// Code implements Op.
func (*ListNodes) Code() Code { return CodeListNodes }

func (*ListNodes) newReply() *MapReply { return new(MapReply) }

// Fields implements Op.
func (o *ListNodes) Fields(c *wire.Codec) {
}

func (o *ListNodes) eval(tx *Tx) (Reply, error) {
	m := honeyant.Map{
		Version: tx.count(record.CounterMap), Incarnation: uint32(tx.count(record.CounterIncarnation)), Epoch: tx.Epoch,
	}
	cluster, _ := tx.get(record.NameKey(record.TabSetting, SettingCluster))
	m.Cluster = string(cluster)
	level, err := tx.level()
	if err != nil {
		return nil, err
	}
	m.FeatureLevel = uint32(level)
	members := tx.far().members()
	m.Nodes, m.Stores = members.Nodes, members.Stores
	return &MapReply{Map: m}, nil
}

// MapReply is the committed cluster map. It has states and capacities, and includes removed nodes
// and stores. It has no usage or liveness.
type MapReply struct {
	Map honeyant.Map
}

// Fields implements Reply.
func (r *MapReply) Fields(c *wire.Codec) {
	wire.Map(c, &r.Map)
}
