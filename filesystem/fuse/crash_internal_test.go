package fuse

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/filelock"
)

// A program makes random calls. For each record that the daemon writes meanwhile, the calls are
// made once more, and the daemon crashes after that record: at once with even seeds, and just
// before the next record with odd ones. Its successor resumes from a copy of the shared memory, and
// the program must notice nothing. Every third successor crashes too. With half of the seeds, a
// file has a sync log.
func TestCrashAfterEveryRecord(t *testing.T) {
	seeds := 2
	if n, err := strconv.Atoi(os.Getenv("HONEYANT_CRASH_SEEDS")); err == nil {
		seeds = n
	}
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			var replays int64
			records := crashAfterEveryRecord(t, seed, func(p *program) error {
				defer func() { replays += vfstest.SyncLogsOf(p.m.c).Replays.Load() }()
				return p.run(withSyncLog(seed))
			})
			if withSyncLog(seed) && replays == 0 {
				t.Error("no crash has left a sync log to replay")
			}
			if t.Logf("%d records", records); records < programSteps/2 && !t.Failed() {
				t.Error("the calls write too few records to show anything")
			}
		})
	}
}

// The close of a tiny file moves its bytes from a buffer into the journal.
func TestCrashWhileTinyFilesAreClosed(t *testing.T) {
	saveFiles := func(p *program) error {
		err := p.makeHome()
		for n := 0; err == nil && n < 3; n++ {
			if err = p.create(fmt.Sprint("n", n)); err == nil {
				h := p.open[0]
				err = errors.Join(p.write(h, 0, vfstest.Bytes(1+n*255, uint64(n)), 0), p.close(h))
			}
		}
		p.m.daemon().ledger.Watch(nil)
		return errors.Join(err, p.compare())
	}
	for seed := range uint64(2) {
		if records := crashAfterEveryRecord(t, seed, saveFiles); records < 15 {
			t.Errorf("three files wrote only %d records", records)
		}
	}
}

// An allocation is a record in the journal, or zeros behind dirty bytes.
func TestCrashWhileSpaceIsAllocated(t *testing.T) {
	allocateAndWrite := func(p *program) error {
		err := errors.Join(p.makeHome(), p.create("f"))
		f := p.open[0]
		for n := 0; err == nil && n < 3; n++ {
			end := len(f.data)
			err = errors.Join(p.allocate(f, end, 5000), p.write(f, end, vfstest.Bytes(4000, uint64(n)), 0), p.allocate(f, 0, 1))
		}
		err = errors.Join(err, p.allocate(f, len(f.data)+1, 1))
		p.m.daemon().ledger.Watch(nil)
		return errors.Join(err, p.compare())
	}
	for seed := range uint64(2) {
		if records := crashAfterEveryRecord(t, seed, allocateAndWrite); records < 15 {
			t.Errorf("the calls wrote only %d records", records)
		}
	}
}

// The next daemon trusts a record which says that the leader has the same locks.
func TestCrashWhileLocksChange(t *testing.T) {
	lockTwice := func(p *program) error {
		if err := errors.Join(p.makeHome(), p.create("f")); err != nil {
			return err
		}
		f := p.open[0]
		posix := func(typ uint32, at uint64) error {
			return p.m.send(f.ino, func(fs *FS, h gofuse.InHeader) gofuse.Status {
				return fs.SetLk(nil, &gofuse.LkIn{InHeader: h, Fh: f.fh, Owner: programOwner, Lk: gofuse.FileLock{Start: at, End: at, Typ: typ}})
			})
		}
		err := errors.Join(posix(syscall.F_WRLCK, 0), p.lookElsewhere("f"), posix(syscall.F_WRLCK, 2), posix(syscall.F_WRLCK, 4), posix(syscall.F_UNLCK, 2))
		p.m.daemon().ledger.Watch(nil)
		time.Sleep(time.Second)
		for at, want := range []bool{false, true, true, true, false} {
			free, _, e := p.m.other.GetLock(context.Background(), f.ino, filelock.Lock{Kind: filelock.Posix, Write: true, Start: uint64(at), End: uint64(at)})
			if e != nil || free != want {
				err = errors.Join(err, fmt.Errorf("byte %d is free: %v, %v", at, free, e))
			}
		}
		return err
	}
	for seed := range uint64(4) {
		if records := crashAfterEveryRecord(t, seed, lockTwice); records < 15 {
			t.Errorf("the locks wrote only %d records", records)
		}
	}
}

