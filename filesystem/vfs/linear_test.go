package vfs_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/failpoint/failpointtest"
	"github.com/honeyant/honeyant/internal/rpc/rpctest"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
)

// linearOp is an operation on a name, or on the size of the file "reg".
type linearOp struct {
	name  string
	op    string // create, unlink, replace, lookup, list; set, get
	value uint64
}

var linearModel = porcupine.Model{
	Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
		by := map[string][]porcupine.Operation{}
		for _, op := range all {
			name := op.Input.(linearOp).name
			by[name] = append(by[name], op)
		}
		var parts [][]porcupine.Operation
		for _, part := range by {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() any { return uint64(0) },
	// The state of a name is its inode number, 0 if it is not there; that of the register its
	// value. An output is an inode number or a value, or a Kind if it failed.
	Step: func(state, input, output any) (bool, any) {
		at, in := state.(uint64), input.(linearOp)
		kind, failed := output.(honeyant.Kind)
		value, _ := output.(uint64)
		switch in.op {
		case "create":
			if failed {
				return at != 0 && kind == honeyant.Exist, at
			}
			return at == 0, value
		case "unlink":
			if failed {
				return at == 0 && kind == honeyant.NotExist, at
			}
			return at != 0, uint64(0)
		case "replace":
			return !failed, value
		case "lookup", "list":
			if failed {
				return at == 0 && kind == honeyant.NotExist, at
			}
			return at == value, at
		case "set":
			return !failed, in.value
		}
		return !failed && value == at, at
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v -> %v", input, output) },
}

// Names and attributes are linearizable over three nodes that remember them, over slow and broken
// ways to the leader, and changes of the epoch.
func TestNamesAreLinearizable(t *testing.T) {
	var patches, downgrades int64
	for _, seed := range seedtest.Several(t, 40) {
		synctest.Test(t, func(t *testing.T) {
			for _, s := range linearRun(t, seed) {
				patches, downgrades = patches+s.Patches.Load(), downgrades+s.Downgrades.Load()
			}
		})
	}
	if t.Logf("%d patches, %d downgrades", patches, downgrades); patches == 0 || downgrades == 0 {
		t.Error("the check misses one of these steps")
	}
}

func linearRun(t *testing.T, seed uint64) (sessions []*vfstest.Leased) {
	t.Logf("seed %d", seed)
	c := vfstest.NewSyncLogCluster(t, 1, 1<<30)
	failpointtest.On(t, seed, failpointtest.Random(seed)...)
	var volumes []*vfs.Volume
	var roads []*rpctest.Road
	for i := range 3 {
		v, s, r := openOverBoundedRoad(t, c, [2]uint64{seed, uint64(i)}, 20*time.Millisecond, 20, func(o *vfs.Options) { o.TakeNames = i }) // 0: as many as fit
		volumes, sessions, roads = append(volumes, v), append(sessions, s), append(roads, r)
	}
	reg, err := volumes[0].Make(bg, vfs.NewNode{Parent: honeyant.RootIno, Name: "reg", Mode: honeyant.ModeFile | 0o644})
	if err != nil {
		t.Fatal(err)
	}
	if err := volumes[0].Sync(bg); err != nil { // the others get its number from nobody that the leader knows of
		t.Fatal(err)
	}
	mix := []string{"create", "unlink", "lookup", "lookup", "lookup", "lookup", "set", "get", "get", "get", "replace", "list"}
	mix = mix[:10+seed%3] // a listing fills the cache, which hides the faults of a partly filled one
	var mu sync.Mutex
	var ops []porcupine.Operation
	var clients sync.WaitGroup
	for id := range 9 {
		v, rng := volumes[id%3], rand.New(rand.NewPCG(seed, uint64(id)+100))
		clients.Go(func() {
			for n := range 80 {
				in := linearOp{name: string(rune('a' + rng.IntN(3))), op: mix[rng.IntN(len(mix))], value: uint64(id*1000 + n + 1)}
				if in.op == "set" || in.op == "get" {
					in.name = "reg"
				}
				call := time.Now().UnixNano()
				out, err := linearDo(v, reg.Ino, in)
				if err != nil {
					out = honeyant.KindOf(err)
				}
				op := porcupine.Operation{ClientId: id, Input: in, Call: call, Output: out, Return: time.Now().UnixNano()}
				if honeyant.KindOf(err) == honeyant.Unavailable && err != nil {
					t.Error("no answer: ", err) // troubles are shorter than deadlines
				}
				mu.Lock()
				ops = append(ops, op)
				mu.Unlock()
				time.Sleep(time.Duration(rng.ExpFloat64() * float64(10*time.Millisecond)))
			}
		})
	}
	// Cuts shorter than leases last. Who is out of touch for longer may keep what it changed though
	// others have looked meanwhile and seen the state before (decision 0015): then the history
	// would not be one.
	end := trouble(c, roads, seed, 500*time.Millisecond, 400*time.Millisecond)
	clients.Wait()
	end()
	hits, misses, recalls, local, lost := uint64(0), uint64(0), uint64(0), uint64(0), uint64(0)
	for _, v := range volumes {
		st := v.Stats()
		hits, misses, recalls = hits+st.Names.Hits, misses+st.Names.Misses, recalls+st.Names.Recalls
		local, lost = local+st.Journal.Local, lost+st.Journal.Lost
	}
	t.Logf("%d operations, %d hits, %d misses, %d recalls, %d local, %d lost", len(ops), hits, misses, recalls, local, lost)
	if lost > 0 {
		t.Errorf("%d changes were lost, though nobody was cut off for longer than leases last", lost)
	}
	if hits == 0 || recalls == 0 {
		t.Error("nothing was remembered or recalled")
	}
	if result, _ := porcupine.CheckOperationsVerbose(linearModel, ops, 0); result != porcupine.Ok {
		t.Errorf("seed %d: not linearizable", seed)
		for _, part := range linearModel.Partition(ops) {
			if porcupine.CheckOperations(linearModel, part) {
				continue
			}
			first := part[0].Call
			for _, op := range part {
				first = min(first, op.Call)
			}
			slices.SortFunc(part, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
			for _, op := range part {
				t.Logf("%6d-%6d ms client %d (node %d) %s", (op.Call-first)/1e6, (op.Return-first)/1e6, op.ClientId, op.ClientId%3, linearModel.DescribeOperation(op.Input, op.Output))
			}
		}
	}
	return sessions
}

func linearDo(v *vfs.Volume, reg honeyant.Ino, in linearOp) (any, error) {
	switch in.op {
	case "create":
		a, err := v.Make(bg, vfs.NewNode{Parent: honeyant.RootIno, Name: in.name, Mode: honeyant.ModeFile | 0o644})
		return uint64(a.Ino), err
	case "unlink":
		return uint64(0), v.Unlink(bg, honeyant.RootIno, in.name)
	case "lookup":
		a, err := v.Lookup(bg, honeyant.RootIno, in.name)
		return uint64(a.Ino), err
	case "replace":
		temporary := fmt.Sprint(in.value)
		a, err := v.Make(bg, vfs.NewNode{Parent: honeyant.RootIno, Name: temporary, Mode: honeyant.ModeFile | 0o644})
		if err == nil {
			err = v.Rename(bg, &meta.Rename{OldParent: honeyant.RootIno, OldName: temporary, NewParent: honeyant.RootIno, NewName: in.name})
		}
		return uint64(a.Ino), err
	case "list":
		var out any = honeyant.NotExist
		err := vfs.Observer{Volume: v}.List(bg, honeyant.RootIno, func(name string, ino honeyant.Ino, _ uint32) bool {
			if name == in.name {
				out = uint64(ino)
			}
			return true
		})
		return out, err
	case "set":
		_, err := v.SetAttr(bg, &meta.SetAttr{Ino: reg, Valid: meta.SetUID, UID: uint32(in.value)})
		return in.value, err
	}
	a, err := v.GetAttr(bg, reg)
	return uint64(a.UID), err
}
