package meta

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant"

	"github.com/honeyant/honeyant/meta/record"
)

// isContainerVolume reports whether a directory has a volume's marker. It involves no lease.
func (ts trees) isContainerVolume(dir honeyant.Ino) bool {
	_, marked, err := ts.tx.reader().Get(record.XattrKey(ts.v, dir, record.XattrVolume))
	ts.tx.fail(err)
	return marked
}

// inContainerVolume reports whether a directory is a container's volume, or lies in one.
func (ts trees) inContainerVolume(dir honeyant.Ino) bool {
	i, ok := ts.peek(dir)
	if !ok {
		return false
	}
	for up := range ts.tx.ancestors(ts.v, i) {
		if up.Marks&record.MarkXattr != 0 && ts.isContainerVolume(up.Attr.Ino) {
			return true
		}
	}
	return false
}

// idleTrees is how many released trees there may be before those of volumes are dropped. Each take
// and each release sends all trees to every machine.
const idleTrees = 200

// dropIdle makes room for a new tree, and returns the trees that stay. A released volume that keeps
// nobody out has its tree only to spare its next owner the marking. So those that were taken
// longest ago go: two for each new tree, until few are left.
func (ts trees) dropIdle(all []tree) []tree {
	idle := slices.DeleteFunc(slices.Clone(all), func(t tree) bool { return t.Node != 0 || len(t.Out) > 0 })
	slices.SortFunc(idle, func(a, b tree) int { return cmp.Compare(a.Epoch, b.Epoch) })
	spare := min(2, max(len(idle)-idleTrees, len(all)+1-maxTrees))
	for _, t := range idle {
		if spare <= 0 {
			break
		}
		if ts.isContainerVolume(t.Dir) {
			ts.drop(t.id)
			all = slices.DeleteFunc(all, func(other tree) bool { return other.id == t.id })
			spare--
		}
	}
	return all
}