// SQLite's rollback journals pass a sync log on, and the leader hears of that later.
func TestCrashWhileJournalsPassALog(t *testing.T) {
	seeds := []uint64{0, 3}
	if testing.Short() {
		seeds = seeds[:1]
	}
	for _, seed := range seeds {
		var replays int64
		crashAfterEveryRecord(t, seed, func(p *program) error {
			defer func() { replays += vfstest.SyncLogsOf(p.m.c).Replays.Load() }()
			err := p.makeDatabase()
			for n := 0; err == nil && n < 4 && len(p.m.daemons) == 1; n++ {
				if err = p.create("db-journal"); err == nil {
					j := p.open[1]
					err = errors.Join(p.commit(j, 2), p.commit(p.open[0], 1), p.close(j), p.remove("db-journal"))
				}
			}
			p.m.daemon().ledger.Watch(nil)
			return errors.Join(err, p.compare())
		})
		if replays == 0 {
			t.Error("no crash has left a sync log to replay")
		}
	}
}

func withSyncLog(seed uint64) bool { return seed%4 == 0 || seed%4 == 3 }

// crashAfterEveryRecord returns the number of records that the calls of run write.
func crashAfterEveryRecord(t *testing.T, seed uint64, run func(*program) error) (records int) {
	late := seed%2 == 1
	for crashed := true; crashed && !t.Failed(); {
		records++
		crashes := []crashPoint{{records, late}}
		if records%3 == 0 {
			crashes = append(crashes, crashPoint{1 + records/3%12, late})
		}
		synctest.Test(t, func(t *testing.T) {
			p := newProgram(newSimMachineWith(t, &simSetup{writeMemory: 1 << 20, level: wire.Newest}, crashes...), seed)
			if err := run(p); err != nil {
				t.Errorf("crashes at %+v: %v\nthe calls: %q", crashes, err, p.calls)
			}
			crashed = len(p.m.daemons) > 1
		})
	}
	return records
}

const programSteps = 40

// modelFile is a file or directory as the program knows it.
type modelFile struct {
	ino  honeyant.Ino
	dir  bool
	data []byte
}

// modelHandle is an open file. A file has one at most.
type modelHandle struct {
	*modelFile
	fh     uint64
	locked bool
}

// program works in one directory, and keeps a model of it.
type program struct {
	m     *simMachine
	r     *rand.Rand
	calls []string

	home  honeyant.Ino
	names map[string]*modelFile
	open  []*modelHandle
	dirs  []uint64 // handles of home
}

func newProgram(m *simMachine, seed uint64) *program {
	return &program{m: m, r: rand.New(rand.NewPCG(seed, 1)), home: honeyant.RootIno, names: map[string]*modelFile{}}
}

func (p *program) makeHome() error {
	err := p.mkdir("home")
	p.home = p.names["home"].ino
	clear(p.names)
	return err
}

// makeDatabase opens home/db, and syncs it until it has a sync log.
func (p *program) makeDatabase() error {
	if err := errors.Join(p.makeHome(), p.create("db")); err != nil {
		return err
	}
	return p.commit(p.open[0], 6)
}

// commit writes and syncs n times.
func (p *program) commit(f *modelHandle, n int) (err error) {
	for ; err == nil && n > 0; n-- {
		err = errors.Join(p.write(f, p.r.IntN(len(f.data)+1), vfstest.Bytes(600, p.r.Uint64()), 0), p.fsync(f))
	}
	return err
}

// run makes calls until the daemon has crashed, and compares with the model.
func (p *program) run(syncLog bool) error {
	begin := p.makeHome
	if syncLog {
		begin = p.makeDatabase
	}
	if err := begin(); err != nil {
		return err
	}
	for step := 0; step < programSteps && len(p.m.daemons) == 1; step++ {
		if err := p.step(fmt.Sprint("n", step)); err != nil {
			return err
		}
	}
	p.m.daemon().ledger.Watch(nil)
	return p.compare()
}

