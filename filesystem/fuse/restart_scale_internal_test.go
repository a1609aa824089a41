package fuse

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

const (
	farAway = 100 * time.Millisecond
	// mostRoundTrips leaves a restart 4 s, of which the kernel's caches take 2 after a crash. Five
	// round trips are made during those, and not counted apart here.
	mostRoundTrips = 25
)

// crowd is a program with many open files. Of each ten, one is locked, one was locked, one is
// deleted, one gets unsynced bytes, and one comes with an open directory.
type crowd struct{ *program }

const (
	crowdLocked = iota
	crowdUnlocked
	crowdDeleted
	crowdDirty
)

// crowdMostDirty is what the least write memory has room for.
const crowdMostDirty = 1900

func newCrowd(t *testing.T, level wire.Level, files int) crowd {
	c := crowd{newProgram(newSimMachineWith(t, &simSetup{writeMemory: 8 << 20, level: level}), 0)}
	sure(0, c.pause(time.Second))
	for n := range files {
		if n%1000 == 0 {
			c.home = honeyant.RootIno
			sure(0, c.mkdir(fmt.Sprint("d", n)))
			c.home = c.names[fmt.Sprint("d", n)].ino
		}
		sure(0, c.create(fmt.Sprint(n)))
		switch f := c.open[n]; n % 10 {
		case crowdLocked:
			sure(0, c.toggleLock(f))
		case crowdUnlocked:
			sure(0, errors.Join(c.toggleLock(f), c.toggleLock(f)))
		case crowdDeleted:
			sure(0, errors.Join(c.write(f, 0, []byte("kept"), 0), c.remove(fmt.Sprint(n)), c.openDir()))
		}
	}
	sure(0, c.pause(2*time.Second))
	if held := c.m.daemon().fs.volume.Stats().Journal.Held; held > 13<<10 {
		t.Errorf("open files keep %d exclusive leases", held)
	}
	for n := crowdDirty; n < min(files, 10*crowdMostDirty); n += 10 {
		sure(0, c.write(c.open[n], 0, vfstest.Bytes(1000, uint64(n)), 0))
	}
	c.m.roundTrip.Store(int64(farAway))
	return c
}

// tryLock reports whether the other machine gets a file's lock.
func (c crowd) tryLock(f *modelHandle) bool {
	lock := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, End: toEnd}
	err := c.m.other.SetLock(context.Background(), f.ino, lock, false)
	if !errors.Is(err, honeyant.Conflict) {
		sure(0, err)
	}
	return err == nil
}

// restart returns the round trips for which programs wait, and the messages until all is quiet.
func (c crowd) restart(t *testing.T, orderly bool) scaletest.Costs {
	m, d, ctx := c.m, c.m.daemon(), t.Context()
	var stop time.Duration
	if orderly {
		sure(0, vfs.HandoverOf(d.fs.volume).Prepare(ctx))
		began := time.Now()
		sure(0, errors.Join(d.fs.volume.Leave(ctx), d.session.Leave(ctx)))
		stop = time.Since(began)
	}
	d.crash(copyOf(d.ledger.File()))
	var began time.Time
	stolen := make(chan bool)
	m.absent = func() {
		began = time.Now()
		m.messages.Store(0)
		go func() { stolen <- c.tryLock(c.open[crowdLocked]) }()
	}
	seconds := scaletest.Processor(func() { sure(0, m.restart()) })
	sure(0, c.write(c.open[len(c.open)-1], 0, []byte("first"), 0))
	trips := float64(stop+time.Since(began)) / float64(farAway)
	if trips > mostRoundTrips {
		t.Errorf("programs wait for %.1f round trips with %d open files", trips, len(c.open))
	}
	if <-stolen {
		t.Error("another machine got a lock during the restart")
	}
	t.Logf("%d open files: %.2f processor seconds, %d messages", len(c.open), seconds, m.messages.Load())
	return scaletest.Costs{"round trips": trips}
}

// check compares the locks and the bytes of all files.
func (c crowd) check(t *testing.T) {
	c.m.roundTrip.Store(0)
	time.Sleep(5 * time.Second) // an orphan that counts as closed is deleted by now
	fs := c.m.daemon().fs
	if files, dirs, _ := fs.InUse(); files != len(c.open) || dirs != len(c.dirs) {
		t.Fatalf("%d files and %d directories are open", files, dirs)
	}
	for n, f := range c.open {
		if n%10 <= crowdUnlocked && c.tryLock(f) == f.locked {
			t.Fatalf("file %d is locked here: %v, and the other machine finds the opposite", n, f.locked)
		}
		if len(f.data) == 0 {
			continue
		}
		got, err := readHandle(fs, f)
		if err != nil || !bytes.Equal(got, f.data) {
			t.Fatalf("file %d has %d bytes of %d: %v", n, len(got), len(f.data), err)
		}
	}
	if lost := fs.volume.LostWrites(); len(lost) > 0 {
		t.Errorf("%d files lost writes: %v", len(lost), lost[0].Err)
	}
}

func readHandle(fs *FS, f *modelHandle) ([]byte, error) {
	buf := make([]byte, len(f.data)+1)
	r, s := fs.Read(nil, &gofuse.ReadIn{InHeader: gofuse.InHeader{NodeId: uint64(f.ino)}, Fh: f.fh, Size: uint32(len(buf))}, buf)
	if s != gofuse.OK {
		return nil, syscall.Errno(s)
	}
	got, _ := r.Bytes(buf)
	return got, nil
}

