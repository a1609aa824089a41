package vfs

import "github.com/honeyant/honeyant"

// Epoch returns a number that stays the same as long as all known changes to the file are writes
// through cache. It returns 0 if the last write did not go through cache. Numbers are comparable
// only while the file stays open.
func (f *File) Epoch(cache any) uint64 {
	in := f.in
	in.mu.Lock()
	defer in.mu.Unlock()
	in.noteVersion()
	if in.changes.cache != cache {
		return 0
	}
	return in.changes.number
}

// Content is the newest state of a file that this volume knows. Later reads return that state or a
// newer one.
type Content struct {
	// Changes rises with each change, except for writes by the calling front end. Values are
	// comparable only while the file stays open.
	Changes uint64
	Size    uint64
	Mtime   honeyant.Time
	// Tentative means that the newest version counts as that of this volume's commit, whose reply
	// has not arrived. If it is another machine's, Changes rises then.
	Tentative bool
}

// Content returns the file's state, from which the front end identified by by (WriteFlags.By) can
// tell whether its cache is current.
func (f *File) Content(by any) Content {
	in := f.in
	in.mu.Lock()
	defer in.mu.Unlock()
	in.noteVersion()
	e, a := &in.changes, in.merged(in.attr)
	changes := e.number - e.switches + e.writes - e.writesBy[by]
	return Content{Changes: changes, Size: a.Size, Mtime: a.Mtime, Tentative: in.attr.Version != e.version}
}

// Current reports whether Content needs no GetAttr first: the file is held exclusively, and has not
// changed since its state was cached.
func (f *File) Current() bool {
	f.in.mu.Lock()
	defer f.in.mu.Unlock()
	return f.in.current()
}

// Private reports whether no other machine uses the file.
func (f *File) Private() bool { return f.v.state.Private(f.in.ino) }
