package fuse

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
)

const helperThread = 1<<30 + 7

// withHelper marks a thread as an earlier daemon would have. Closing mark ends that thread.
func withHelper(t *testing.T, fs *FS) (served front, mark *os.File) {
	path := filepath.Join(t.TempDir(), "marks")
	mark, err := os.Create(path)
	if err == nil {
		err = unix.FcntlFlock(mark.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Start: helperThread, Len: 1})
	}
	shared, err2 := os.Open(path)
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	t.Cleanup(func() { _, _ = mark.Close(), shared.Close() })
	fs.echo = &echoer{fs: fs, marks: inotify.NewMarks(shared), tracker: inotify.NewTracker(inotify.Options{})}
	return front{fs, fs.echo, fs.echo.tracker}, mark
}

func TestNoRequestOfAHelperChangesAnything(t *testing.T) {
	f := newSharedFile(t)
	served, mark := withHelper(t, f.fs)
	file, root := f.header(helperThread), f.header(helperThread)
	root.NodeId = uint64(honeyant.RootIno)
	var entry gofuse.EntryOut
	requests := func() []gofuse.Status {
		return []gofuse.Status{
			served.Mknod(nil, &gofuse.MknodIn{InHeader: root, Mode: honeyant.ModeFile}, "new", &entry),
			served.Mkdir(nil, &gofuse.MkdirIn{InHeader: root}, "new", &entry),
			served.Unlink(nil, &root, "f"),
			served.Rmdir(nil, &root, "f"),
			served.Rename(nil, &gofuse.RenameIn{InHeader: root, Newdir: root.NodeId}, "f", "new"),
			served.SetAttr(nil, &gofuse.SetAttrIn{SetAttrInCommon: gofuse.SetAttrInCommon{InHeader: file}}, new(gofuse.AttrOut)),
			served.RemoveXAttr(nil, &file, inotify.Xattr),
			served.Open(nil, &gofuse.OpenIn{InHeader: file, Flags: syscall.O_WRONLY}, new(gofuse.OpenOut)),
		}
	}
	// The second script has seen no lookup, so the kernel's dentry may be that of the real file.
	unlink := &script{Step: inotify.Step{Op: inotify.Unlink, Dir: honeyant.RootIno, Name: []byte("f"), Ino: phantomIno}, thread: helperThread, pretends: true, shown: true}
	for _, s := range []*script{nil, unlink} {
		served.e.script.Store(s)
		for i, status := range requests() {
			if status != refused {
				t.Errorf("request %d: %v", i, status)
			}
		}
	}
	if s := served.Lookup(nil, &root, "f", &entry); !s.Ok() || entry.NodeId&phantomNode == 0 || entry.EntryTimeout() != 0 {
		t.Errorf("the helper finds %v, %v", entry, s)
	}
	if s := served.Unlink(nil, &root, "f"); !s.Ok() {
		t.Error(s)
	}
	served.e.script.Store(nil)
	if s := served.Lookup(nil, &root, "f", &entry); s != notNow {
		t.Errorf("a lookup without a script: %v", s)
	}
	_ = mark.Close() // a program may now get the thread's number
	if s := served.Lookup(nil, &root, "f", &entry); !s.Ok() || entry.NodeId != f.node {
		t.Errorf("a program finds %v, %v", entry, s)
	}
}

// The kernel would cut the file back to the size in the helper's reply.
func TestNoNewerSizeOvertakesAnEcho(t *testing.T) {
	for _, firstOpen := range []bool{false, true} {
		f := newSharedFile(t)
		served, _ := withHelper(t, f.fs)
		if firstOpen {
			f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: f.fh})
		}
		f.writeElsewhere(0)
		s := &script{Step: inotify.Step{Op: inotify.Modify, Ino: honeyant.Ino(f.node)}, thread: helperThread, over: make(chan struct{})}
		served.e.script.Store(s)
		var out gofuse.AttrOut
		in := &gofuse.SetAttrIn{SetAttrInCommon: gofuse.SetAttrInCommon{InHeader: f.header(helperThread), Valid: gofuse.FATTR_MTIME}}
		if status := served.SetAttr(nil, in, &out); !status.Ok() || out.Size != 10 || out.Mtime == 0 || out.Timeout() != 0 {
			t.Fatalf("the helper gets %v, %v", out, status)
		}
		f.writeElsewhere(10)
		replied := make(chan struct{})
		go func() {
			defer close(replied)
			if firstOpen {
				served.Open(nil, &gofuse.OpenIn{InHeader: f.header(0)}, new(gofuse.OpenOut))
			} else {
				f.revalidate(0)
			}
		}()
		began := time.Now()
		select {
		case <-replied:
			if time.Since(began) < kernelcache.NotifyDeadline {
				t.Errorf("first open %v: a reply came before the echo had ended", firstOpen)
			}
		case <-time.After(50 * time.Millisecond):
		}
		close(s.over)
		<-replied
	}
}

// A first open waits for the helper's SETATTR, which must not wait for that open in turn.
func TestEchoDoesNotWaitForTheOpenThatItHoldsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFile(t)
		served, _ := withHelper(t, f.fs)
		f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: f.fh})
		f.writeElsewhere(0)
		s := &script{Step: inotify.Step{Op: inotify.Modify, Ino: honeyant.Ino(f.node)}, thread: helperThread, over: make(chan struct{})}
		s.sizing.Store(true) // as while the SETATTR fetches the attributes
		served.e.script.Store(s)
		go f.fs.Open(nil, &gofuse.OpenIn{InHeader: f.header(0)}, new(gofuse.OpenOut))
		synctest.Wait()
		began := time.Now()
		in := &gofuse.SetAttrIn{SetAttrInCommon: gofuse.SetAttrInCommon{InHeader: f.header(helperThread), Valid: gofuse.FATTR_MTIME}}
		if status := served.SetAttr(nil, in, new(gofuse.AttrOut)); status != tryAgain || time.Since(began) >= echoDeadline {
			t.Errorf("the helper gets %v after %v", status, time.Since(began))
		}
		close(s.over)
		synctest.Wait()
	})
}

// The kernel would fail the lookup with ESTALE while the helper has the mutex for renames.
func TestAMovedDirectoryWaitsForARenameBetweenDirectories(t *testing.T) {
	f := newSharedFile(t)
	served, _ := withHelper(t, f.fs)
	root := f.header(0)
	root.NodeId = uint64(honeyant.RootIno)
	var entry gofuse.EntryOut
	if s := served.Mkdir(nil, &gofuse.MkdirIn{InHeader: root}, "d", &entry); !s.Ok() {
		t.Fatal(s)
	}
	served.e.script.Store(&script{Step: inotify.Step{Op: inotify.Rename, Dir: limboNode, ToDir: honeyant.RootIno}})
	if served.Lookup(nil, &root, "d", &entry); served.e.yielded.Load() != 0 {
		t.Error("a directory that has not moved holds up echoes")
	}
	f.fs.names.tell(honeyant.Ino(entry.NodeId), honeyant.RootIno, "before")
	began := time.Now()
	if s := served.Lookup(nil, &root, "d", &entry); !s.Ok() || time.Since(began) < yieldFor || served.e.yielded.Load() == 0 {
		t.Errorf("%v after %v", s, time.Since(began))
	}
}
