package vfs

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/meta"
)

// Writes under an exclusive lease are acknowledged on the assumption that nobody else writes before
// they are committed: close returns early, and an append gets a fixed offset. If the lease is
// revoked during a network cut, a late commit would overwrite what others have synced since. So the
// commit names the content that it expects, and fails if that has changed. So does the commit of
// other writes once it is overdue, since their calls may have failed long ago.

// noteLeasedWrite records the expected content when bytes are buffered. in.mu is held.
func (in *inode) noteLeasedWrite() {
	if in.dirtyLeased {
		return
	}
	a, private := in.t.state.PrivateAttr(in.ino)
	if private && !slices.ContainsFunc(in.queue.list, func(w *writeback) bool { return w.leased }) {
		in.expected = meta.ContentOf(&a)
	}
	if !private && in.dirtyBytes == 0 && len(in.queue.list) == 0 {
		in.expected = meta.ContentOf(&in.attr)
		in.expected.Known = in.known
	}
	in.dirtyLeased = private
}

// expectEnd makes bytes at the end of the file count as written under the lease, which may have
// been lost while they waited for a buffer. clean says that no other bytes wait for a commit. in.mu
// is held.
func (in *inode) expectEnd(end int64, clean bool) {
	if clean && (!in.dirtyLeased || in.expected.Size != uint64(end)) {
		in.expected = meta.Content{Known: true, Size: uint64(end)}
	}
	in.dirtyLeased = true
}

// expectedBy returns the content that the commit of a batch expects. The zero value expects
// nothing.
func (in *inode) expectedBy(batch []*writeback) meta.Content {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !slices.ContainsFunc(batch, func(w *writeback) bool { return w.leased }) {
		return meta.Content{}
	}
	return in.expected
}

// noteContent updates the ledger note with which Resume detects another machine's writes. Only a
// held file needs it: for other files, close and append commit at once, and the later commit wins.
// The note is removed while this machine itself changes the content, unless that is overdue. in.mu
// is held.
func (in *inode) noteContent() {
	l := in.t.o.Ledger
	if l == nil {
		return
	}
	if len(in.queue.list) > 0 && in.expected.Known && !time.Now().Before(in.queue.list[0].due) {
		handover.To(l).Content(in.ino, handover.Content{Size: in.expected.Size, Mtime: in.expected.Mtime})
		return
	}
	var a honeyant.Attr
	wanted := len(in.dirty) > 0
	if len(in.queue.list) > 0 {
		wanted = in.queue.list[0].state != committing
	}
	if wanted = wanted && !in.settingAttr; wanted {
		a, wanted = in.t.state.PrivateAttr(in.ino)
	}
	if wanted {
		handover.To(l).Content(in.ino, handover.ContentOf(&a))
	} else {
		handover.To(l).DropContent(in.ino)
	}
}

// noteOverdue updates that note when a writeback has become overdue.
func (in *inode) noteOverdue() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.noteContent()
}

// markSettingAttr marks the start and the end of a SetAttr, for noteContent.
func (in *inode) markSettingAttr(on bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.settingAttr = on
	in.noteContent()
}
