package meta

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// One more than the limit would make a map that no machine can read.
func TestTheMapCannotOutgrowItsFormat(t *testing.T) {
	db, env, all := kvtest.NewMem(), Env{Level: wire.Newest}, new(kv.Batch)
	for id := range honeyant.NodeID(limit.MaxMachines) {
		r := nodeRecord{Node: honeyant.Node{ID: id + 1, State: honeyant.NodeUp}}
		all.Put(record.NodeKey(id+1), wire.Newest.Marshal(r.fields))
	}
	for id := range honeyant.StoreID(limit.MaxStores) {
		r := storeRecord{Key: "old", Store: honeyant.Store{ID: id + 1, Node: 1, State: honeyant.StoreRemoved}}
		all.Put(record.StoreKey(id+1), wire.Newest.Marshal(r.fields))
	}
	if err := db.Apply(all); err != nil {
		t.Fatal(err)
	}
	for _, op := range []Op{&AddNode{Name: "late"}, &AddStore{Node: 1, Key: "late"}, &AddBucket{Key: "late"}} {
		if _, _, err := Eval(db, env, op); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "a new colony") {
			t.Errorf("%T: %v", op, err)
		}
	}
}