func (p *program) note(call ...any) {
	p.calls = append(p.calls, strings.TrimSpace(fmt.Sprintln(call...)))
}

// step makes one call. name is unused so far.
func (p *program) step(name string) error {
	names := slices.Sorted(maps.Keys(p.names))
	k := p.r.IntN(24)
	switch {
	case k < 3 || len(p.open) == 0 || len(names) == 0:
		return p.create(name)
	case k < 4:
		return p.create("")
	case k < 5:
		return p.mkdir(name)
	case k < 6:
		return p.openDir()
	case k < 8:
		return p.rename(names[p.r.IntN(len(names))], name)
	case k < 9:
		return p.remove(names[p.r.IntN(len(names))])
	case k < 11:
		return p.pause(time.Duration(p.r.IntN(2000)) * time.Millisecond)
	case k < 12:
		return p.lookElsewhere(names[p.r.IntN(len(names))])
	}
	h := p.open[p.r.IntN(len(p.open))]
	size := 1 + p.r.IntN([]int{100, 5000, 70_000}[p.r.IntN(3)])
	switch {
	case k < 15:
		return p.write(h, p.r.IntN(len(h.data)+100), vfstest.Bytes(size, p.r.Uint64()), 0)
	case k < 18:
		return p.write(h, len(h.data), vfstest.Bytes(size, p.r.Uint64()), syscall.O_APPEND)
	case k < 19:
		return p.truncate(h, size)
	case k < 21:
		return p.toggleLock(h)
	case k < 22:
		return p.fsync(h)
	}
	return p.close(h)
}

// create makes and opens a file; without a name, as O_TMPFILE does.
func (p *program) create(name string) error {
	p.note("create", name)
	out, err := request(p.m, p.home, func(fs *FS, h gofuse.InHeader) (out gofuse.CreateOut, s gofuse.Status) {
		in := gofuse.CreateIn{InHeader: h, Flags: syscall.O_RDWR | syscall.O_CREAT | syscall.O_EXCL, Mode: 0o644}
		if name == "" {
			s = fs.Tmpfile(nil, &in, &out)
		} else {
			s = fs.Create(nil, &in, name, &out)
		}
		return out, s
	})
	f := &modelFile{ino: honeyant.Ino(out.NodeId)}
	p.open = append(p.open, &modelHandle{modelFile: f, fh: out.Fh})
	if name != "" {
		p.names[name] = f
	}
	return err
}

func (p *program) mkdir(name string) error {
	p.note("mkdir", name)
	out, err := request(p.m, p.home, func(fs *FS, h gofuse.InHeader) (out gofuse.EntryOut, s gofuse.Status) {
		s = fs.Mkdir(nil, &gofuse.MkdirIn{InHeader: h, Mode: 0o755}, name, &out)
		return out, s
	})
	p.names[name] = &modelFile{ino: honeyant.Ino(out.NodeId), dir: true}
	return err
}

func (p *program) openDir() error {
	p.note("opendir")
	out, err := request(p.m, p.home, func(fs *FS, h gofuse.InHeader) (out gofuse.OpenOut, s gofuse.Status) {
		s = fs.OpenDir(nil, &gofuse.OpenIn{InHeader: h}, &out)
		return out, s
	})
	p.dirs = append(p.dirs, out.Fh)
	return err
}

func (p *program) rename(from, to string) error {
	p.note("rename", from, to)
	p.names[to] = p.names[from]
	delete(p.names, from)
	return p.m.send(p.home, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		return fs.Rename(nil, &gofuse.RenameIn{InHeader: h, Newdir: h.NodeId}, from, to)
	})
}

func (p *program) remove(name string) error {
	p.note("remove", name)
	dir := p.names[name].dir
	delete(p.names, name)
	return p.m.send(p.home, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		if dir {
			return fs.Rmdir(nil, &h, name)
		}
		return fs.Unlink(nil, &h, name)
	})
}

// pause lets the daemon flush in the background.
func (p *program) pause(d time.Duration) error {
	p.note("pause", d)
	return p.m.send(p.home, func(*FS, gofuse.InHeader) gofuse.Status {
		time.Sleep(d)
		return gofuse.OK
	})
}

