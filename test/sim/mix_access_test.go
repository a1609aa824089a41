package sim_test

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

// Who can read each file of the mixed model, and what its quotas count. Files belong to root.

// mixUsers each have a group of the same number.
var mixUsers = []uint32{1001, 1002, 1003}

// mixGate is the permissions of a directory.
type mixGate struct{ uid, gid, mode uint32 }

func (g mixGate) admits(user uint32) bool {
	switch user {
	case g.uid:
		return true
	case g.gid:
		return g.mode&0o010 != 0
	}
	return g.mode&0o001 != 0
}

// sight is who can read a file, and why.
type sight struct {
	readers []uint32
	gates   []mixGate
	mode    uint32
}

func (m *mix) stat(name string) honeyant.Attr {
	a, err := m.fs().Stat(m.TB.Context(), name)
	m.must(err)
	return a
}

func (m *mix) sightOf(name string) (s sight) {
	if s.mode = m.stat(name).Mode; s.mode&0o044 != 0 {
		s.readers = slices.Clone(mixUsers)
	}
	s.gates = m.gatesAbove(name)
	for _, g := range s.gates {
		s.readers = slices.DeleteFunc(s.readers, func(user uint32) bool { return !g.admits(user) })
	}
	return s
}

func (m *mixModel) gatesAbove(name string) (gates []mixGate) {
	for name != "/" {
		name = path.Dir(name)
		if g, ok := m.gates[name]; ok {
			gates = append(gates, g)
		}
	}
	return gates
}

// checkSight checks that a restored file has no new reader, and that it is not closed in vain.
func (m *mix) checkSight(name string, was sight) {
	m.TB.Helper()
	is := m.sightOf(name)
	if slices.ContainsFunc(is.readers, func(user uint32) bool { return !slices.Contains(was.readers, user) }) ||
		slices.Equal(is.gates, was.gates) && is.mode != was.mode {
		m.TB.Fatalf("%s was %+v, and is %+v", name, was, is)
	}
}

func (m *mix) chmod() {
	dir := pickFrom(m, m.dirs)
	g := mixGate{mixUsers[m.Rand.IntN(3)], mixUsers[m.Rand.IntN(3)], []uint32{0o755, 0o755, 0o750, 0o711, 0o705, 0o700}[m.Rand.IntN(6)]}
	m.tell("chmod", dir, fmt.Sprintf("%d:%d %o", g.uid, g.gid, g.mode))
	_, err := m.host.Volume().SetAttr(m.TB.Context(), &meta.SetAttr{Ino: m.stat(dir).Ino, Valid: meta.SetUID | meta.SetGID | meta.SetMode, UID: g.uid, GID: g.gid, Mode: g.mode})
	m.must(err)
	m.gates[dir] = g
}

// mkdirWithQuota makes a directory with a quota that is never reached.
func (m *mix) mkdirWithQuota() {
	if len(m.quotas) < 2 {
		dir, limit := m.fresh("d"), int64(1<<30+m.number)
		m.mkdirAt(dir)
		m.tell("quota", dir)
		m.command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: dir, InVolume: true}, Bytes: &limit}, nil)
		m.quotas[dir] = limit
		sim.Sleep(3 * time.Second) // links cross the border until it is counted
	}
}

func (m *mixModel) quotaAbove(name string) string {
	for name = path.Dir(name); m.quotas[name] == 0 && name != "/"; {
		name = path.Dir(name)
	}
	return name
}

// crosses checks the result of a link or a rename, and reports whether a quota's border stopped it.
func (m *mix) crosses(from, to string, bound bool, err error) bool {
	m.TB.Helper()
	if want := bound && m.quotaAbove(from) != m.quotaAbove(to); want != errors.Is(err, honeyant.CrossDevice) {
		m.TB.Fatalf("%s to %s: %v", from, to, err)
	} else if want {
		return true
	}
	m.must(err)
	return false
}

// bound reports whether a name cannot leave its quota: it is or holds a directory with a quota, or
// a file that has another name elsewhere.
func (m *mixModel) bound(name string) bool {
	moves := func(other string) bool { return below(other, name) }
	moving := map[*mixFile]bool{}
	for other, f := range m.names {
		moving[f] = moving[f] || moves(other)
	}
	for other, f := range m.names {
		if moving[f] && !moves(other) {
			return true
		}
	}
	return slices.ContainsFunc(sorted(m.quotas), moves)
}

// miscounted describes how the quotas differ from the model, if they do.
func (m *mix) miscounted() string {
	var want, got []api.QuotaStatus
	for _, dir := range sorted(m.quotas) {
		q, seen := api.QuotaStatus{Path: dir, LimitBytes: m.quotas[dir]}, map[*mixFile]bool{}
		for name, f := range m.names {
			if below(name, dir) && !seen[f] {
				seen[f], q.UsedFiles, q.UsedBytes = true, q.UsedFiles+1, q.UsedBytes+int64(len(f.data))
			}
		}
		for other := range m.dirs {
			if other != dir && below(other, dir) {
				q.UsedFiles++
			}
		}
		want = append(want, q)
	}
	if m.command("quota.ls", nil, &got); !slices.Equal(got, want) {
		return fmt.Sprintf("the quotas are %+v, want %+v", got, want)
	}
	return ""
}

// removeAndRestore deletes a tree and undoes that. Nothing in the model changes.
func (m *mix) removeAndRestore() {
	top, ctx := pickFrom(m, m.dirs), m.TB.Context()
	if top == "/" {
		return
	}
	m.tell("rm -r and restore", top)
	m.must(m.fs().Sync(ctx))
	sim.Sleep(31 * time.Second) // a run of its own
	was := map[string]sight{}
	for _, name := range sorted(m.names) {
		if below(name, top) {
			was[name], m.names[name].kept = m.sightOf(name), need{}
		}
	}
	for _, name := range sorted(was) {
		m.must(m.fs().Remove(ctx, name))
	}
	for _, dir := range slices.Backward(sorted(m.dirs)) {
		if below(dir, top) {
			m.must(m.host.Volume().Rmdir(ctx, m.stat(path.Dir(dir)).Ino, path.Base(dir)))
		}
	}
	maps.DeleteFunc(m.deleted, func(p string, _ *mixFile) bool { return below(p, top) })
	m.must(m.fs().Sync(ctx))
	sim.Sleep(5 * time.Second)
	var r trash.Restored
	if m.command("trash.undelete", trash.Wanted{Path: top}, &r); r.Skipped > 0 || r.Next != nil {
		m.TB.Fatalf("%+v: %+v", r, r.Report)
	}
	for _, name := range sorted(was) {
		m.checkSight(name, was[name])
	}
	for dir, g := range m.gates {
		if a := m.stat(dir); g != (mixGate{a.UID, a.GID, a.Mode & 0o777}) {
			m.TB.Fatalf("%s is %+v, want %+v", dir, a, g)
		}
	}
}
