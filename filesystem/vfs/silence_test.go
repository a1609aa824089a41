package vfs_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
	"github.com/honeyant/honeyant/meta/record"
)

// silence is a machine a that can be cut off, and a machine b that goes on meanwhile.
type silence struct {
	*testing.T
	c    *vfstest.Cluster
	a, b *vfs.Volume
	cut  atomic.Bool
	dir  honeyant.Ino // a holds it, with the file "old"
	old  honeyant.Ino

	renewing atomic.Int64 // the time that a needs for its next session
}

func withSilence(t *testing.T, name string, test func(*silence)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := &silence{T: t, c: vfstest.NewSyncLogCluster(t, 2, 1<<30)}
			s.start(func(o *metaclient.Options) {
				o.Local = func() (*meta.Leader, bool) { return s.c.Leader, !s.cut.Load() }
			})
			s.cutUploads()
			s.dir = mkdir(t, s.a, honeyant.RootIno, "d")
			s.old = save(t, s.a, s.dir, "old", []byte("original."))
			save(t, s.a, s.dir, "large", pattern(9000, 1)) // it learns the policy
			s.ok(s.a.Unlink(bg, s.dir, "large"))
			beginRun(t, s.a, s.dir)
			s.ok(s.a.Sync(bg))
			test(s)
			if faults, err := meta.Check(s.c.State()); err != nil || len(faults) > 0 {
				t.Errorf("fsck: %v %v", faults, err)
			}
		})
	})
}

// start opens both volumes. connect sets the way to the leader for each session of a.
func (s *silence) start(connect func(*metaclient.Options)) {
	t := s.T
	var a atomic.Pointer[vfs.Volume]
	s.a = s.c.Open(t, func(o *vfs.Options) {
		o.Meta, o.Deadline = s.c.NewLeased(t, connect), 30*time.Second
		o.OnFenced = func(vfs.Meta) {
			time.Sleep(time.Duration(s.renewing.Load()))
			if err := a.Load().Reset(bg, s.c.NewLeased(t, connect)); err != nil {
				t.Error(err)
			}
		}
	})
	a.Store(s.a)
	other := s.c.NewLeased(t, func(o *metaclient.Options) { o.Node = 2 })
	s.b = s.c.Open(t, func(o *vfs.Options) { o.Meta, o.Node = other, 2 })
	time.Sleep(time.Second)
}

// cutUploads makes the chunks of a wait while it is cut off.
func (s *silence) cutUploads() {
	own := s.a.Session()
	hang := func(ctx context.Context, id honeyant.ChunkID, _ int) (err error) {
		for err == nil && s.cut.Load() && id.Session() == own {
			err = wait.For(ctx, 500*time.Millisecond)
		}
		return err
	}
	s.c.Chunks.BeforeWrite.Store(&hang)
}

