package vfs

// A close must know at once how much its lane has yet to store. So each writeback, and each file's
// closed dirty bytes, are counted in the line of exactly one lane. in.mu is held throughout.

import "github.com/honeyant/honeyant/filesystem/vfs/forecast"

// closedDirty counts the dirty bytes that a file had at its last close.
type closedDirty struct {
	lane  *lane // nil if there are none
	bytes int64
}

func (d *closedDirty) clear() {
	if d.lane == nil {
		return
	}
	d.lane.line.Remove(forecast.Load{Dirty: d.bytes})
	*d = closedDirty{}
}

// load returns what the writeback adds to its line.
func (w *writeback) load() forecast.Load {
	switch {
	case w.closed:
		return forecast.Load{Closed: w.bytes}
	case w.bytes <= maxPacked:
		return forecast.Load{Packed: w.bytes}
	}
	return forecast.Load{Streamed: w.bytes, Streams: 1}
}

// unclosed describes the bytes that do not count as closed, and returns their lane. It returns nil
// if none of them needs a store.
func unclosed(in *inode) (*lane, forecast.Close) {
	q := &in.queue
	l := q.lane
	c := forecast.Close{Dirty: max(0, in.dirtyBytes-q.closed.bytes), Guessed: q.guessed}
	if n := len(q.list); n > 0 && c.Dirty == 0 {
		l = q.list[n-1].lane.Load() // its upload may have found a newer policy
	}
	for _, w := range q.list {
		if w.closed || !w.storing.Load() || w.lane.Load() != l {
			continue
		}
		c.Started.Add(w.load(), 1)
		if w.bytes >= forecast.LargeUpload {
			c.Large = w.began
		}
	}
	if end, _ := in.unflushed(); c.Bytes() == 0 || end < minPacked {
		return nil, c
	}
	return l, c
}

// markClosed makes all uncommitted bytes count as closed.
func markClosed(in *inode) {
	q := &in.queue
	if len(in.dirty) > 0 && q.closed != (closedDirty{q.lane, in.dirtyBytes}) {
		q.lane.line.Add(forecast.Load{Dirty: in.dirtyBytes})
		q.closed.clear()
		q.closed = closedDirty{q.lane, in.dirtyBytes}
	}
	for _, w := range q.list {
		if w.closed {
			continue
		}
		line, before := w.lane.Load().line, w.load()
		w.closed = true
		line.Add(w.load())
		line.Remove(before)
	}
}
