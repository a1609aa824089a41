package volume

import "github.com/honeyant/honeyant"

// Opened reports whether this machine has files open in a tree, and whether any is open for
// writing. It goes by their cached attributes, so it may miss files from before the first Take.
func (ow *Owners) Opened(id honeyant.TreeID) (open, writing bool) {
	for _, in := range ow.v.inodes.all() {
		if in.tree() == id && ow.v.inodes.isOpen(in.ino) {
			open, writing = true, writing || in.writers.Load() > 0
		}
	}
	return open, writing
}