// lookElsewhere makes the other machine recall leases, so that later changes go to the leader.
func (p *program) lookElsewhere(name string) error {
	p.note("look elsewhere", name)
	return p.m.send(p.home, func(*FS, gofuse.InHeader) gofuse.Status {
		_, err := vfstest.OverVolume(p.m.other).Stat("home/" + name)
		return status(err)
	})
}

func (f *modelFile) grow(size int) {
	f.data = append(f.data, make([]byte, max(0, size-len(f.data)))...)
}

func (p *program) write(f *modelHandle, off int, data []byte, flags uint32) error {
	p.note("write", f.ino, off, len(data), flags)
	f.grow(off + len(data))
	copy(f.data[off:], data)
	n, err := request(p.m, f.ino, func(fs *FS, h gofuse.InHeader) (uint32, gofuse.Status) {
		return fs.Write(nil, &gofuse.WriteIn{InHeader: h, Fh: f.fh, Offset: uint64(off), Size: uint32(len(data)), Flags: flags}, data)
	})
	if err == nil && int(n) != len(data) {
		err = fmt.Errorf("%d of %d bytes are written", n, len(data))
	}
	return err
}

func (p *program) truncate(f *modelHandle, size int) error {
	p.note("truncate", f.ino, size)
	f.grow(size)
	f.data = f.data[:size]
	return p.m.send(f.ino, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		in := gofuse.SetAttrInCommon{InHeader: h, Valid: gofuse.FATTR_SIZE | gofuse.FATTR_FH, Fh: f.fh, Size: uint64(size)}
		return fs.SetAttr(nil, &gofuse.SetAttrIn{SetAttrInCommon: in}, new(gofuse.AttrOut))
	})
}

func (p *program) allocate(f *modelHandle, off, length int) error {
	p.note("allocate", f.ino, off, length)
	f.grow(off + length)
	return p.m.send(f.ino, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		return fs.Fallocate(nil, &gofuse.FallocateIn{InHeader: h, Fh: f.fh, Offset: uint64(off), Length: uint64(length)})
	})
}

const programOwner = 5

func (p *program) toggleLock(f *modelHandle) error {
	f.locked = !f.locked
	p.note("lock", f.ino, f.locked)
	lock := gofuse.FileLock{End: toEnd, Typ: syscall.F_UNLCK}
	if f.locked {
		lock.Typ = syscall.F_WRLCK
	}
	return p.m.send(f.ino, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		return fs.SetLk(nil, &gofuse.LkIn{InHeader: h, Fh: f.fh, Owner: programOwner, Lk: lock})
	})
}

func (p *program) fsync(f *modelHandle) error {
	p.note("fsync", f.ino)
	return p.m.send(f.ino, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		return fs.Fsync(nil, &gofuse.FsyncIn{InHeader: h, Fh: f.fh})
	})
}

func (p *program) close(f *modelHandle) error {
	p.note("close", f.ino)
	p.open = slices.DeleteFunc(p.open, func(h *modelHandle) bool { return h == f })
	return errors.Join(p.m.send(f.ino, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		return fs.Flush(nil, &gofuse.FlushIn{InHeader: h, Fh: f.fh, LockOwner: programOwner})
	}), p.m.send(f.ino, func(fs *FS, h gofuse.InHeader) gofuse.Status {
		fs.Release(nil, &gofuse.ReleaseIn{InHeader: h, Fh: f.fh})
		return gofuse.OK
	}))
}

// compare checks the open files on this machine, and the locks, names and data on the other.
func (p *program) compare() error {
	fs := p.m.daemon().fs
	if n := len(fs.files.open); n != len(p.open) {
		return fmt.Errorf("the daemon has %d files open, the program %d", n, len(p.open))
	}
	for _, fh := range p.dirs {
		if s := fs.FsyncDir(nil, &gofuse.FsyncIn{Fh: fh}); s != gofuse.OK {
			return fmt.Errorf("fsync of an open directory: %v", s)
		}
	}
	for _, f := range slices.Clone(p.open) {
		if err := p.compareOpen(fs, f); err != nil {
			return fmt.Errorf("open file %d: %w", f.ino, err)
		}
	}
	other := vfstest.OverVolume(p.m.other)
	names, err := other.ReadDir("home")
	if slices.Sort(names); err != nil || !slices.Equal(names, slices.Sorted(maps.Keys(p.names))) {
		return fmt.Errorf("the directory has %v, %v", names, err)
	}
	for name, f := range p.names {
		if err := compareNamed(other, "home/"+name, f); err != nil {
			return fmt.Errorf("%s on the other machine: %w", name, err)
		}
	}
	return nil
}

