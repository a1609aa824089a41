package fuse

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/util/instant"
)

// mountTables follows what all mount namespaces make of the file system with one minor device
// number. It is safe for concurrent use.
type mountTables struct {
	minor uint32

	mu      sync.Mutex // guards what follows; held while the tables are read
	watcher *proc.Watcher
	last    *mountUse
	read    instant.Time // 0 if last is in doubt
}

// tablesLast is how long a reading counts if the watcher sees no change. It misses some moves.
const tablesLast = 5 * time.Second

func newMountTables(minor uint32) *mountTables {
	return &mountTables{minor: minor, watcher: proc.WatchMounts()}
}

func (t *mountTables) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.watcher.Close()
}

// current reads the tables, unless they are known to be unchanged.
func (t *mountTables) current() *mountUse {
	t.mu.Lock()
	defer t.mu.Unlock()
	if changed, all := t.watcher.Changed(); changed || !all || t.read == 0 || t.read.Age() > tablesLast {
		t.last, t.read = readMountUse(t.minor), instant.Now()
	}
	return t.last
}

// quickly reads the tables only if they are known to have changed, and reports whether it did.
func (t *mountTables) quickly() (use *mountUse, read bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	changed, _ := t.watcher.Changed()
	if read = changed || t.last == nil; read {
		t.last, t.read = readMountUse(t.minor), instant.Now()
	}
	return t.last, read
}

// distrust makes current read the tables again.
func (t *mountTables) distrust() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.read = 0
}

// mountUse is one reading of all mount tables. It never changes.
type mountUse struct {
	lines    int
	partial  bool // a table may be missing
	confined bool // a PID namespace hides some processes

	covered        bool // something is mounted inside
	bound          bool // a part is bound elsewhere
	overlays       bool // there is an overlayfs
	overlaysInside bool // and it may have layers inside

	files    map[honeyant.Ino]bool // the roots of bind mounts, other than directories
	hidden   map[string]bool       // the paths of roots whose inodes cannot be seen
	nameless bool                  // such a root has no path any more
}

func readMountUse(minor uint32) *mountUse {
	found, err := proc.MountsOf(minor)
	u := &mountUse{lines: found.Lines, confined: !proc.SeesAllProcesses(), covered: len(found.Inside) > 0, files: map[honeyant.Ino]bool{}, hidden: map[string]bool{}}
	var points, layers []string
	for _, m := range found.Mounts {
		if points = append(points, m.Point); m.Root != "/" {
			u.addBind(m)
		}
	}
	for _, m := range found.Overlays {
		layers = append(layers, layersOf(m)...)
	}
	u.partial, u.overlays, u.overlaysInside = err != nil, len(layers) > 0, anyBelow(layers, points)
	return u
}

func (u *mountUse) addBind(m proc.Mount) {
	u.bound = true
	switch ino, mode, ok := m.RootInode(); {
	case !ok && strings.HasSuffix(m.Root, "//deleted"):
		u.nameless = true
	case !ok:
		u.hidden[m.Root] = true
	case mode&honeyant.ModeType != honeyant.ModeDir:
		u.files[honeyant.Ino(ino)] = true
	}
}

// below reports whether expiring the names could harm a mount inside. In doubt it is true.
//
//   - The next lookup of an expired name detaches all that is mounted under it.
//   - An overlayfs keeps its layers' names for as long as it is mounted, and returns ESTALE once
//     one has expired. layered means that an overlayfs has been seen using the file system.
func (u *mountUse) below(layered bool) bool {
	return u.partial || u.confined || u.covered || u.overlaysInside || u.overlays && layered
}

// layersOf lists the directories of an overlayfs, as given in its mount options.
func layersOf(m proc.Mount) (dirs []string) {
	for option := range strings.SplitSeq(m.Options, ",") {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "lowerdir", "lowerdir+", "datadir+":
			dirs = append(dirs, strings.Split(value, ":")...)
		case "upperdir":
			dirs = append(dirs, value)
		}
	}
	// "::" precedes data-only layers.
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == "" })
}

// anyBelow reports whether any of dirs may be at or below one of the mount points. A relative path
// may always be, since its base is unknown.
func anyBelow(dirs, points []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return !filepath.IsAbs(dir) || slices.ContainsFunc(points, func(point string) bool {
			return dir == point || strings.HasPrefix(dir, strings.TrimSuffix(point, "/")+"/")
		})
	})
}

// deviceOf returns the minor device number of the mount at path, without accessing the mount.
func deviceOf(path string) (uint32, error) {
	e, ok, err := topmost(path)
	switch {
	case err != nil:
		return 0, err
	case !ok || !ours(e):
		return 0, fmt.Errorf("mounted, but /proc/self/mountinfo does not show it at %s", strconv.Quote(path))
	}
	return e.Minor, nil
}
