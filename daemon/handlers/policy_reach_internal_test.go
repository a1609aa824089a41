package handlers

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// setWords runs `policy set` on a directory of the volume, which it makes first.
func (r *rig) setWords(dir, words string) api.PolicyStatus {
	r.t.Helper()
	r.put(dir+"/.keep", nil)
	s, err := r.policies().setPolicy(r.ctx, PolicyRequest{Path: "/mnt" + strings.TrimSuffix("/"+dir, "/"), Set: strings.Fields(words)})
	r.ok(s, err)
	return s
}

func (r *rig) policyOf(dir string) api.PolicyStatus {
	r.t.Helper()
	s, err := r.policies().getPolicy(r.ctx, api.PathRequest{Path: "/mnt/" + dir})
	r.ok(s, err)
	return s
}

func (r *rig) addBucket() string {
	reply, err := meta.Do(r.ctx, r.direct, &meta.AddBucket{Key: "k"})
	r.ok(reply, err)
	return reply.Store.ID.String()
}

func noted(s api.PolicyStatus, text string) bool {
	return slices.ContainsFunc(s.Notes, func(note string) bool { return strings.Contains(note, text) })
}

func wantUnreached(t *testing.T, s api.PolicyStatus, want ...string) {
	t.Helper()
	var got []string
	for _, u := range s.Unreached {
		got = append(got, strings.TrimSpace(fmt.Sprint(u.Path, " ", strings.Join(u.Keeps, " "), " ", u.Reason)))
	}
	if !slices.Equal(got, want) {
		t.Errorf("not reached: %q, want %q", got, want)
	}
}

func TestFarAndBucketAreInheritedUnlessNamed(t *testing.T) {
	for _, key := range []string{"far", "bucket"} {
		withRig(t, func(r *rig) {
			cold := r.addBucket()
			want := func(when string, values ...string) {
				t.Helper()
				for i, dir := range []string{"photos", "later", "scratch"} {
					if s := r.policyOf(dir); s.Far+s.Bucket != values[i] {
						t.Errorf("%s: %s has %+v, want %s=%s", when, dir, s, key, values[i])
					}
				}
			}
			r.setWords("photos", "copies=3")
			r.setWords("scratch", key+"=off")
			wantUnreached(t, r.setWords("", key+"="+cold), "/mnt/scratch "+key+"=off it has named that; "+key+"=auto there makes it inherit")
			if s := r.setWords("later", "copies=3"); !slices.Equal(s.Inherited, []string{key}) {
				t.Errorf("a later policy: %+v", s)
			}
			if s := r.setWords("scratch", "placement=local"); !slices.Equal(s.Off, []string{key}) {
				t.Errorf("another key has changed what is named: %+v", s)
			}
			want("after the root", cold, cold, "")
			r.setWords("scratch", key+"=auto")
			want("after auto", cold, cold, cold)
			r.setWords("later", key+"="+cold)
			if s := r.setWords("", key+"=off"); len(s.Unreached) != 1 || s.Unreached[0].Path != "/mnt/later" {
				t.Errorf("off at the root: %+v", s)
			}
			want("after off", "", cold, "")
		})
	}
}

func TestMinCopiesBeyondTheMachinesAreExplained(t *testing.T) {
	withRig(t, func(r *rig) {
		if s := r.setWords("a", "copies=8 min_copies=8"); s.MinCopies == 8 || !noted(s, "min_copies=8 is set, but") {
			t.Errorf("more than the machines: %+v", s)
		}
		if s := r.setWords("a", "min_copies=1"); noted(s, "is set, but") {
			t.Errorf("one copy: %+v", s)
		}
	})
}

func TestPolicySetListsWhatItDoesNotReach(t *testing.T) {
	withRig(t, func(r *rig) {
		cold := r.addBucket()
		const own = " it has named that; copies=inherit there ends it"
		r.setWords("a/same", "copies=2")
		r.setWords("a/one", "copies=1")
		r.setWords("a/one/deep", "copies=3 placement=pinned:s1,s2")
		r.setWords("ab", "copies=3")
		wantUnreached(t, r.setWords("a", "copies=2 placement=spread"), "/mnt/a/one copies=1"+own,
			"/mnt/a/one/deep copies=3 placement=pinned:s1,s2"+own, "/mnt/a/same copies=2"+own)
		wantUnreached(t, r.setWords("a", "bucket="+cold), "/mnt/a/one bucket=off bucket= needs copies=2 or more")
		wantUnreached(t, r.setWords("a", "trash=1d"))
		for n := range maxNamedDirs + 2 {
			r.setWords(fmt.Sprint("many/", n), "copies=3")
		}
		if s := r.setWords("many", "copies=2"); len(s.Unreached) != maxNamedDirs || s.MoreUnreached != 2 {
			t.Errorf("%d are named, and %d more", len(s.Unreached), s.MoreUnreached)
		}
	})
}

func TestDryRunCountsInheritingPolicies(t *testing.T) {
	withRig(t, func(r *rig) {
		const size = 100_000
		cold := r.addBucket()
		r.setWords("photos", "copies=3")
		r.setWords("scratch", "far=off")
		r.put("photos/a", vfstest.Bytes(size, 1))
		r.put("scratch/a", vfstest.Bytes(size, 2))
		req := PolicyRequest{Path: "/mnt", Set: []string{"far=" + cold}}
		cost, err := r.policies().tryPolicy(r.ctx, req)
		if err != nil || cost.Files != 1 || cost.CopiedBytes != size || cost.Partial || r.policyOf("photos").Far != "" {
			t.Errorf("got %+v, %v", cost, err)
		}
		if s := r.setWords("", req.Set[0]); !reflect.DeepEqual(s.Unreached, cost.Policy.Unreached) {
			t.Errorf("the trial said %+v, the command %+v", cost.Policy.Unreached, s.Unreached)
		}
	})
}