var crowdSizes = scaletest.Sizes{Unit: "open files", Short: 500, Full: 5000, Synthesised: "the kernel, and 100 ms to the leader"}

func TestScaleRestartWithOpenFiles(t *testing.T) {
	for _, how := range []struct {
		name    string
		level   wire.Level
		orderly bool
	}{{"upgrade", wire.Newest - 1, true}, {"crash", wire.Newest, false}} {
		t.Run(how.name, func(t *testing.T) {
			scaletest.Flat(t, crowdSizes, func(t *testing.T, files int) (costs scaletest.Costs) {
				synctest.Test(t, func(t *testing.T) {
					c := newCrowd(t, how.level, files)
					costs = c.restart(t, how.orderly)
					c.check(t)
				})
				return costs
			})
		})
	}
}

// endSession lets the daemon crash, and the leader end its session before the next one comes.
func endSession(m *simMachine, absent func()) {
	d := m.daemon()
	d.crash(copyOf(d.ledger.File()))
	m.absent = func() {
		sure(m.c.Leader.Direct().Do(context.Background(), &meta.CloseSession{Session: d.session.ID()}))
		absent()
	}
	sure(0, m.restart())
}

// While the session is over, another machine deletes one open file and becomes the only user of
// another. The first is gone, but the second must outlive its name.
func TestOpenFilesUnderANewSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, deleted := withSyncedFile(t)
		sure(0, p.create("g"))
		kept := p.open[1]
		sure(0, p.fsync(kept))
		v, _ := p.m.c.OpenLeased(t, nil)
		other := vfstest.OverVolume(v)
		endSession(p.m, func() {
			sure(0, other.Remove("home/f"))
			for range 3 {
				kept.data = []byte("theirs")
				vfstest.WriteFile(t, other, "home/g", kept.data)
			}
			time.Sleep(5 * time.Second)
			if holders := p.m.c.Leader.Holders(lease.OpenFile{Volume: honeyant.MainVolume, Ino: kept.ino}); len(holders) != 1 || !holders[0].Exclusive {
				t.Errorf("the other machine does not hold the file: %+v", holders)
			}
		})
		sure(0, errors.Join(other.Remove("home/g"), v.Sync(t.Context())))
		time.Sleep(5 * time.Second)
		fs := p.m.daemon().fs
		if got, err := readHandle(fs, kept); err != nil || !bytes.Equal(got, kept.data) {
			t.Errorf("the file that was deleted after the restart: %q, %v", got, err)
		}
		_, err := readHandle(fs, deleted)
		for _, err := range []error{err, p.write(deleted, 0, []byte("x"), 0), p.fsync(deleted)} {
			if err != syscall.ESTALE {
				t.Errorf("the file that was deleted before: %v", err)
			}
		}
	})
}

// A machine that goes on under a new session registers its open files together.
func TestScaleNewSessionWithOpenFiles(t *testing.T) {
	scaletest.Flat(t, crowdSizes, func(t *testing.T, files int) (costs scaletest.Costs) {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowd(t, wire.Newest, files)
			sure(0, c.pause(5*time.Second))
			d, ctx := c.m.daemon(), t.Context()
			sure(c.m.c.Leader.Direct().Do(ctx, &meta.CloseSession{Session: d.session.ID()}))
			next := c.m.c.NewLeased(t, func(o *metaclient.Options) { o.Local = d.leader })
			d.calls.Go(func() { <-d.over; _ = next.Close(ctx) })
			began, reset := time.Now(), make(chan error, 1)
			go func() { reset <- d.fs.volume.Reset(ctx, next) }()
			for d.fs.volume.Stats().Session != next.ID() {
				time.Sleep(farAway / 10)
			}
			costs = scaletest.Costs{"round trips": float64(time.Since(began).Round(farAway) / farAway)}
			if open := c.m.c.Leader.Opens(); open != files {
				t.Errorf("the leader knows of %d open files", open)
			}
			sure(0, <-reset)
			c.m.roundTrip.Store(0)
			if slices.ContainsFunc(c.open, func(f *modelHandle) bool {
				h, _ := d.fs.files.get(f.fh)
				return f.locked && h.Fenced() == nil
			}) {
				t.Error("a descriptor has lost its lock, and is not fenced")
			}
		})
		return costs
	})
}

// A tree that got an owner while the daemon was away shuts the inherited descriptors that write.
func TestRestartInAForeignTree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, inside := withSyncedFile(t)
		m, tree := p.m, p.home
		p.home = honeyant.RootIno
		sure(0, p.create("outside"))
		sure(0, p.fsync(p.open[1]))
		s := m.c.NewLeased(t, func(o *metaclient.Options) { o.Node = 2 })
		owner := m.c.Open(t, func(o *vfs.Options) { o.Meta = s })
		m.absent = func() { sure(vfs.OwnersOf(owner).Take(t.Context(), tree, "", false)) }
		m.daemon().crash(copyOf(m.daemon().ledger.File()))
		sure(0, m.restart())
		if err := p.write(inside, 0, []byte("x"), 0); err != syscall.EIO {
			t.Errorf("a write in the tree: %v", err)
		}
		if err := errors.Join(p.write(p.open[1], 0, []byte("x"), 0), p.fsync(p.open[1])); err != nil {
			t.Errorf("a write outside: %v", err)
		}
	})
}
