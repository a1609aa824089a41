package vfs

import (
	"errors"
	"maps"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

var errStopped = errors.New("the daemon stopped before it could store all changes")

// Abandon tells Options.OnLoss what a failed Close or Leave has left unstored. Call it if no other
// process will take that over.
func (h Handover) Abandon() {
	v := h.v
	lost := map[honeyant.Ino]session.Loss{}
	maps.Copy(lost, v.state.LoseAll(v.link.Current()))
	for _, in := range v.inodes.all() {
		in.mu.Lock()
		l := lost[in.ino]
		l.Ino, l.Bytes = in.ino, l.Bytes+in.dirtyBytes
		for _, w := range in.queue.list {
			if !w.told {
				l.Bytes += w.bytes
			}
		}
		if l.Name == "" {
			l.Dir, l.Name = in.parent, in.name
		}
		if !in.orphaned {
			lost[in.ino] = l
		}
		in.mu.Unlock()
	}
	for _, l := range lost {
		l.Err = errStopped
		v.losses.publish(l)
	}
}