func (s *silence) ok(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// away cuts a off, runs meanwhile after the given time, and lets a store its changes.
func (s *silence) away(length time.Duration, meanwhile func()) {
	s.Helper()
	s.cut.Store(true)
	time.Sleep(length)
	meanwhile()
	s.ok(s.b.Sync(bg))
	s.cut.Store(false)
	time.Sleep(2 * time.Second)
	s.ok(s.a.Drain(bg))
}

// bait lets a own an empty directory. expire takes that, which ends the session of a if it is
// silent, and reports whether it did.
func (s *silence) bait(name string) (expire func() bool) {
	dir := mkdir(s, s.a, honeyant.RootIno, name)
	s.ok(s.a.Publish(bg, dir))
	_, err := vfs.OwnersOf(s.a).Take(bg, dir, "", false)
	s.ok(err)
	return func() bool {
		_, err := vfs.OwnersOf(s.b).Take(bg, dir, "", false)
		return err == nil
	}
}

// tree reads all files below dir, by path. Inode numbers in names become N.
func (s *silence) tree(v *vfs.Volume, dir honeyant.Ino) map[string]string {
	s.Helper()
	all := map[string]string{}
	for _, entry := range names(s, v, dir) {
		name := first(entry)
		if name == "." || name == ".." {
			continue
		}
		a := lookup(s, v, dir, name)
		if strings.Contains(name, "-") {
			name = regexp.MustCompile(`\d+`).ReplaceAllString(name, "N")
		}
		if !a.IsDir() {
			all[name] += string(load(s, v, a.Ino))
			continue
		}
		for below, data := range s.tree(v, a.Ino) {
			all[name+"/"+below] = data
		}
	}
	return all
}

// has checks what both machines see.
func (s *silence) has(want map[string]string) {
	s.Helper()
	for _, v := range []*vfs.Volume{s.a, s.b} {
		if got := s.tree(v, honeyant.RootIno); !maps.Equal(got, want) {
			s.Fatalf("got %.20q, want %.20q", got, want)
		}
	}
}

func (s *silence) recorded() []record.Loss {
	r, err := meta.Do(bg, s.c.Leader.Direct(), &meta.ListLosses{})
	s.ok(err)
	return r.Losses
}

func (s *silence) lostNothing() {
	s.Helper()
	if here, there := s.a.LostWrites(), s.recorded(); len(here)+len(there) > 0 {
		s.Errorf("losses: %v, on record: %v", here, there)
	}
}

func (s *silence) put(ctx context.Context, v *vfs.Volume, dir honeyant.Ino, name, data string, flags vfs.OpenFlags) {
	s.Helper()
	flags.Write = true
	_, f, err := v.Create(ctx, vfs.NewNode{Parent: dir, Name: name, Mode: 0o644}, flags, false)
	s.ok(err)
	_, err = f.WriteAt(ctx, []byte(data), 0, vfs.WriteFlags{})
	s.ok(err)
	closeFile(s, f)
}

func (s *silence) rename(v *vfs.Volume, from, to string) {
	s.Helper()
	s.ok(v.Rename(bg, &meta.Rename{OldParent: s.dir, OldName: from, NewParent: s.dir, NewName: to}))
}

// Long enough to lose leases, waiting calls, and the session.
var silences = []time.Duration{2 * time.Second, 2 * time.Minute, 11 * time.Minute}

func TestReadersCostASilentMachineNothing(t *testing.T) {
	for _, length := range silences {
		withSilence(t, length.String(), func(s *silence) {
			want := map[string]string{"d/theirs": "theirs"}
			sub := mkdir(s, s.a, s.dir, "sub")
			for i := range 60 {
				name, data := fmt.Sprint("f", i), pattern([]int{10, 3000, 200_000}[i%3], i)
				save(s, s.a, s.dir, name+".tmp", data)
				s.rename(s.a, name+".tmp", name)
				save(s, s.a, sub, name, data[:10])
				want["d/"+name], want["d/sub/"+name] = string(data), string(data[:10])
			}
			s.ok(s.a.Unlink(bg, s.dir, "old"))
			synctest.Wait() // the journal names the chunks of full packs
			s.away(length, func() {
				if seen := s.tree(s.b, s.dir); len(seen) > 100 {
					s.Fatal("the files were stored before the cut")
				}
				save(s, s.b, s.dir, "theirs", []byte("theirs"))
			})
			s.has(want)
			s.lostNothing()
			time.Sleep(time.Minute)
			if r, err := meta.Do(bg, s.c.Leader.Direct(), &meta.ListSessions{}); err != nil || len(r.Sessions) != 2 {
				s.Errorf("sessions: %v %v", r, err)
			}
		})
	}
}

type silentChange func(*silence, *vfs.Volume, string)

func writing(name string, flags vfs.OpenFlags) silentChange {
	return func(s *silence, v *vfs.Volume, data string) { s.put(bg, v, s.dir, name, data, flags) }
}

func TestConflictsKeepBothVersions(t *testing.T) {
	creates := writing("new", vfs.OpenFlags{})
	rewrites := writing("old", vfs.OpenFlags{Truncate: true})
	appends := writing("old", vfs.OpenFlags{Append: true})
	removes := func(s *silence, v *vfs.Volume, _ string) { s.ok(v.Unlink(bg, s.dir, "old")) }
	moves := func(s *silence, v *vfs.Volume, _ string) { s.rename(v, "old", "moved") }
	replaces := func(s *silence, v *vfs.Volume, data string) {
		writing("new", vfs.OpenFlags{})(s, v, data)
		s.rename(v, "new", "old")
	}
	removesAll := func(s *silence, v *vfs.Volume, _ string) {
		removes(s, v, "")
		s.ok(v.Rmdir(bg, honeyant.RootIno, "d"))
	}
	appendsLate := func(s *silence, v *vfs.Volume, data string) { // the lease ends before the commit
		s.cut.Store(true)
		time.Sleep(400 * time.Millisecond)
		appends(s, v, data)
	}
	replacesOpen := func(s *silence, v *vfs.Volume, data string) {
		_, err := v.Open(bg, s.old, readWrite)
		s.ok(err)
		replaces(s, v, data)
	}
	writesBoth := func(s *silence, v *vfs.Volume, data string) {
		rewrites(s, v, data)
		writing("moved", vfs.OpenFlags{})(s, v, data)
	}
	const aside = ".conflicts/0/N-"
	type files = map[string]string
	for _, ours := range []string{"ours", strings.Repeat("ours", 50_000)} {
		for name, c := range map[string]struct {
			a, b silentChange
			want files
			says string
		}{
			"create create":   {creates, creates, files{"d/old": "original.", "d/new": "theirs", aside + "new": ours}, "version is in /.conflicts/0/"},
			"rewrite rewrite": {rewrites, rewrites, files{"d/old": "theirs", aside + "old": ours}, "version is in"},
			"append append":   {appends, appends, files{"d/old": "original.theirs", aside + "old": "original." + ours}, "version is in"},
			"late append":     {appendsLate, appends, files{"d/old": "original.theirs", aside + "old": "original." + ours}, "version is in"},
			"append rewrite":  {appends, rewrites, files{"d/old": "theirs", aside + "partial-old": strings.Repeat("\x00", 9) + ours}, "without the rest"},
			"replace replace": {replaces, replaces, files{"d/old": "theirs", aside + "old": ours}, "version is in"},
			"replace append":  {replaces, appends, files{"d/old": "original.theirs", aside + "old": ours}, "version is in"},
			"replace create":  {replaces, creates, files{"d/old": ours, "d/new": "theirs"}, "version is in"},
			"rewrite remove":  {rewrites, removes, files{aside + "old": ours}, "version is in"},
			"append replace":  {appends, replacesOpen, files{"d/old": "theirs", aside + "old": "original." + ours}, "version is in"},
			"move both":       {moves, writesBoth, files{"d/old": "theirs", "d/moved": "theirs"}, "rename was left out"},
			"create rmdir":    {creates, removesAll, files{aside + "new": ours}, "version is in"},
			"remove append":   {removes, appends, files{"d/old": "original.theirs"}, "removal was left out"},
			"remove replace":  {removes, replaces, files{"d/old": "theirs"}, ""},
			"append move":     {appends, moves, files{"d/moved": "original." + ours}, ""},
			"move append":     {moves, appends, files{"d/moved": "original.theirs"}, ""},
		} {
			for _, length := range []time.Duration{2 * time.Second, 5 * time.Second} {
				withSilence(t, fmt.Sprint(name, " ", len(ours), " ", length), func(s *silence) {
					expire := s.bait("bait")
					s.put(bg, s.a, honeyant.RootIno, "unrelated", ours, vfs.OpenFlags{})
					c.a(s, s.a, ours)
					s.away(length, func() {
						if expired := expire(); expired != (length > 4*time.Second) {
							s.Fatalf("the session has expired: %v", expired)
						}
						c.b(s, s.b, "theirs")
					})
					c.want["unrelated"] = ours
					s.has(c.want)
					if c.says == "" {
						s.lostNothing()
					} else if all := s.recorded(); len(all) != 1 || all[0].Path == "" || !strings.Contains(all[0].Detail, c.says) || s.a.Sync(bg) == nil {
						s.Errorf("the sync must fail, and the record say %q: %v", c.says, all)
					}
				})
			}
		}
	}
}

// A user who has made /.conflicts sees nobody else's version, and a late chmod opens nothing.
func TestConflictsExposeNothing(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		chmod := func(v *vfs.Volume, mode uint32) {
			_, err := v.SetAttr(bg, &meta.SetAttr{Ino: s.old, Valid: meta.SetMode, Mode: mode})
			s.ok(err)
		}
		name := strings.Repeat("é", 127)
		_, err := s.a.Make(bg, vfs.NewNode{Parent: s.dir, Name: name, Mode: honeyant.ModeFile | 0o644, UID: 7})
		s.ok(err)
		chmod(s.a, 0o666)
		s.put(bg, s.a, s.dir, "old", "ours", vfs.OpenFlags{Append: true})
		s.away(silences[0], func() {
			_, err := s.b.Make(bg, vfs.NewNode{Parent: honeyant.RootIno, Name: ".conflicts", Mode: honeyant.ModeDir | 0o755, UID: 8})
			s.ok(err)
			save(s, s.b, s.dir, name, nil)
			chmod(s.b, 0o600)
		})
		own := lookup(s, s.b, lookup(s, s.b, honeyant.RootIno, ".conflicts.1").Ino, "7")
		if own.UID != 7 || own.Mode&0o777 != 0o700 || len(s.tree(s.b, own.Ino)) != 1 {
			s.Errorf("the user's directory: %+v", own)
		}
		if mode := lookup(s, s.a, s.dir, "old").Mode; mode&0o777 != 0o600 {
			s.Errorf("mode %o", mode)
		}
		sees(s.T, s.b, s.dir, "old", []byte("original.ours"))
	})
}

