package meta

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// farKey is the setting that lists the places which policies name as far. It saves a scan of the
// policies for each map.
var farKey = record.NameKey(record.TabSetting, "far")

// farEntry is a place, and the version of the map from which on it has been far.
type farEntry struct {
	place honeyant.FarPlace
	since uint64
}

func farFields(list *[]farEntry) func(*wire.Codec) {
	return func(c *wire.Codec) {
		wire.Slice(c, list, limit.MaxSetting, func(c *wire.Codec, e *farEntry) {
			wire.FarPlace(c, &e.place)
			wire.Uint(c, &e.since)
		})
	}
}

// farList reads and keeps that setting within an operation.
type farList struct{ tx *Tx }

func (t *Tx) far() farList { return farList{t} }

func (f farList) entries() (list []farEntry) {
	if !f.tx.Shadow {
		f.tx.load(farKey, farFields(&list))
	}
	return list
}

// update brings the setting up to date after a change of the policies.
func (f farList) update() {
	was := f.entries()
	var now []farEntry
	for _, v := range f.tx.volumes() {
		all, err := Policies(f.tx.reader(), v)
		f.tx.fail(err)
		for _, p := range all {
			named := func(e farEntry) bool { return e.place == p.Policy.Far }
			if p.Policy.Far.IsZero() || slices.ContainsFunc(now, named) {
				continue
			}
			e := farEntry{p.Policy.Far, f.tx.count(record.CounterMap) + 1}
			if i := slices.IndexFunc(was, named); i >= 0 {
				e = was[i]
			}
			now = append(now, e)
		}
	}
	switch {
	case slices.Equal(was, now):
		return
	case len(now) == 0:
		f.tx.del(farKey)
	default:
		f.tx.store(farKey, farFields(&now))
	}
	f.tx.next(record.CounterMap)
}

// interrupt ends the time for which zones have been far without a break, and so their recovery
// points: of the zone that a machine has left, and of those that are not far any more. The map's
// version has just been raised.
func (f farList) interrupt(left string) {
	list := f.entries()
	if len(list) == 0 {
		return
	}
	m := f.members()
	for i, e := range list {
		if e.place.Zone != "" && (strings.EqualFold(e.place.Zone, left) || !slices.Contains(m.FarPlaces(), e.place)) {
			list[i].since = f.tx.count(record.CounterMap)
		}
	}
	f.tx.store(farKey, farFields(&list))
}

// drop deletes the policy of a directory.
func (x policyTable) drop(dir honeyant.Ino) {
	var p honeyant.Policy
	k := record.InoKey(record.TabPolicy, x.v, dir)
	x.tx.load(k, policyFields(&p))
	if x.tx.del(k); !p.Far.IsZero() && !x.tx.Shadow {
		x.tx.far().update()
	}
}

// members returns all nodes and stores, with the far ones marked.
func (f farList) members() (m honeyant.Map) {
	f.tx.eachNode(func(n *nodeRecord) { m.Nodes = append(m.Nodes, n.Node) })
	f.tx.eachStore(func(s *storeRecord) { m.Stores = append(m.Stores, s.Store) })
	var places []honeyant.FarPlace
	for _, e := range f.entries() {
		places = append(places, e.place)
	}
	if len(places) > 0 {
		m.MarkFar(places)
	}
	return m
}

// stores returns a test for the stores of far places.
func (f farList) stores() func(honeyant.StoreID) bool {
	if len(f.entries()) == 0 {
		return func(honeyant.StoreID) bool { return false }
	}
	m := f.members()
	return func(id honeyant.StoreID) bool { return !m.FarPlaceOf(id).IsZero() }
}

// FarScope identifies what a far place is to hold.
type FarScope struct {
	Since uint64 // changes if the place was not far for a while
	Dirs  uint64 // changes with the directories that name it, or do not
}

// FarScopeOf returns a place's scope. settled is false while policies are on their way to the
// chunks.
func FarScopeOf(db kv.Reader, v honeyant.VolumeID, place honeyant.FarPlace) (scope FarScope, settled bool, err error) {
	all, err := Policies(db, v)
	if err != nil {
		return scope, false, err
	}
	tx, sum := newTx(db, Env{}), fnv.New64a()
	for _, e := range tx.far().entries() {
		if e.place == place {
			scope.Since = e.since
		}
	}
	for _, p := range all {
		named := byte(0)
		if p.Policy.Far == place {
			named = 1
		}
		sum.Write(binary.BigEndian.AppendUint64([]byte{named}, uint64(p.At)))
	}
	scope.Dirs, settled = sum.Sum64(), !tx.policies(v).retagging()
	return scope, settled, tx.err
}

// ChangesFiles reports whether a change may alter what programs see. The others concern members,
// sessions, settings, and where the chunks are.
func ChangesFiles(c *kv.Change) bool {
	if len(c.Key) == 0 {
		return false
	}
	switch c.Key[0] {
	case record.TabApplied, record.TabCounter, record.TabSetting, record.TabToken, record.TabNode, record.TabStore,
		record.TabSession, record.TabSlot, record.TabLocks, record.TabHeld, record.TabUsage,
		record.TabChunk, record.TabDead, record.TabShort, record.TabSparse, record.TabIntent, record.TabUses, record.TabWindows:
		return false
	}
	return true
}