// compareOpen checks a file's data and lock. It then syncs and closes it, which ends the lock.
func (p *program) compareOpen(fs *FS, f *modelHandle) error {
	buf := make([]byte, len(f.data)+1)
	r, s := fs.Read(nil, &gofuse.ReadIn{InHeader: gofuse.InHeader{NodeId: uint64(f.ino)}, Fh: f.fh, Size: uint32(len(buf))}, buf)
	if s != gofuse.OK {
		return fmt.Errorf("read: %v", s)
	}
	if got, _ := r.Bytes(buf); !bytes.Equal(got, f.data) {
		return fmt.Errorf("its %d bytes are not the %d that were written", len(got), len(f.data))
	}
	lockedIs := func(want bool) error {
		free, _, err := p.m.other.GetLock(context.Background(), f.ino, filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, End: toEnd})
		if (errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Stale)) && !want {
			return nil
		}
		if err != nil || free == want {
			return fmt.Errorf("locked is %v, want %v: %v", !free, want, err)
		}
		return nil
	}
	return errors.Join(lockedIs(f.locked), p.fsync(f), p.close(f), lockedIs(false))
}

func compareNamed(fs vfstest.FS, path string, want *modelFile) error {
	if a, err := fs.Stat(path); err != nil || a.Ino != want.ino {
		return fmt.Errorf("inode %d, want %d: %v", a.Ino, want.ino, err)
	}
	if want.dir {
		return nil
	}
	f, err := fs.Open(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	got := make([]byte, len(want.data)+1)
	if n, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got[:n], want.data) {
		return fmt.Errorf("its %d bytes are not the %d that were written: %v", n, len(want.data), err)
	}
	return nil
}

// withSyncedFile returns a program that has home/f open under an exclusive lease.
func withSyncedFile(t *testing.T) (*program, *modelHandle) {
	p := newProgram(newSimMachine(t), 0)
	sure(0, errors.Join(p.pause(time.Second), p.makeHome(), p.create("f")))
	sure(0, p.fsync(p.open[0]))
	return p, p.open[0]
}

// A machine that reads while the daemon is away takes its leases, but costs it no change.
func TestCrashWhileAnotherMachineReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, f := withSyncedFile(t)
		sure(0, p.truncate(f, 2))
		p.m.absent = func() { vfstest.ReadFile(t, vfstest.OverVolume(p.m.other), "home/f") }
		p.m.daemon().crash(copyOf(p.m.daemon().ledger.File()))
		if err := errors.Join(p.m.restart(), p.compare()); err != nil {
			t.Error(err)
		}
	})
}

// What another machine writes while the daemon is away stays. The program that wrote first is told
// of its loss, even if the next daemon crashes before it can tell.
func TestCrashWhileAnotherMachineWrites(t *testing.T) {
	for name, unflushed := range map[string]func(*program, *modelHandle) error{
		"bytes":      func(p *program, f *modelHandle) error { return p.write(f, 0, []byte("mine"), 0) },
		"journal":    func(p *program, f *modelHandle) error { return p.truncate(f, 2) },
		"allocation": func(p *program, f *modelHandle) error { return p.allocate(f, 0, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, f := withSyncedFile(t)
				m, other := p.m, vfstest.OverVolume(p.m.other)
				sure(0, unflushed(p, f))
				for _, m.absent = range []func(){func() { vfstest.WriteFile(t, other, "home/f", []byte("theirs")) }, func() {}} {
					m.daemon().crash(copyOf(m.daemon().ledger.File()))
					sure(0, m.restart())
				}
				if err := p.fsync(f); !errors.Is(err, syscall.EIO) {
					t.Errorf("fsync after the loss: %v", err)
				}
				if got := vfstest.ReadFile(t, other, "home/f"); string(got) != "theirs" {
					t.Errorf("the file has %q", got)
				}
			})
		})
	}
}
