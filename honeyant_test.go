package honeyant_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestChunkIDKeepsItsParts(t *testing.T) {
	for _, c := range []struct {
		incarnation uint32
		session     honeyant.SessionID
		counter     uint64
	}{{0, 0, 0}, {1, 2, 3}, {1<<32 - 1, 1<<48 - 1, 1<<48 - 1}, {7, 1 << 40, 1 << 33}} {
		id := honeyant.NewChunkID(c.incarnation, c.session, c.counter)
		if id.Incarnation() != c.incarnation || id.Session() != c.session || id.Counter() != c.counter {
			t.Errorf("%+v came back as %d, %d, %d", c, id.Incarnation(), id.Session(), id.Counter())
		}
		back, err := honeyant.ParseChunkID(id.String())
		if err != nil || back != id {
			t.Errorf("ParseChunkID(%s) = %v, %v", id, back, err)
		}
	}
	if _, err := honeyant.ParseChunkID("xyz"); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("a bad ID gives %v", err)
	}
}

func TestErrorsAreDecidedByKind(t *testing.T) {
	inner := honeyant.E("chunk.Read", honeyant.Corrupt, "0102", errors.New("frame 3"))
	outer := honeyant.E("volume.Read", honeyant.Other, "", inner)
	if !errors.Is(outer, honeyant.Corrupt) || honeyant.KindOf(fmt.Errorf("x: %w", outer)) != honeyant.Corrupt {
		t.Errorf("kind was lost: %v", outer)
	}
	stale := honeyant.E("volume.Read", honeyant.Stale, "", inner)
	if !errors.Is(stale, honeyant.Stale) || honeyant.KindOf(stale) != honeyant.Stale {
		t.Errorf("the outer kind does not win: %v", stale)
	}
	if got := outer.Error(); strings.Count(got, "corrupt") != 1 {
		t.Errorf("the kind is told %d times: %s", strings.Count(got, "corrupt"), got)
	}
}

func TestEveryKindHasAName(t *testing.T) {
	for _, k := range honeyant.Kinds() {
		if k.String() == "" || strings.HasPrefix(k.String(), "kind ") {
			t.Errorf("kind %d has no name", uint8(k))
		}
	}
}

func TestPolicyResolvesAuto(t *testing.T) {
	for _, c := range []struct {
		p             honeyant.Policy
		nodes, copies int
		min           int
	}{
		{honeyant.Policy{}, 1, 1, 1}, {honeyant.Policy{}, 2, 2, 1}, {honeyant.Policy{}, 3, 2, 2}, {honeyant.Policy{Copies: 1}, 5, 1, 1},
		{honeyant.Policy{Copies: 3}, 2, 2, 1}, {honeyant.Policy{Copies: 3}, 4, 3, 2}, {honeyant.Policy{Copies: 3, MinCopies: 3}, 4, 3, 3},
	} {
		if copies, minCopies := c.p.Effective(c.nodes); copies != c.copies || minCopies != c.min {
			t.Errorf("%+v on %d nodes: %d copies, at least %d; want %d, %d", c.p, c.nodes, copies, minCopies, c.copies, c.min)
		}
	}
}

func TestPolicyOnMachines(t *testing.T) {
	colony := func(states string, stores ...honeyant.Store) *honeyant.Map { // a machine a letter: up, down, removed
		m := &honeyant.Map{Stores: stores}
		for i, c := range states {
			m.Nodes = append(m.Nodes, honeyant.Node{ID: honeyant.NodeID(i + 1), State: map[rune]honeyant.NodeState{'u': honeyant.NodeUp, 'd': honeyant.NodeDown, 'r': honeyant.NodeRemoved}[c]})
		}
		return m
	}
	store := func(id int, node honeyant.NodeID) honeyant.Store {
		return honeyant.Store{ID: honeyant.StoreID(id), Node: node, State: honeyant.StoreActive, Capacity: 1 << 30}
	}
	draining, failing, closed := store(2, 2), store(2, 2), store(2, 2)
	draining.State, failing.State, closed.Capacity = honeyant.StoreDraining, honeyant.StoreFailing, honeyant.NoShare
	pinned := honeyant.Policy{Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{1}}
	for name, c := range map[string]struct {
		m                            *honeyant.Map
		p                            honeyant.Policy
		copies, least, holders, open int
	}{
		"one stores, two only mount":  {colony("uuu", store(1, 1)), honeyant.Policy{}, 1, 1, 1, 1},
		"three store":                 {colony("uuu", store(1, 1), store(2, 2), store(3, 3)), honeyant.Policy{}, 2, 2, 3, 3},
		"two of them are silent":      {colony("udd", store(1, 1), store(2, 2), store(3, 3)), honeyant.Policy{}, 2, 1, 3, 1},
		"and a person wants two":      {colony("udd", store(1, 1), store(2, 2), store(3, 3)), honeyant.Policy{MinCopies: 2}, 2, 2, 3, 1},
		"pinned to one":               {colony("uuu", store(1, 1), store(2, 2), store(3, 3)), pinned, 1, 1, 1, 1},
		"five are asked for":          {colony("uuu", store(1, 1), store(2, 2), store(3, 3)), honeyant.Policy{Copies: 5, MinCopies: 5}, 3, 3, 3, 3},
		"two stores on one machine":   {colony("uu", store(1, 1), store(2, 1)), honeyant.Policy{}, 1, 1, 1, 1},
		"one was removed":             {colony("ur", store(1, 1), store(2, 2)), honeyant.Policy{}, 1, 1, 1, 1},
		"one is emptied":              {colony("uu", store(1, 1), draining), honeyant.Policy{}, 1, 1, 1, 1},
		"one shares nothing any more": {colony("uu", store(1, 1), closed), honeyant.Policy{}, 1, 1, 1, 1},
		"one has a broken disk":       {colony("uu", store(1, 1), failing), honeyant.Policy{}, 2, 1, 2, 1},
		"nobody stores":               {colony("uu"), honeyant.Policy{}, 1, 1, 0, 0},
	} {
		k := c.p.On(c.m)
		if k.Copies != c.copies || k.Least != c.least || len(k.Holders) != c.holders || len(k.Open) != c.open {
			t.Errorf("%s: %+v; want %d copies, %d at least, %d holders, %d open", name, k, c.copies, c.least, c.holders, c.open)
		}
	}
}

