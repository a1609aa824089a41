package sim_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/test/sim"
)

// mix does random things to a colony and to its model.
type mix struct {
	*bucketColony
	mixModel
	host   *sim.Host
	number int      // of the last name made; none is used twice
	story  []string // printed after a failure
}

// mixSteps are chosen by their weights. A step that finds nothing to work on does nothing.
var mixSteps = []struct {
	weight int
	do     func(*mix)
}{
	{3, (*mix).mkdir}, {5, (*mix).create}, {2, (*mix).createPack}, {3, (*mix).overwrite}, {5, (*mix).clone}, {5, (*mix).link},
	{5, (*mix).rename}, {2, (*mix).renameOver}, {2, (*mix).renameDir}, {5, (*mix).setPolicy}, {1, (*mix).removePolicy},
	{5, (*mix).remove}, {3, (*mix).undelete}, {1, (*mix).snapshot}, {1, (*mix).removeSnapshot}, {2, (*mix).restore},
	{4, (*mix).chmod}, {2, (*mix).mkdirWithQuota}, {1, (*mix).removeAndRestore},
}

// Files keep their bytes, the copies of all their names, their readers and their quotas, whatever
// is done in whatever order.
// HONEYANT_STEPS makes the run longer.
func TestFeaturesMixed(t *testing.T) {
	steps, err := strconv.Atoi(cmp.Or(os.Getenv("HONEYANT_STEPS"), "120"))
	if err != nil {
		t.Fatal(err)
	}
	withMix(t, func(m *mix) {
		var deck []func(*mix)
		for _, s := range mixSteps {
			deck = append(deck, slices.Repeat([]func(*mix){s.do}, s.weight)...)
		}
		for range 4 {
			m.mkdir()
			m.setPolicy()
		}
		for step := 1; step <= steps; step++ {
			if m.Rand.IntN(8) == 0 {
				m.must(m.fs().Sync(m.TB.Context()))
				m.host = m.Hosts()[m.Rand.IntN(3)]
			}
			deck[m.Rand.IntN(len(deck))](m)
			m.relax()
			if m.Rand.IntN(6) == 0 {
				sim.Sleep(time.Duration(m.Rand.IntN(3000)) * time.Millisecond)
				m.checkKept()
			}
			if step%40 == 0 {
				m.rest()
			}
		}
		m.checkNoSurplus()
	})
}

func withMix(t *testing.T, test func(*mix)) {
	withBucket(t, 3, func(b *bucketColony) {
		awaitTrash(b.Cluster)
		m := &mix{bucketColony: b, mixModel: newMixModel(), host: b.Host(2)}
		b.TB.Cleanup(func() {
			if b.TB.Failed() {
				b.TB.Log("\n" + strings.Join(m.story[max(0, len(m.story)-200):], "\n"))
			}
		})
		test(m)
	})
}

func (m *mix) fs() sim.Files { return sim.Files{Host: m.host, Unsynced: true} }

func (m *mix) tell(words ...any) { m.story = append(m.story, fmt.Sprint(m.host.ID, " ", words)) }

// pickFrom returns a random key, or "" if there is none.
func pickFrom[T any](m *mix, paths map[string]T) string {
	if len(paths) == 0 {
		return ""
	}
	return sorted(paths)[m.Rand.IntN(len(paths))]
}

// fresh returns a new name in a random directory.
func (m *mix) fresh(kind string) string {
	m.number++
	return path.Join(pickFrom(m, m.dirs), fmt.Sprint(kind, m.number))
}

func (m *mix) random(size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(m.Rand.Uint32()), byte(m.Rand.Uint32())}).Read(data)
	return data
}

// command runs one after the leader has heard of all changes.
func (m *mix) command(name string, params, result any) {
	m.TB.Helper()
	m.must(m.fs().Sync(m.TB.Context()))
	m.must(m.Leader().Command(name, params, result))
}

func (m *mix) mkdir() {
	if len(m.dirs) < 10 {
		m.mkdirAt(m.fresh("d"))
	}
}

func (m *mix) mkdirAt(dir string) {
	m.tell("mkdir", dir)
	m.must(m.fs().Mkdir(m.TB.Context(), dir))
	m.dirs[dir] = nil
}

func (m *mix) create() {
	m.createAt(m.fresh("f"), []int{100, 30_000, 300_000, 300_000}[m.Rand.IntN(4)])
}

// createPack writes small files so quickly that they share chunks.
func (m *mix) createPack() {
	for range 4 {
		m.createAt(m.fresh("f"), 20_000)
	}
}

