package fuse

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/syncx"
)

// mountTables follows what all mount namespaces make of the file system with one minor device
// number. It is safe for concurrent use.
type mountTables struct {
	minor uint32

	mu      sync.Mutex // guards what follows; held while the tables are read
	watcher *proc.Watcher
	last    *mountUse
	read    syncx.Instant // 0 if last is in doubt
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
		t.last, t.read = readMountUse(t.minor), syncx.NowInstant()
	}
	return t.last
}

// quickly reads the tables only if they are known to have changed, and reports whether it did.
func (t *mountTables) quickly() (use *mountUse, read bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	changed, _ := t.watcher.Changed()
	if read = changed || t.last == nil; read {
		t.last, t.read = readMountUse(t.minor), syncx.NowInstant()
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
	lines   int
	partial bool // a table may be missing

	files    map[honeyant.Ino]bool // the roots of bind mounts, other than directories
	hidden   map[string]bool       // the paths of roots whose inodes cannot be seen
	nameless bool                  // such a root has no path any more
}

func readMountUse(minor uint32) *mountUse {
	found, err := proc.MountsOf(minor)
	u := &mountUse{lines: found.Lines, partial: err != nil, files: map[honeyant.Ino]bool{}, hidden: map[string]bool{}}
	for _, m := range found.Mounts {
		if m.Root != "/" {
			u.addBind(m)
		}
	}
	return u
}

func (u *mountUse) addBind(m proc.Mount) {
	switch ino, mode, ok := m.RootInode(); {
	case !ok && strings.HasSuffix(m.Root, "//deleted"):
		u.nameless = true
	case !ok:
		u.hidden[m.Root] = true
	case mode&honeyant.ModeType != honeyant.ModeDir:
		u.files[honeyant.Ino(ino)] = true
	}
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
