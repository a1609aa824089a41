// Package manifest has the list of a release's files. It is made on a person's machine, and read as
// root in the colony, so one that passes Check is one tree and names nothing outside it.
package manifest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
)

const (
	// MaxEntries bounds the files, directories and links of a release.
	MaxEntries = 200_000
	// MaxManifestBytes bounds its encoding.
	MaxManifestBytes = 64 << 20
)

// IgnoreFile lists what a deploy leaves out, as a .gitignore would.
const IgnoreFile = ".honeyantignore"

// ErrTooMany refuses a release beyond MaxEntries.
var ErrTooMany = fmt.Errorf("a release has at most %d files and directories; list what the application does not need in %s", MaxEntries, IgnoreFile)

// Reserved are the names at an application's top that the colony uses.
var Reserved = []string{StateFile, ".release.new", ".release.next", ".service", ".snapshots", ".honeyant"}

// Entry is a file with a Sum, a symbolic link with a Target, or else a directory.
type Entry struct {
	Path   string      `json:"path"`
	Mode   fs.FileMode `json:"mode,omitempty"` // only permissions
	Size   int64       `json:"size,omitempty"`
	Sum    string      `json:"sum,omitempty"` // SHA-256
	Target string      `json:"target,omitempty"`
}

// IsDir reports whether it is a directory.
func (e Entry) IsDir() bool { return e.Sum == "" && e.Target == "" }

// SameContent ignores the permissions.
func (e Entry) SameContent(other Entry) bool { return e.Sum == other.Sum && e.Target == other.Target }

// Manifest is a tree. Each directory comes before its entries.
type Manifest struct {
	Entries []Entry `json:"entries"`

	// Replaces has files that the application had changed, and that a person wants replaced. They
	// return with the files of the release before, whose sum is Base.
	Replaces []Entry `json:"replaces,omitempty"`
	Base     string  `json:"base,omitempty"`

	// Ignored has the topmost paths that git ignored when they came.
	Ignored []string `json:"ignored,omitempty"`
	// Inherited has the topmost paths from an earlier release that the directory lacked.
	Inherited []string `json:"inherited,omitempty"`

	// IgnoredFrom stands for the directory from which the ignored files came.
	IgnoredFrom string `json:"ignored_from,omitempty"`
	// Excluded has the patterns of the directory's IgnoreFile, which a rollback obeys.
	Excluded []string `json:"excluded,omitempty"`
	// Revises is the sum of the manifest of which this is a changed copy. It counts as a Base.
	Revises string `json:"revises,omitempty"`

	// Sources are the entries from before a build, from which it can run again.
	Sources []Entry `json:"sources,omitempty"`
}

// Check refuses a manifest that Scan cannot have made.
func (m *Manifest) Check() error {
	if len(m.Entries) > MaxEntries {
		return ErrTooMany
	}
	isDir, names := map[string]bool{".": true}, make([]string, len(m.Entries))
	for i, e := range m.Entries {
		if !isDir[path.Dir(e.Path)] || !e.valid() {
			return unfit(e.Path)
		}
		if names[i] = e.Path; e.IsDir() {
			isDir[e.Path] = true
		}
	}
	slices.Sort(names)
	for i := 1; i < len(names); i++ {
		if names[i] == names[i-1] {
			return unfit(names[i])
		}
	}
	for _, e := range m.Replaces {
		if !e.valid() {
			return fmt.Errorf("%q cannot be replaced by a release", e.Path)
		}
	}
	if m.IsBuilt() {
		return m.Unbuilt().Check()
	}
	return nil
}

func unfit(name string) error { return fmt.Errorf("%q cannot be a part of a release", name) }

func (e Entry) valid() bool {
	top, _, _ := strings.Cut(e.Path, "/")
	content := e.Sum == "" || isSum(e.Sum) && e.Target == ""
	return fs.ValidPath(e.Path) && e.Path != "." && !slices.Contains(Reserved, top) && content && e.Size >= 0 && e.Mode == e.Mode.Perm()
}

// isSum is no regexp, which would take most of a Check.
func isSum(text string) bool {
	for _, c := range []byte(text) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return len(text) == 2*sha256.Size
}

// Find returns the entry of a path.
func (m *Manifest) Find(name string) (e Entry, found bool) {
	i := slices.IndexFunc(m.Entries, func(e Entry) bool { return e.Path == name })
	if i < 0 {
		return e, false
	}
	return m.Entries[i], true
}

// SortEntries gives the entries the order that Scan does.
func SortEntries(entries []Entry) {
	slices.SortFunc(entries, func(a, b Entry) int { return comparePaths(a.Path, b.Path) })
}

// comparePaths puts a slash before all other bytes.
func comparePaths(a, b string) int {
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/' || b[i] != '/' && a[i] < b[i]:
			return -1
		default:
			return 1
		}
	}
	return len(a) - len(b)
}

const bufferSize = 32 << 10

// buffers are Digest's. Most files take less time to read than a new buffer takes to collect.
var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// Digest returns the sum and the size of a file's content.
func Digest(content io.Reader) (sum string, size int64, err error) {
	h := sha256.New()
	buffer := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buffer)
	size, err = io.CopyBuffer(h, struct{ io.Reader }{content}, buffer[:]) // a file's WriteTo would make its own
	return hex.EncodeToString(h.Sum(nil)), size, err
}