// The holder is this process, and its parent stands for an unrelated program.
func TestLostLockCostsOnlyItsHoldersWrites(t *testing.T) {
	large := string(pattern(300_000, 1))
	withSilence(t, "", func(s *silence) {
		lock, f := posixLock(uint64(os.Getpid()), true), create(s, s.a, "lock")
		f.Guard(1, fence.Users{Opener: lock.PID}, func() {})
		f.Locking(lock)
		s.ok(s.a.SetLock(bg, f.Ino(), lock, false))
		child := exec.Command("sleep", "60")
		s.ok(child.Start())
		for i, data := range []string{"small", large} {
			s.put(as(os.Getpid()), s.a, s.dir, "old", data, vfs.OpenFlags{Append: true})
			s.put(as(child.Process.Pid), s.a, s.dir, fmt.Sprint("child", i), data, vfs.OpenFlags{})
			s.put(bg, s.a, s.dir, fmt.Sprint("unknown", i), data, vfs.OpenFlags{})
			s.put(as(os.Getppid()), s.a, s.dir, fmt.Sprint("unrelated", i), data, vfs.OpenFlags{})
		}
		s.ok(child.Process.Kill())
		_ = child.Wait() // it was killed
		waiting := make(chan error)
		s.away(5*time.Second, func() {
			go func() {
				_, err := s.a.Make(as(os.Getppid()), vfs.NewNode{Parent: s.dir, Name: "waiting", Mode: honeyant.ModeFile})
				waiting <- err
			}()
			s.ok(s.b.SetLock(bg, f.Ino(), posixLock(1, true), false))
		})
		s.ok(<-waiting)
		s.has(map[string]string{
			"lock": "", "d/old": "original.", "d/unrelated0": "small", "d/unrelated1": large, "d/waiting": "",
			keptAs + "old": "original.small" + large, keptAs + "childN": "small" + large, keptAs + "unknownN": "small" + large,
		})
		if f.Fenced() == nil || len(s.a.LostWrites()) < 5 {
			s.Errorf("fenced: %v; losses: %v", f.Fenced(), s.a.LostWrites())
		}
	})
}

