package roundtrips

import (
	"go/ast"
	"go/types"
	"math"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The rows are the requests of FUSE. A call by name includes its lookup. A call on a descriptor
// does not include the open. A change that can take or release a lock waits for its commit.
var fileBudgets = []budget{
	// request, call, alone, cold, beside a reader
	{"Lookup", byName(stat), free, ask, free},
	{"GetAttr", onFile(fstat), free, free, free},
	{"SetAttr", byName(chmod), later, 2*ask + later, recall + commit},
	{"SetAttr, truncate", onFile(truncate), later, ask + later, recall + commit},
	{"Readlink", byName(readlink), free, ask, free},
	{"StatFs", byName(statfs), verify, verify, verify},

	{"Create", byName(create), later, 2*ask + later, commit},
	{"Create, exclusive", byName(createExclusive), commit, ask + commit, commit},
	{"Tmpfile", byName(tmpfile), later, ask + later, commit},
	{"Mknod", byName(mkfifo), commit, ask + commit, commit},
	{"Mkdir", byName(mkdir), commit, ask + commit, commit},
	{"Symlink", byName(symlink), commit, ask + commit, commit},
	{"Link", byName(link), commit, 2*ask + commit, recall + commit},
	{"Rename", byName(rename), commit, 2*ask + commit, recall + commit},
	{"Unlink", byName(unlink), commit, ask + commit, recall + commit},
	{"Rmdir", byName(rmdir), commit, ask + commit, recall + commit},

	{"GetXAttr", byName(getxattr), free, ask, free},
	{"ListXAttr", byName(listxattr), free, ask, free},
	{"SetXAttr", byName(setxattr), later, 2*ask + later, recall + commit},
	{"RemoveXAttr", byName(removexattr), later, 2*ask + later, recall + commit},

	{"OpenDir", byName(opendir), free, free, free},
	{"ReleaseDir", byName(opendir), free, free, free},
	{"ReadDir", byName(readdir), free, ask, free},
	{"ReadDirPlus", byName(readdirplus), free, ask, free},
	{"FsyncDir", byName(createAndSyncDir), commit, ask + commit, commit},

	{"Open", byName(openAndClose), free, ask, free},
	{"Read", onFile(read), download, download, download},
	{"Lseek", onFile(seekHole), free, free, free},
	{"Write", onFile(write), send + later, send + later, send + later},
	{"Write, append", onFile(appendBytes), send + later, upload + commit, upload + recall + commit},
	{"Flush", onFile(writeAndClose), send + later, upload + commit, upload + recall + commit},
	{"Release", onFile((*file).close), free, free, free},
	{"Fsync", onFile(writeAndSync), upload + commit, upload + commit, upload + recall + commit},
	{"Fallocate", onFile(allocate), later, ask + later, recall + commit},
	{"Fallocate, punch", onFile(punch), commit, commit, recall + commit}, // the leader frees extents
	{"CopyFileRange", copyLarge, commit, commit, recall + commit},        // and shares them

	{"GetLk", onFile(testLock), free, verify, verify},
	{"GetLk, again", testLockAgain, free, free, verify}, // the reader has ended the lease that answered
	{"SetLk", onFile(tryLock), commit, commit, commit},
	{"SetLk, unlock", unlock, commit, commit, commit},
	{"SetLk, nothing to unlock", onFile(unlockAll), free, free, free},
	{"SetLkw", onFile(awaitLock), commit, commit, commit},
}

var files = door{
	budgets: fileBudgets,
	above: map[string]cost{
		"Tmpfile: alone": commit,
		"Tmpfile: cold":  ask + commit,
	},
	fill: func(p thread, _ string) {
		p.mkdirAll("empty")
		p.symlink("link")
		p.create("file", smallSize)
		p.setXattr(p.stat("file").Ino, attribute)
	},
	read: func(p thread) func() {
		p.listLong(".")
		f := p.open("file", syscall.O_RDONLY)
		f.pread(0, whole)
		return f.close
	},
	change: func(p thread) { p.changeBeside("file") },
}

func TestFileBudgets(t *testing.T) { files.check(t) }

func TestEveryFileCallHasABudget(t *testing.T) {
	requests := []string{"ReleaseDir"} // the only one without a channel that cancels it
	inspect(t, "../../filesystem/fuse/*.go", func(n ast.Node) {
		f, ok := n.(*ast.FuncDecl)
		if !ok || f.Recv == nil || !f.Name.IsExported() || f.Type.Params.NumFields() == 0 {
			return
		}
		if types.ExprString(f.Recv.List[0].Type) == "*FS" && types.ExprString(f.Type.Params.List[0].Type) == "<-chan struct{}" {
			requests = append(requests, f.Name.Name)
		}
	})
	files.covers(t, requests)
}

const attribute = "user.note"

func byName(call func(thread)) program {
	return func(p thread) func() { return func() { call(p) } }
}

func onFile(call func(*file)) program {
	return func(p thread) func() {
		f := p.keepOpen("file")
		return func() { call(f) }
	}
}

func stat(p thread)            { p.stat("file") }
func chmod(p thread)           { p.setAttr("file", meta.SetAttr{Valid: meta.SetMode, Mode: 0o600}) }
func create(p thread)          { p.open("new", syscall.O_WRONLY|syscall.O_CREAT).close() }
func createExclusive(p thread) { p.open("new", newFile).close() }
func mkfifo(p thread)          { p.make("new", vfs.NewNode{Mode: honeyant.ModeFifo | 0o644}) }
func mkdir(p thread)           { p.mkdirAll("new") }
func symlink(p thread)         { p.symlink("new") }
func link(p thread)            { p.link("file", "new") }
func rename(p thread)          { p.rename("file", "new") }
func unlink(p thread)          { p.remove("file") }
func rmdir(p thread)           { p.remove("empty") }
func getxattr(p thread)        { p.getXattr(p.stat("file").Ino, attribute) }
func setxattr(p thread)        { p.setXattr(p.stat("file").Ino, attribute) }
func removexattr(p thread)     { p.check(p.v.RemoveXattr(p.ctx, p.stat("file").Ino, attribute)) }
func opendir(p thread)         { p.openDir(".").Close() }
func readdir(p thread)         { p.list(".") }
func readdirplus(p thread)     { p.readDir(".", true) }
func openAndClose(p thread)    { p.open("file", syscall.O_RDWR).close() }

func fstat(f *file)    { f.getAttr(f.Ino()) }
func read(f *file)     { f.pread(0, whole) }
func seekHole(f *file) { f.seek(0, true) }
func write(f *file)    { f.pwrite(smallSize) }
func allocate(f *file) { f.check(f.Allocate(f.ctx, 0, 0, 1<<20)) }
func punch(f *file) {
	f.check(f.Allocate(f.ctx, vfs.FallocPunchHole|vfs.FallocKeepSize, 0, pageSize))
}
func tryLock(f *file)   { f.check(f.v.SetLock(f.Through(f.ctx), f.Ino(), posixLock, false)) }
func awaitLock(f *file) { f.check(f.v.SetLock(f.Through(f.ctx), f.Ino(), posixLock, true)) }

var posixLock = filelock.Lock{Kind: filelock.Posix, Write: true, Owner: processOwner, End: math.MaxInt64}

func readlink(p thread) {
	_, err := p.v.ReadLink(p.ctx, p.stat("link").Ino)
	p.check(err)
}

func statfs(p thread) {
	_, err := p.v.StatFSAt(p.ctx, p.stat(".").Ino)
	p.check(err)
}

func listxattr(p thread) {
	_, err := p.v.ListXattr(p.ctx, p.stat("file").Ino)
	p.check(err)
}

func tmpfile(p thread) {
	_, f, err := p.v.Create(p.ctx, vfs.NewNode{Parent: p.stat(".").Ino, Mode: 0o600, Unnamed: true}, vfs.OpenFlags{Write: true}, true)
	p.check(err)
	(&file{thread: p, File: f}).close()
}

func createAndSyncDir(p thread) {
	create(p)
	p.syncDir(".")
}

func truncate(f *file) {
	_, err := f.v.SetAttr(f.Through(f.ctx), &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetSize})
	f.check(err)
}

func appendBytes(f *file) {
	_, err := f.WriteAt(f.ctx, noise()[:smallSize], 0, vfs.WriteFlags{Append: true, By: f.kernel})
	f.check(err)
}

func writeAndClose(f *file) {
	write(f)
	f.close()
}

func writeAndSync(f *file) {
	write(f)
	f.sync()
}

func copyLarge(p thread) func() {
	p.create("large", largeSize)
	from, to := p.keepOpen("large"), p.keepOpen("file")
	return func() { from.copyTo(to, 0) }
}

func testLock(f *file) {
	_, _, err := f.v.GetLock(f.ctx, f.Ino(), posixLock)
	f.check(err)
}

func unlock(p thread) func() {
	f := p.keepOpen("file")
	tryLock(f)
	return func() { unlockAll(f) }
}

func unlockAll(f *file) { f.check(f.v.Unlock(f.Through(f.ctx), f.Ino(), posixLock)) }

func testLockAgain(p thread) func() {
	f := p.keepOpen("file")
	testLock(f)
	return func() { testLock(f) }
}
