package vfs

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
)

// A program whose late name has lost to another machine's is fenced. It is barred first, so that it
// buffers no more bytes. Those that it has written since it took the name then go to copies.

// loseNames is metacache.Options.LoseNames.
func (v *Volume) loseNames(changes []fence.Authors) bool {
	processes, files := v.fences.LoseNames(changes)
	if len(processes) == 0 {
		return false
	}
	v.o.Log.Error("programs lost a name to another machine; their changes get EIO until they end", "processes", processes)
	if len(files) > 0 {
		slices.Sort(files)
		v.bg.start(func() { v.state.Invalidate(slices.Compact(files), metacache.ChangedRemotely) })
	}
	return true
}

// setLosersAside is metacache.Options.SetLosersAside.
func (v *Volume) setLosersAside() {
	for _, in := range v.inodes.written() {
		in.mu.Lock()
		lost := v.fences.LoserWrote(in.ino, in.authors) && !in.allAside()
		in.mu.Unlock()
		if lost {
			err := honeyant.E("volume.Flush", honeyant.Unavailable, in.object(), metacache.ErrNameLost)
			v.writer.setAside(Loss{Ino: in.ino, Err: err}, v.state.CopyOf(in.ino))
		}
	}
}

// allAside reports whether all uncommitted bytes go to a copy already. in.mu is held.
func (in *inode) allAside() bool {
	return len(in.dirty) == 0 && !slices.ContainsFunc(in.queue.list, func(w *writeback) bool { return w.copy == nil })
}

// Revived changes its answer each time that the removal of a directory is undone.
func (o Observer) Revived(dir honeyant.Ino) bool { return o.state.Revived(dir) }