func (m *mix) createAt(name string, size int) {
	m.tell("create", name, size)
	m.names[name] = &mixFile{data: m.random(size)}
	m.must(m.fs().Create(m.TB.Context(), name, m.names[name].data))
}

func (m *mix) open(name string, flags vfs.OpenFlags) (file *vfs.File, done func()) {
	ctx := m.TB.Context()
	attr, err := m.fs().Stat(ctx, name)
	m.must(err)
	file, err = m.host.Volume().Open(ctx, attr.Ino, flags)
	m.must(err)
	return file, func() { m.must(errors.Join(file.Flush(ctx, 0), file.Release(ctx, 0))) }
}

// overwrite writes to one place of a file, or to so many that its policy cannot change at once.
func (m *mix) overwrite() {
	name := pickFrom(m, m.names)
	if name == "" {
		return
	}
	f, places := m.names[name], 1+m.Rand.IntN(2)*20
	m.tell("overwrite", name, places)
	file, done := m.open(name, vfs.OpenFlags{Write: true})
	defer done()
	f.data, f.kept = slices.Clone(f.data), need{} // a writer may remember a policy for some seconds
	for range places {
		at := m.Rand.IntN(len(f.data))
		piece := m.random(min(3000, len(f.data)-at))
		copy(f.data[at:], piece)
		_, err := file.WriteAt(m.TB.Context(), piece, int64(at), vfs.WriteFlags{})
		m.must(err)
	}
}

func (m *mix) clone() {
	if from := pickFrom(m, m.names); from != "" {
		m.cloneTo(from, m.fresh("f"))
	}
}

// cloneTo copies as cp does.
func (m *mix) cloneTo(from, to string) {
	m.tell("cp", from, to)
	data := m.names[from].data
	m.must(m.fs().Create(m.TB.Context(), to, nil))
	src, closeSrc := m.open(from, vfs.OpenFlags{Read: true})
	defer closeSrc()
	dst, closeDst := m.open(to, vfs.OpenFlags{Write: true})
	defer closeDst()
	for at, size := int64(0), int64(len(data)); at < size; {
		n, err := src.CopyRange(m.TB.Context(), at, dst, at, size-at)
		if errors.Is(err, honeyant.Unsupported) || n == 0 {
			m.TB.Fatalf("copied %d at %d: %v", n, at, err)
		}
		m.must(err)
		at += n
	}
	m.names[to] = &mixFile{data: data}
}

func (m *mix) link() {
	if from := pickFrom(m, m.names); from != "" {
		m.linkTo(from, m.fresh("f"))
	}
}

func (m *mix) linkTo(from, to string) {
	m.tell("ln", from, to)
	ctx := m.TB.Context()
	file, err := m.fs().Stat(ctx, from)
	m.must(err)
	dir, err := m.fs().Stat(ctx, path.Dir(to))
	m.must(err)
	_, err = m.host.Volume().Link(ctx, file.Ino, dir.Ino, path.Base(to))
	if !m.crosses(from, to, true, err) {
		m.names[to] = m.names[from]
	}
}

func (m *mix) rename() {
	if from := pickFrom(m, m.names); from != "" {
		m.move(from, m.fresh("f"))
	}
}

func (m *mix) renameOver() {
	if from, to := pickFrom(m, m.names), pickFrom(m, m.names); m.names[from] != m.names[to] {
		m.move(from, to)
	}
}

func (m *mix) renameDir() {
	if from, to := pickFrom(m, m.dirs), m.fresh("d"); !below(to, from) {
		m.move(from, to)
	}
}

func (m *mix) move(from, to string) {
	m.tell("mv", from, to)
	if m.crosses(from, to, m.bound(from), m.fs().Rename(m.TB.Context(), from, to, true)) {
		return
	}
	if m.names[from] == nil && m.quotaAbove(from) != m.quotaAbove(to) {
		sim.Sleep(3 * time.Second) // links cross the border until it is counted
	}
	moveTree(m.gates, from, to)
	moveTree(m.quotas, from, to)
	moveTree(m.dirs, from, to)
	moveTree(m.names, from, to)
	maps.DeleteFunc(m.deleted, func(p string, _ *mixFile) bool { return below(p, from) })
}

func (m *mix) setPolicy() {
	m.setPolicyAt(pickFrom(m, m.dirs), mixPolicies[m.Rand.IntN(len(mixPolicies))])
}

func (m *mix) setPolicyAt(dir string, p mixPolicy) {
	m.tell("policy", dir, p.words())
	m.command("policy.set", handlers.PolicyRequest{Path: dir, InVolume: true, Set: p.words()}, nil)
	m.dirs[dir] = &p
}

