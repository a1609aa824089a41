package torture

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// The users of the workload mixed, beside root. The stranger owns nothing.
const (
	owner    = 4711
	stranger = 4712
)

const mixedQuota = 600_000

// A directory's name begins with its kind, which never changes.
var dirKinds = []string{"open", "private", "quota"}

func private(name string) bool { return strings.HasPrefix(name, "private") }
func limited(name string) bool { return strings.HasPrefix(name, "quota") }

// policy is what a directory asks for. The zero value inherits the default.
type policy struct {
	Copies int
	Bucket bool // has one of them
	Tier   bool // idle data may be in the bucket alone
}

// There is no single copy on a machine: status would then promise nothing.
var policies = []policy{
	{}, {Copies: 2}, {Copies: 3}, {Copies: 3}, {Copies: 2, Bucket: true}, {Copies: 3, Bucket: true}, {Copies: 1, Bucket: true},
	{Copies: 2, Tier: true}, {Copies: 3, Tier: true},
}

// file is what a name leads to.
type file struct {
	Inode, Version int64
	Size           int
	Mode           fs.FileMode
	UID            int
	Barred         bool // an ACL keeps the stranger out
}

// public reports whether the stranger may read the file under a name.
func (f file) public(name string) bool { return f.Mode&0o004 != 0 && !f.Barred && !private(name) }

// tree is directories with files in them.
type tree struct {
	Dirs  map[string]policy
	Files map[string]file
}

// deleted is a file or a directory on its way to the trash, or in it.
type deleted struct {
	File   file
	Policy policy
	After  int64 // Unix nanoseconds; tells it from earlier files of its name
	Listed bool  // it has arrived: a dead machine that had it open can delay that for ten minutes
}

// model is what is certain about a tree. The real one may hold more: what failed changes left.
// No name is used again after such a change, so it does no harm if it takes effect later.
type model struct {
	tree
	Trash     map[string]deleted
	Snapshots map[string]tree
	Astray    map[int64][]string // versions that have one of these names
	Secret    map[int64]bool     // versions that no change, failed or not, has shown to the stranger
	Linked    map[int64]bool     // inodes that may have more names than the model knows
	Unsure    map[string]bool    // directories in which a change may still take effect
}

func parseModel(raw []byte) *model {
	m := &model{tree{map[string]policy{}, map[string]file{}}, map[string]deleted{}, map[string]tree{},
		map[int64][]string{}, map[int64]bool{}, map[int64]bool{}, map[string]bool{}}
	if err := json.Unmarshal(raw, m); err != nil {
		panic(err)
	}
	return m
}

func (m *model) bytes() []byte {
	raw, _ := json.Marshal(m)
	return raw
}

func (m *model) clone() *model { return parseModel(m.bytes()) }

func (m *model) save(at string) {
	if err := errors.Join(os.WriteFile(at+".new", m.bytes(), 0o644), os.Rename(at+".new", at)); err != nil {
		panic(err)
	}
}

func sorted[T any](m map[string]T) []string { return slices.Sorted(maps.Keys(m)) }

func dirOf(name string) string {
	dir, _, _ := strings.Cut(name, "/")
	return dir
}

// in returns the names of a map that are a directory or lie in it.
func in[T any](m map[string]T, dir string) []string {
	return slices.DeleteFunc(sorted(m), func(name string) bool { return dirOf(name) != dir })
}

// moveDir renames a directory in a map.
func moveDir[T any](m map[string]T, from, to string) {
	for _, name := range in(m, from) {
		m[path.Join(to, name[len(from):])] = m[name]
		delete(m, name)
	}
}

func (t tree) names(inode int64) []string {
	return slices.DeleteFunc(sorted(t.Files), func(name string) bool { return t.Files[name].Inode != inode })
}

// used returns the bytes of the known files in a directory.
func (t tree) used(dir string) (bytes int) {
	seen := map[int64]bool{}
	for _, name := range in(t.Files, dir) {
		if f := t.Files[name]; !seen[f.Inode] {
			seen[f.Inode], bytes = true, bytes+f.Size
		}
	}
	return bytes
}

// after returns the model after a change.
func (m *model) after(change func(*model)) *model {
	next := m.clone()
	change(next)
	for name, f := range next.Files {
		if f.public(name) || next.Linked[f.Inode] {
			delete(next.Secret, f.Version)
		}
	}
	return next
}

// either returns what is certain if it is unknown whether m has become next.
func (m *model) either(next *model) *model {
	both := next.clone()
	keepCommon(both.Dirs, m.Dirs, both.Unsure)
	keepCommon(both.Files, m.Files, both.Unsure)
	keepCommon(both.Trash, m.Trash, both.Unsure)
	maps.DeleteFunc(both.Snapshots, func(name string, _ tree) bool { return m.Snapshots[name].Files == nil })
	for _, f := range m.Files {
		if now := next.names(f.Inode); len(now) > 0 && next.Files[now[0]].Version == f.Version && len(both.names(f.Inode)) == 0 {
			both.Astray[f.Version] = slices.Concat(m.names(f.Inode), now)
		}
	}
	return both
}

// keepCommon removes from a what differs in b, and notes the directories of all differences.
func keepCommon[T comparable](a, b map[string]T, dirs map[string]bool) {
	for _, name := range slices.Concat(sorted(a), sorted(b)) {
		one, inA := a[name]
		if other, inB := b[name]; inA != inB || one != other {
			delete(a, name)
			dirs[dirOf(name)] = true
		}
	}
}

func TestFailedChangeLeavesWhatIsCertain(t *testing.T) {
	m := parseModel([]byte(`{"Dirs": {"private-1": {}, "open-2": {}, "open-3": {}}, "Secret": {"1": true, "2": true}, "Files": {
		"private-1/a": {"Inode": 1, "Version": 1, "Mode": 420}, "private-1/b": {"Inode": 2, "Version": 2, "Mode": 420},
		"open-2/c": {"Inode": 3, "Version": 3}}}`))
	got := m.either(m.after(func(next *model) { // mv private-1/a open-2/c
		next.Files["open-2/c"] = next.Files["private-1/a"]
		delete(next.Files, "private-1/a")
	}))
	want := parseModel([]byte(`{"Dirs": {"private-1": {}, "open-2": {}, "open-3": {}}, "Secret": {"2": true},
		"Files": {"private-1/b": {"Inode": 2, "Version": 2, "Mode": 420}},
		"Astray": {"1": ["private-1/a", "open-2/c"]}, "Unsure": {"private-1": true, "open-2": true}}`))
	if !slices.Equal(got.bytes(), want.bytes()) {
		t.Errorf("got  %s\nwant %s", got.bytes(), want.bytes())
	}
}
