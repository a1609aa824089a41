package sim_test

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// mixPolicy is a policy as the model knows it.
type mixPolicy struct {
	copies int
	bucket bool   // holds one of the copies
	pinned string // the only store, with one copy
}

var mixPolicies = []mixPolicy{{copies: 1}, {copies: 2}, {copies: 3}, {copies: 3}, {copies: 2, bucket: true}, {copies: 1, pinned: "s1"}, {copies: 1, pinned: "s2"}}

func (p mixPolicy) words() []string {
	words := []string{fmt.Sprint("copies=", p.copies), "bucket=off", "placement=spread"}
	if p.bucket {
		words[1] = "bucket=cold"
	}
	if p.pinned != "" {
		words[2] = "placement=pinned:" + p.pinned
	}
	return words
}

// need is what policies ask of a chunk together.
type need struct {
	machines int
	stores   []string // each has a copy; "bucket" is the bucket
}

func (n need) and(o need) need {
	stores := slices.Concat(n.stores, o.stores)
	slices.Sort(stores)
	return need{max(n.machines, o.machines), slices.Compact(stores)}
}

// common returns what both ask for.
func (n need) common(o need) need {
	stores := slices.DeleteFunc(slices.Clone(n.stores), func(s string) bool { return !slices.Contains(o.stores, s) })
	return need{min(n.machines, o.machines), stores}
}

func (n need) metBy(stores []string) bool {
	return len(slices.DeleteFunc(slices.Clone(stores), func(s string) bool { return s == "bucket" })) >= n.machines &&
		!slices.ContainsFunc(n.stores, func(s string) bool { return !slices.Contains(stores, s) })
}

func (p mixPolicy) need() need {
	switch {
	case p.bucket:
		return need{p.copies - 1, []string{"bucket"}}
	case p.pinned != "":
		return need{1, []string{p.pinned}}
	}
	return need{machines: p.copies}
}

// mixFile is an inode.
type mixFile struct {
	data []byte // never changed in place
	// kept is what it had at the last rest and has needed ever since. It must have that at every
	// moment.
	kept need
}

// mixModel is what the colony should hold. Paths begin with a slash.
type mixModel struct {
	dirs      map[string]*mixPolicy // nil: inherited
	names     map[string]*mixFile
	deleted   map[string]*mixFile          // in the trash, by the path that restores them
	snapshots map[string]map[string][]byte // name, path
	gates     map[string]mixGate           // of directories; missing: open to all
	quotas    map[string]int64             // limits
	sights    map[string]sight             // as of a deletion, by path, or a snapshot, by name and path
}

func newMixModel() mixModel {
	return mixModel{
		gates: map[string]mixGate{}, quotas: map[string]int64{}, sights: map[string]sight{},
		dirs: map[string]*mixPolicy{"/": nil}, names: map[string]*mixFile{}, deleted: map[string]*mixFile{}, snapshots: map[string]map[string][]byte{},
	}
}

func (m *mixModel) policy(dir string) mixPolicy {
	for ; m.dirs[dir] == nil; dir = path.Dir(dir) {
		if dir == "/" {
			return mixPolicy{copies: 2}
		}
	}
	return *m.dirs[dir]
}

// need returns what all names of a file ask for.
func (m *mixModel) need(f *mixFile) (n need) {
	for name, other := range m.names {
		if other == f {
			n = n.and(m.policy(path.Dir(name)).need())
		}
	}
	return n
}

func (m *mixModel) linked(f *mixFile) bool {
	return slices.Contains(slices.Collect(maps.Values(m.names)), f)
}

func below(p, dir string) bool { return dir == "/" || p == dir || strings.HasPrefix(p, dir+"/") }

// moveTree renames the keys at and below from.
func moveTree[T any](paths map[string]T, from, to string) {
	for _, p := range sorted(paths) {
		if below(p, from) {
			paths[to+p[len(from):]] = paths[p]
			delete(paths, p)
		}
	}
}

func sorted[T any](paths map[string]T) []string { return slices.Sorted(maps.Keys(paths)) }