func (m *mix) removePolicy() {
	dir := pickFrom(m, m.dirs)
	m.tell("policy rm", dir)
	m.command("policy.set", handlers.PolicyRequest{Path: dir, InVolume: true, Remove: true}, nil)
	m.dirs[dir] = nil
}

func (m *mix) remove() {
	if name := pickFrom(m, m.names); name != "" {
		m.removeAt(name)
	}
}

func (m *mix) removeAt(name string) {
	m.tell("rm", name)
	m.must(m.fs().Sync(m.TB.Context())) // the trash keeps only what was stored
	m.sights[name] = m.sightOf(name)
	m.must(m.fs().Remove(m.TB.Context(), name))
	f := m.names[name]
	if delete(m.names, name); !m.linked(f) {
		m.deleted[name] = f
	}
}

// undelete restores a file from the trash, to its old name or to another.
func (m *mix) undelete() {
	w := trash.Wanted{Path: pickFrom(m, m.deleted)}
	if w.Path == "" {
		return
	}
	if m.Rand.IntN(2) == 0 {
		w.To = m.fresh("f")
	}
	m.tell("undelete", w.Path, w.To)
	m.must(m.fs().Sync(m.TB.Context()))
	sim.Sleep(5 * time.Second) // it enters the trash once nobody has it open
	err := m.Leader().Command("trash.undelete", w, nil)
	if errors.Is(err, honeyant.Conflict) && w.To == "" && !slices.Equal(m.gatesAbove(w.Path), m.sights[w.Path].gates) {
		return
	}
	m.must(err)
	m.checkSight(cmp.Or(w.To, w.Path), m.sights[w.Path])
	m.names[cmp.Or(w.To, w.Path)] = m.deleted[w.Path]
	delete(m.deleted, w.Path)
}

func (m *mix) snapshot() {
	m.number++
	name, dir := fmt.Sprint("s", m.number), pickFrom(m, m.dirs)
	m.tell("snapshot", name, dir)
	m.command("snapshot.begin", snapshot.Request{Path: dir, Name: name}, nil)
	m.Eventually("the snapshot", time.Minute, func() bool { return slices.Contains(snapshots(m.Cluster), name) })
	m.snapshots[name] = map[string][]byte{}
	for p, f := range m.names {
		if below(p, dir) {
			m.snapshots[name][p], m.sights[name+p] = f.data, m.sightOf(p)
		}
	}
}

func (m *mix) removeSnapshot() {
	if name := pickFrom(m, m.snapshots); name != "" {
		m.tell("snapshot rm", name)
		m.command("snapshot.rm", snapshot.Request{Name: name}, nil)
		delete(m.snapshots, name)
	}
}

// restore brings a file from a snapshot to a new name.
func (m *mix) restore() {
	name := pickFrom(m, m.snapshots)
	w := snapshot.Wanted{Name: name, Path: pickFrom(m, m.snapshots[name]), To: m.fresh("f")}
	if w.Path == "" {
		return
	}
	m.tell("restore", w.Path, name, w.To)
	var r snapshot.Restored
	m.command("snapshot.bring", w, &r)
	m.Eventually("the restore", time.Minute, func() bool {
		m.command("snapshot.restored", snapshot.RestoredRequest{ID: r.ID}, &r)
		return r.Done
	})
	m.checkSight(w.To, m.sights[name+w.Path])
	m.names[w.To] = &mixFile{data: m.snapshots[name][w.Path]}
}

// relax lets each file lose the copies that no name asks for any more.
func (m *mix) relax() {
	for _, files := range []map[string]*mixFile{m.names, m.deleted} {
		for _, f := range files {
			f.kept = f.kept.common(m.need(f))
		}
	}
}

// copies returns the stores of each chunk of a file.
func (m *mix) copies(name string) map[string][]string {
	var r api.WhyReport
	m.must(m.host.Command("file.why", api.PathRequest{Path: name}, &r))
	stores := map[string][]string{}
	for _, c := range r.Chunks {
		stores[c.ID] = []string{}
		for _, one := range c.Replicas {
			if one.Node == "bucket" {
				one.Store = "bucket"
			}
			if one.State == "ok" {
				stores[c.ID] = append(stores[c.ID], one.Store)
			}
		}
	}
	return stores
}