func TestLostTreeCostsOnlyItsFiles(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		kept := mkdir(s, s.a, honeyant.RootIno, "kept")
		for _, dir := range []honeyant.Ino{s.dir, kept} {
			_, err := vfs.OwnersOf(s.a).Take(bg, dir, "", false)
			s.ok(err)
		}
		large := string(pattern(300_000, 1))
		for _, dir := range []honeyant.Ino{s.dir, kept} {
			beginRun(s, s.a, dir)
		}
		for _, dir := range []honeyant.Ino{s.dir, kept} {
			s.put(bg, s.a, dir, "new", large, vfs.OpenFlags{})
		}
		s.away(5*time.Second, func() {
			_, err := vfs.OwnersOf(s.b).Take(bg, s.dir, "", false)
			s.ok(err)
		})
		s.has(map[string]string{"d/old": "original.", "kept/new": large, keptAs + "new": large})
	})
}

// Calls end at their deadline, but the bytes wait for the stores. So does the next holder of a
// lock.
func TestWritesOutwaitTheirStores(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		data, f := pattern(300_000, 1), create(s, s.a, "f")
		s.ok(s.a.SetLock(bg, f.Ino(), posixLock(1, true), false))
		write(s, f, data, 0)
		s.c.SetDown(1, true)
		s.c.SetDown(2, true)
		began := time.Now()
		kindIs(s.T, f.Fsync(bg, false), honeyant.Unavailable)
		if took := time.Since(began); took != 30*time.Second {
			s.Errorf("fsync took %v", took)
		}
		_ = s.a.Unlock(bg, f.Ino(), posixLock(1, true)) // under a delegation it needs no leader
		s.put(bg, s.a, s.dir, "inline", "needs no store", vfs.OpenFlags{})
		time.Sleep(5 * time.Minute)
		if s.b.SetLock(bg, f.Ino(), posixLock(2, true), false) == nil {
			s.Fatal("the lock was granted before the bytes were stored")
		}
		s.c.SetDown(1, false)
		s.c.SetDown(2, false)
		s.ok(s.b.SetLock(bg, f.Ino(), posixLock(2, true), true))
		s.has(map[string]string{"f": string(data), "d/old": "original.", "d/inline": "needs no store"})
		s.ok(f.Fsync(bg, false))
		s.lostNothing()
	})
}