func TestCommandsSayWhenTheyEndFailover(t *testing.T) {
	const ends = "ends automatic fail-over"
	withRig(t, func(r *rig) {
		m, trees := r.tracker.m, &treeReport{state: r, tracker: r.tracker}
		try := func(step api.NodeChange, want bool) {
			t.Helper()
			if w, err := trees.tryNode(r.ctx, step); err != nil || strings.Contains(w.Warning, ends) != want {
				t.Errorf("%+v among %d machines: %q, %v", step, len(m.Nodes), w.Warning, err)
			}
		}
		try(api.NodeChange{Node: "n3", Zone: "osaka"}, false) // no policy names it yet
		try(api.NodeChange{Node: "n3", Drain: true}, false)
		try(api.NodeChange{Node: "n3", Remove: true}, true)
		if s := r.setWords("db", "copies=3 min_copies=3"); !noted(s, "no fail-over for writes") || noted(r.setWords("db", "min_copies=2"), "fail-over") {
			t.Errorf("min_copies=3: %+v", s)
		}
		m.Nodes[2].Zone = "Osaka"
		if s := r.setWords("", "far=osaka"); !noted(s, "only n1 (node1) and n2 (node2) can still vote") {
			t.Errorf("a far zone among three: %+v", s)
		}

		m.Nodes = append(m.Nodes, honeyant.Node{ID: 4, State: honeyant.NodeUp})
		if s := r.setWords("", "far=osaka"); !noted(s, ends) {
			t.Errorf("a far zone among three, and a server that only mounts: %+v", s)
		}
		if w, err := trees.tryNode(r.ctx, api.NodeChange{Node: "n3", Remove: true}); !strings.Contains(w.Warning, "n4 become a witness") {
			t.Errorf("the third store leaves: %q, %v", w.Warning, err)
		}
		m.Nodes[3].Zone = "witness"
		if s := r.setWords("", "far=osaka"); noted(s, ends) {
			t.Errorf("a far zone among four: %+v", s)
		}
		m.MarkFar([]honeyant.FarPlace{{Zone: "osaka"}})
		try(api.NodeChange{Node: "n2", Zone: "OSAKA"}, true)
		try(api.NodeChange{Node: "n2", Zone: "attic"}, false)
		try(api.NodeChange{Node: "n4", Zone: "laptop"}, true)
		try(api.NodeChange{Node: "n2", Drain: true}, true)
		try(api.NodeChange{Node: "n3", Remove: true}, false)

		m.Nodes[3].Zone = "quito"
		m.Stores = append(m.Stores, honeyant.Store{ID: 4, Node: 4, State: honeyant.StoreActive})
		if s := r.setWords("", "far=quito"); noted(s, ends) {
			t.Errorf("one far zone for another: %+v", s)
		}
	})
}

func TestNewCoverSaysThatItLeavesOutSnapshots(t *testing.T) {
	withRig(t, func(r *rig) {
		bucket := r.addBucket()
		for words, want := range map[string]bool{"bucket=" + bucket: true, "far=" + bucket: true, "far=off": false, "copies=2": false} {
			if s := r.setWords(words, words); noted(s, "only a snapshot") != want {
				r.t.Errorf("%s: %q", words, s.Notes)
			}
			r.setWords(words, "far=off bucket=off")
		}
	})
}

func TestInheritedCoverSaysThatItLeavesOutSnapshots(t *testing.T) {
	withRig(t, func(r *rig) {
		r.setWords("", "far="+r.addBucket())
		r.setWords("d", "far=off")
		if s := r.setWords("d", "far=auto"); !noted(s, "only a snapshot") {
			r.t.Errorf("%q", s.Notes)
		}
	})
}

func TestRestoredZoneHasNoFailoverToEnd(t *testing.T) {
	withRig(t, func(r *rig) {
		m := r.tracker.m
		m.Nodes = append(m.Nodes, honeyant.Node{ID: 4, State: honeyant.NodeUp, Far: true})
		m.Leader = 4
		after := cloneMap(m)
		after.Nodes[0].State = honeyant.NodeRemoved
		if warning := failoverEnd(m, after); warning != "" {
			r.t.Error(warning)
		}
	})
}

func TestAKeyReachesWhoeverHasNotSetIt(t *testing.T) {
	withRig(t, func(r *rig) {
		r.setWords("a/kept", "trash=30d names=sync")
		r.setWords("a/cache", "copies=1")
		if s := r.setWords("a", "copies=3"); len(s.Unreached) != 1 || s.Unreached[0].Path != "/mnt/a/cache" {
			t.Errorf("not reached: %+v", s.Unreached)
		}
		if s := r.policyOf("a/kept"); s.Asked != 3 || s.Names != "sync" || s.Trash != "30d" || !slices.Equal(s.Inherited, []string{"copies"}) {
			t.Errorf("a policy of other keys: %+v", s)
		}
		if s := r.setWords("a/cache", "placement=local"); s.Asked != 1 {
			t.Errorf("another key has changed the copies: %+v", s)
		}
		if s := r.setWords("a/cache", "copies=inherit"); s.Asked != 3 || s.Placement != "local" {
			t.Errorf("after inherit: %+v", s)
		}
		r.setWords("pot", "placement=pinned:s1")
		if s := r.setWords("pot/d", "copies=2"); s.Placement != "pinned" {
			t.Errorf("the copies have changed the placement: %+v", s)
		}
		r.level = 8
		_, err := r.policies().setPolicy(r.ctx, PolicyRequest{Path: "/mnt/a", Set: []string{"copies=inherit"}})
		wantError(t, err, honeyant.Unsupported, "level 9")
	})
}
