package vfs

import "github.com/honeyant/honeyant"

// Opened reports whether this machine has files open in a tree, and whether any is open for
// writing. It goes by their cached attributes, so it may miss files from before the first Take.
// Pins do not count: they outlast their mounts by some seconds.
func (ow *Owners) Opened(id honeyant.TreeID) (open, writing bool) {
	for _, in := range ow.v.inodes.all() {
		if in.tree() == id && in.usedByPrograms() {
			open, writing = true, writing || in.writers.Load() > 0
		}
	}
	return open, writing
}

// Written returns the files that this machine has open for writing, except those of services.
func (ow *Owners) Written() (files []honeyant.Ino) {
	for _, in := range ow.v.inodes.all() {
		if in.writers.Load() > 0 && !ow.isService(in.tree()) {
			files = append(files, in.ino)
		}
	}
	return files
}