func TestExpiryKeepsOpenTemporaryFiles(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		expire, f := s.bait("bait"), create(s, s.a, "tmp")
		s.ok(s.a.Unlink(bg, honeyant.RootIno, "tmp"))
		write(s, f, []byte("synced."), 0)
		s.ok(f.Fsync(bg, false))
		write(s, f, []byte("late."), 7)
		s.away(5*time.Second, func() {
			if !expire() {
				s.Fatal("the session lives")
			}
			time.Sleep(time.Minute)
		})
		if got := string(readAll(s, f)); got != "synced.late." {
			s.Errorf("%q", got)
		}
		closeFile(s, f)
		time.Sleep(time.Minute)
		if n := orphansOf(s, s.c); n != 0 {
			s.Errorf("%d orphans are left", n)
		}
	})
}

func TestOverdueWriteOverwritesNothing(t *testing.T) {
	withSilence(t, "open on both machines", func(s *silence) {
		g, err := s.b.Open(bg, s.old, readWrite)
		s.ok(err)
		f, err := s.a.Open(bg, s.old, readWrite)
		s.ok(err)
		write(s, f, []byte("AAAA"), 0)
		s.away(time.Minute, func() { write(s, g, []byte("BBBB"), 0) })
		kindIs(s.T, f.Fsync(bg, false), honeyant.Unavailable)
		s.has(map[string]string{"d/old": "BBBBinal.", ".conflicts/0/N-partial-old": "AAAA"}) // inline bytes do not tell who wrote which
	})
	withSilence(t, "with its mtime set", func(s *silence) {
		ours := strings.Repeat("A", 9000)
		s.put(bg, s.a, s.dir, "old", ours, vfs.OpenFlags{})
		_, err := s.a.SetAttr(bg, &meta.SetAttr{Ino: s.old, Valid: meta.SetMtime, Mtime: honeyant.Time{Sec: 1}})
		s.ok(err)
		s.away(5*time.Second, func() { s.put(bg, s.b, s.dir, "old", "BBBB", vfs.OpenFlags{}) })
		s.has(map[string]string{"d/old": "BBBBinal.", ".conflicts/0/N-old": ours})
	})
}

