// This file avoids a version for each small write by sshfs, since every copy counts in the trash
// with its whole size. Only a session's own small and recent changes get no version. Truncating
// always keeps one.

package sftp

import (
	"io/fs"
	"os"
	"slices"
	"time"
)

const (
	largeFile   = 16 << 20         // bytes from which patches share a version
	patchesFor  = 10 * time.Minute // how long they do
	mostPatched = 1 << 20          // and up to how many written bytes
)

// patchedFile is a large file of which the session has kept a version before a patch.
type patchedFile struct {
	left    fs.FileInfo // as the session last closed it
	kept    time.Time
	written int64 // since then, by the openings that have ended
}

// keepBeforePatch is keepVersion for a write.
func (f *file) keepBeforePatch(from int64) error {
	if f.old == nil || from >= f.old.size || f.old.size < largeFile {
		return f.keepVersion(from)
	}
	for _, p := range f.s.patched {
		if p.covers(f.opened) {
			f.patch = p
			return nil
		}
	}
	if err := f.keepVersion(from); err != nil {
		return err
	}
	f.s.patched = slices.DeleteFunc(f.s.patched, func(p *patchedFile) bool {
		return time.Since(p.kept) >= patchesFor || os.SameFile(p.left, f.opened)
	})
	f.patch = &patchedFile{left: f.opened, kept: time.Now()}
	f.s.patched = append(f.s.patched, f.patch)
	return nil
}

// covers reports whether a file that was opened like this needs no other version yet.
func (p *patchedFile) covers(opened fs.FileInfo) bool {
	unchanged := p.left.Size() == opened.Size() && p.left.ModTime().Equal(opened.ModTime())
	return os.SameFile(p.left, opened) && unchanged && p.written < mostPatched && time.Since(p.kept) < patchesFor
}

// noteOwnChanges lets the next opening tell whether anybody else has changed the file since.
func (f *file) noteOwnChanges() {
	if f.patch == nil {
		return
	}
	f.patch.written += f.written
	if info, err := f.f.Stat(); err == nil {
		f.patch.left = info
	}
}