// What people read says what it is about and why, and nothing of the code.
func TestPlain(t *testing.T) {
	unknown := honeyant.E("node.Command", honeyant.NotExist, "n9", errors.New("no such node; `honeyant node ls` lists them"))
	unknown.Node = 3
	damaged := honeyant.E("chunk.Read", honeyant.Corrupt, "c1", nil)
	damaged.Node = 3
	locked := honeyant.E("config.OpenDir", honeyant.Other, "/x", honeyant.E("config.Lock", honeyant.Conflict, "", errors.New("process 7 uses it")))
	for want, err := range map[string]error{
		"n9: no such node; `honeyant node ls` lists them": unknown,
		"/x: process 7 uses it":                           locked,
		"/x: process 7 uses it; stop it first":            fmt.Errorf("%w; stop it first", locked),
		"make it first: mkdir /srv":                       honeyant.E("fuse.Mount", honeyant.NotExist, "/srv", errors.New("make it first: mkdir /srv")),
		"a: does not exist":                               honeyant.E("volume.Lookup", honeyant.NotExist, "", honeyant.E("meta.Lookup", honeyant.NotExist, "a", nil)),
		"b: does not exist":                               honeyant.E("meta.Lookup", honeyant.NotExist, "b", honeyant.NotExist),
		"c1: on n3: corrupt":                              damaged,
		"no space left: the disk is full":                 honeyant.E("chunk.Append", honeyant.NoSpace, "", errors.New("the disk is full")),
		"n2 owns it; release it there":                    honeyant.E("volume.Owner", honeyant.Stale, "", errors.New("n2 owns it; release it there")),
		"x: is wrong\ny: is bad": errors.Join(honeyant.E("config.Validate", honeyant.Invalid, "x", errors.New("is wrong")),
			honeyant.E("config.Validate", honeyant.Invalid, "y", errors.New("is bad"))),
		"anything": errors.New("anything"),
	} {
		if got := honeyant.Plain(err); got != want {
			t.Errorf("%v: %q, want %q", err, got, want)
		}
	}
}

func TestKindOfSystem(t *testing.T) {
	_, missing := os.Stat(filepath.Join(t.TempDir(), "none"))
	for name, c := range map[string]struct {
		err  error
		kind honeyant.Kind
	}{
		"a path error":      {missing, honeyant.NotExist},
		"wrapped":           {fmt.Errorf("x: %w", syscall.ENOSPC), honeyant.NoSpace},
		"EACCES":            {syscall.EACCES, honeyant.Permission},
		"ENOLCK":            {syscall.ENOLCK, honeyant.NoLocks},
		"EPERM":             {syscall.EPERM, honeyant.NotPermitted},
		"the machine's":     {syscall.EIO, honeyant.Other},
		"no errno":          {fs.ErrExist, honeyant.Exist},
		"a kind goes first": {honeyant.E("x", honeyant.Corrupt, "", syscall.ENOENT), honeyant.Corrupt},
		"anything":          {errors.New("x"), honeyant.Other},
		"none":              {nil, honeyant.Other},
	} {
		if got := honeyant.KindOfSystem(c.err); got != c.kind {
			t.Errorf("%s: %v, want %v", name, got, c.kind)
		}
	}
}