func TestNextLockHolderSeesClosedFiles(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		ours, f := strings.Repeat("A", 9000), create(s, s.a, "lock")
		g := open(s, s.b, "lock", readWrite) // so that the lock is not delegated
		s.ok(s.a.SetLock(bg, f.Ino(), posixLock(1, true), false))
		s.put(bg, s.a, s.dir, "old", ours, vfs.OpenFlags{})
		s.ok(s.a.Unlock(bg, f.Ino(), posixLock(1, true)))
		s.away(2*time.Second, func() {
			s.ok(s.b.SetLock(bg, g.Ino(), posixLock(2, true), false))
			sees(s.T, s.b, s.dir, "old", []byte(ours))
		})
	})
}

func TestWaitingFsyncTellsOfAConflict(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		results := map[string]chan error{"taken": make(chan error, 1), "free": make(chan error, 1)}
		s.cut.Store(true)
		for name, result := range results {
			_, f, err := s.a.Create(bg, vfs.NewNode{Parent: s.dir, Name: name}, readWrite, false)
			s.ok(err)
			write(s, f, []byte("ours"), 0)
			go func() { result <- f.Fsync(bg, false) }()
		}
		s.away(2*time.Second, func() { save(s, s.b, s.dir, "taken", nil) })
		kindIs(s.T, <-results["taken"], honeyant.Unavailable)
		s.ok(<-results["free"])
	})
}

func TestOwnSyncLogIsNoConflict(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		expire, want := s.bait("bait"), pattern(60<<10, 1)
		f, err := s.a.Open(bg, s.old, readWrite)
		s.ok(err)
		for at := 0; at < 40<<10; at += 1024 {
			s.ok(writeSynced(f, want[at:at+1024], at))
			synctest.Wait()
		}
		write(s, f, want[40<<10:], 40<<10)
		s.away(5*time.Second, func() {
			sees(s.T, s.b, s.dir, "old", want[:40<<10])
			if !expire() || vfstest.SyncLogsOf(s.c).Replays.Load() == 0 {
				s.Fatal("the session must expire with a log")
			}
		})
		s.has(map[string]string{"d/old": string(want)})
		s.lostNothing()
	})
}

// A link cannot leave its quota, so the temporary name must stay.
func TestLinkThatIsLeftOutCostsNoFile(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		_, err := meta.Do(bg, s.c.Leader.Direct(), &meta.SetQuota{Volume: honeyant.MainVolume, Ino: s.dir, Limit: record.Amount{Files: 100_000}})
		s.ok(err)
		time.Sleep(2 * time.Minute) // until the directory counts as this machine's alone
		beginRun(s, s.a, s.dir)
		_, err = s.a.Link(bg, save(s, s.a, s.dir, "tmp", []byte("ours")), s.dir, "final")
		s.ok(err)
		s.ok(s.a.Unlink(bg, s.dir, "tmp"))
		s.away(2*time.Second, func() { save(s, s.b, s.dir, "final", []byte("theirs")) })
		s.has(map[string]string{"d/old": "original.", "d/final": "theirs", "d/tmp": "ours"})
	})
}

// An unmount releases all files within one deadline.
func TestReleasesShareTheirDeadline(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		want := map[string]string{"d/old": "original."}
		var files []*vfs.File
		for n := range 5 {
			name := fmt.Sprint("f", n)
			want[name] = string(pattern(9000, n))
			files = append(files, create(s, s.a, name))
			write(s, files[n], []byte(want[name]), 0)
		}
		s.away(2*time.Second, func() {
			ctx, cancel := context.WithTimeout(bg, 30*time.Second)
			defer cancel()
			began := time.Now()
			for _, f := range files {
				kindIs(s.T, f.Release(ctx, 0), honeyant.Unavailable)
			}
			if took := time.Since(began); took > 31*time.Second {
				s.Errorf("they took %v", took)
			}
		})
		s.has(want)
	})
}