// lacking describes the first file that has less than it needs, if there is one.
func (m *mix) lacking(needs func(*mixFile) need) string {
	for _, name := range sorted(m.names) {
		n := needs(m.names[name])
		for id, stores := range m.copies(name) {
			if !n.metBy(stores) {
				return fmt.Sprintf("%s needs %+v; chunk %s is on %v", name, n, id, stores)
			}
		}
	}
	return ""
}

func (m *mix) checkKept() {
	m.TB.Helper()
	if fault := m.lacking(func(f *mixFile) need { return f.kept }); fault != "" {
		m.TB.Fatal("a copy was dropped: ", fault)
	}
}

// eventually waits until nothing is wrong, and checks meanwhile that no needed copy is dropped.
func (m *mix) eventually(wrong func() string) {
	m.TB.Helper()
	const patience = 6 * time.Minute // the healer looks at all chunks every five
	for end := time.Now().Add(patience); wrong() != ""; sim.Sleep(5 * time.Second) {
		if m.checkKept(); time.Now().After(end) {
			m.TB.Fatal(wrong())
		}
	}
}

// rest lets the colony catch up, and compares it with the model.
func (m *mix) rest() {
	m.TB.Helper()
	m.tell("rest")
	m.must(m.fs().Sync(m.TB.Context()))
	m.eventually(func() string { return cmp.Or(m.lacking(m.need), m.miscounted()) })
	want := map[string][]byte{}
	for name, f := range m.names {
		want[name], f.kept = f.data, m.need(f)
	}
	for name, files := range m.snapshots {
		for p, data := range files {
			want[path.Join("/", honeyant.SnapshotDir, name, p)] = data
		}
	}
	for _, name := range sorted(want) {
		if got, err := m.at().Get(m.TB.Context(), name); err != nil || !bytes.Equal(got, want[name]) {
			m.TB.Fatalf("%s has other bytes: %d of %d, %v", name, len(got), len(want[name]), err)
		}
	}
	fsck(m.Cluster)
}

// checkNoSurplus empties the trash and the snapshots. Then no chunk may keep a copy that none of
// its files asks for.
func (m *mix) checkNoSurplus() {
	m.TB.Helper()
	m.rest()
	for len(m.snapshots) > 0 {
		m.removeSnapshot()
	}
	m.eventually(func() string {
		emptyTrash(m.Cluster)
		needs, stores := map[string]need{}, map[string][]string{}
		for name, f := range m.names {
			for id, on := range m.copies(name) {
				needs[id], stores[id] = needs[id].and(m.need(f)), on
			}
		}
		for id, n := range needs {
			if len(stores[id]) > n.machines+len(n.stores) || slices.Contains(stores[id], "bucket") != slices.Contains(n.stores, "bucket") {
				return fmt.Sprintf("chunk %s needs %+v, and is on %v", id, n, stores[id])
			}
		}
		return ""
	})
	fsck(m.Cluster)
}

// The ways in which a file once lost copies, or never got them, one by one.
func TestFilesHaveTheCopiesOfAllNames(t *testing.T) {
	withMix(t, func(m *mix) {
		for dir, p := range map[string]mixPolicy{"/keep": {copies: 3}, "/scratch": {copies: 1}, "/safe": {copies: 2, bucket: true}} {
			m.mkdirAt(dir)
			m.setPolicyAt(dir, p)
		}
		for _, name := range []string{"/scratch/copied", "/scratch/linked", "/keep/original", "/keep/twice"} {
			m.createAt(name, 300_000)
		}
		m.createAt("/keep/packed", 20_000)
		m.createAt("/keep/leaves", 20_000)
		m.rest()

		m.cloneTo("/scratch/copied", "/keep/copied")
		m.must(m.fs().Sync(m.TB.Context()))
		m.names["/keep/copied"].kept = need{machines: 3} // promise 2: at once
		m.checkKept()
		m.linkTo("/scratch/linked", "/safe/linked")
		m.cloneTo("/keep/original", "/copy")
		if a, b := m.copies("/keep/original"), m.copies("/copy"); !slices.Equal(sorted(a), sorted(b)) {
			t.Errorf("a copy that needs less shares nothing: %v, %v", a, b)
		}
		m.move("/copy", "/scratch/copy")
		m.linkTo("/keep/twice", "/again")
		m.move("/again", "/scratch/again")
		m.move("/keep/leaves", "/scratch/leaves")
		sim.Sleep(time.Minute)
		m.relax()
		m.checkKept()
		m.rest()

		for _, name := range []string{"/keep/original", "/keep/twice", "/keep/packed", "/safe/linked"} {
			m.removeAt(name)
		}
		m.relax()
		m.checkNoSurplus()
	})
}
