package vfs_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const keptAs = ".conflicts/0/N-"

// withBothSizes runs a test with a small and a large file.
func withBothSizes(t *testing.T, test func(s *silence, data string)) {
	for _, data := range []string{"small", string(pattern(300_000, 1))} {
		withSilence(t, fmt.Sprint(len(data), " bytes"), func(s *silence) { test(s, data) })
	}
}

// loseLock runs work under a lock, which b takes while a is silent.
func (s *silence) loseLock(work func()) {
	f := create(s, s.a, "lock")
	s.ok(s.a.SetLock(bg, f.Ino(), posixLock(1, true), false))
	beginRun(s, s.a, s.dir)
	work()
	s.away(5*time.Second, func() { s.ok(s.b.SetLock(bg, f.Ino(), posixLock(2, true), false)) })
}

// namesCopies checks that the record of losses names so many copies.
func (s *silence) namesCopies(want int) {
	s.Helper()
	got := 0
	for _, l := range s.recorded() {
		if l.Kind == record.LossConflict && strings.HasPrefix(l.Path, "/d/") && strings.Contains(l.Detail, " in /.conflicts/") {
			got++
		}
	}
	if got < want {
		s.Errorf("%d copies are on record, want %d: %v", got, want, s.recorded())
	}
}

func TestFencedBytesAreKept(t *testing.T) {
	type files = map[string]string
	none := vfs.OpenFlags{}
	for name, work := range map[string]func(s *silence, data string) files{
		"create": func(s *silence, data string) files {
			s.put(bg, s.a, s.dir, "new", data, none)
			return files{keptAs + "new": data}
		},
		"tree": func(s *silence, data string) files {
			sub := mkdir(s, s.a, mkdir(s, s.a, s.dir, "top"), "sub")
			s.put(bg, s.a, sub, "tmp", data, none)
			s.ok(s.a.Rename(bg, &meta.Rename{OldParent: sub, OldName: "tmp", NewParent: sub, NewName: "f"}))
			return files{keptAs + "top/sub/f": data}
		},
		"rewrite": func(s *silence, data string) files {
			s.put(bg, s.a, s.dir, "old", data, vfs.OpenFlags{Truncate: true})
			return files{keptAs + "old": data}
		},
		"append": func(s *silence, data string) files {
			s.put(bg, s.a, s.dir, "old", data, vfs.OpenFlags{Append: true})
			return files{keptAs + "old": "original." + data}
		},
		"replace": func(s *silence, data string) files {
			s.put(bg, s.a, s.dir, "tmp", data, none)
			s.rename(s.a, "tmp", "old")
			return files{keptAs + "old": data}
		},
		"link": func(s *silence, data string) files {
			_, err := s.a.Link(bg, save(s, s.a, s.dir, "tmp", []byte(data)), s.dir, "new")
			s.ok(errors.Join(err, s.a.Unlink(bg, s.dir, "tmp")))
			return files{keptAs + "new": data}
		},
		"remove and create": func(s *silence, data string) files {
			s.ok(s.a.Unlink(bg, s.dir, "old"))
			s.put(bg, s.a, s.dir, "old", data, none)
			return files{keptAs + "old": data}
		},
		"move into a new directory": func(s *silence, data string) files {
			sub := mkdir(s, s.a, s.dir, "sub")
			s.ok(s.a.Rename(bg, &meta.Rename{OldParent: s.dir, OldName: "old", NewParent: sub, NewName: "old"}))
			s.put(bg, s.a, sub, "new", data, none)
			return files{keptAs + "sub/new": data}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBothSizes(t, func(s *silence, data string) {
				var want files
				s.loseLock(func() { want = work(s, data) })
				want["lock"], want["d/old"] = "", "original."
				s.has(want)
				s.namesCopies(1)
				if s.a.Sync(bg) == nil {
					s.Error("the sync succeeds")
				}
			})
		})
	}
}

func TestFsyncTellsOfFencedBytes(t *testing.T) {
	withBothSizes(t, func(s *silence, data string) {
		results := make(chan error, 2)
		s.loseLock(func() {
			s.cut.Store(true)
			for _, name := range []string{"old", "new"} {
				_, f, err := s.a.Create(bg, vfs.NewNode{Parent: s.dir, Name: name}, vfs.OpenFlags{Write: true, Truncate: true}, false)
				s.ok(err)
				write(s, f, []byte(data), 0)
				go func() { results <- f.Fsync(bg, false) }()
			}
		})
		kindIs(s.T, <-results, honeyant.Unavailable)
		kindIs(s.T, <-results, honeyant.Unavailable)
		s.has(map[string]string{"lock": "", "d/old": "original.", keptAs + "old": data, keptAs + "new": data})
	})
}

// script is a shell in a process group of its own, with two commands that it has started. It
// starts a third when the first ends.
type script struct {
	t        *testing.T
	shell    *exec.Cmd
	commands [2]int
	out      *bufio.Reader
}

func startScript(t *testing.T) *script {
	const text = "sleep 600 & a=$!; echo $a; sleep 600 & echo $!; wait $a; sleep 600 & echo $!; wait; exec sleep 600"
	s := &script{t: t, shell: exec.Command("sh", "-c", text)}
	s.shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := s.shell.StdoutPipe()
	if err == nil {
		err = s.shell.Start()
	}
	if err == nil {
		t.Cleanup(s.end)
		s.out = bufio.NewReader(out)
		_, err = fmt.Fscan(s.out, &s.commands[0], &s.commands[1])
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// endCommand ends the first command, and returns the one that follows it.
func (s *script) endCommand() (next int) {
	err := syscall.Kill(s.commands[0], syscall.SIGKILL)
	if err == nil {
		_, err = fmt.Fscan(s.out, &next)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return next
}

func (s *script) end() {
	if s.shell.ProcessState == nil {
		_ = syscall.Kill(-s.shell.Process.Pid, syscall.SIGKILL) // Wait would hang if that failed
		_ = s.shell.Wait()                                      // it was killed
	}
}

func as(pid int) context.Context { return context.WithValue(bg, metacache.ThreadKey{}, uint32(pid)) }

// bulk makes the next changes of names by a thread late.
func (s *silence) bulk(ctx context.Context) {
	for n := range 4 {
		name := fmt.Sprint("bulk", n)
		s.ok(errors.Join(s.mkdir(ctx, s.a, name), s.a.Rmdir(ctx, s.dir, name)))
	}
}

func (s *silence) mkdir(ctx context.Context, v *vfs.Volume, name string) error {
	_, err := v.Make(ctx, vfs.NewNode{Parent: s.dir, Name: name, Mode: honeyant.ModeDir | 0o755})
	return err
}

// loseName lets a program take a lock by mkdir and go on with work. b then takes the same lock.
func (s *silence) loseName(ctx context.Context, work func()) {
	s.bulk(ctx)
	s.ok(s.mkdir(ctx, s.a, "lock"))
	s.cut.Store(true)
	work()
	s.away(2*time.Second, func() { s.ok(s.mkdir(bg, s.b, "lock")) })
}

// fenced checks whether the changes of processes are refused. All of them may read.
func (s *silence) fenced(want bool, pids ...int) {
	s.Helper()
	for _, pid := range pids {
		err := s.mkdir(as(pid), s.a, "probe")
		if got := errors.Is(err, metacache.ErrNameLost); got != want || !got && err != nil {
			s.Fatalf("process %d: %v; want it fenced: %v", pid, err, want)
		}
		if err == nil {
			s.ok(s.a.Rmdir(bg, s.dir, "probe"))
		}
		f, err := s.a.Open(as(pid), s.old, vfs.OpenFlags{Read: true})
		s.ok(err)
		closeFile(s, f)
	}
}

func TestLoserOfANameIsFenced(t *testing.T) {
	withBothSizes(t, func(s *silence, data string) {
		sc := startScript(s.T)
		loser, other := as(sc.commands[0]), as(sc.commands[1])
		f, err := s.a.Open(loser, s.old, readWrite)
		s.ok(err)
		f.Guard(1, fence.Users{Opener: uint32(sc.commands[0])}, func() {})
		s.put(loser, s.a, s.dir, "before", data, vfs.OpenFlags{})
		s.loseName(loser, func() {
			s.put(loser, s.a, s.dir, "old", data, vfs.OpenFlags{Append: true})
			s.put(loser, s.a, s.dir, "after", data, vfs.OpenFlags{})
			s.ok(s.a.Unlink(loser, s.dir, "before"))
			s.put(other, s.a, s.dir, "unrelated", data, vfs.OpenFlags{})
		})
		s.fenced(true, sc.commands[0])
		s.fenced(false, sc.commands[1], sc.shell.Process.Pid)
		kindIs(s.T, s.a.Rmdir(loser, s.dir, "lock"), honeyant.Unavailable)
		_, err = f.WriteAt(bg, []byte("mapped"), 0, vfs.WriteFlags{Cached: true})
		kindIs(s.T, err, honeyant.Unavailable)
		lookup(s, s.b, s.dir, "lock")
		want := s.tree(s.b, honeyant.RootIno)
		if _, stays := want["d/before"]; !stays {
			s.Error("its removal was applied")
		}
		s.has(map[string]string{
			"d/old": "original.", "d/before": want["d/before"], "d/unrelated": data, keptAs + "old": "original." + data, keptAs + "after": data,
		})
	})
}

func TestChangesBeforeALostNameArrive(t *testing.T) {
	withBothSizes(t, func(s *silence, data string) {
		loser := as(startScript(s.T).commands[0])
		s.put(loser, s.a, s.dir, "before", data, vfs.OpenFlags{})
		s.loseName(loser, func() {})
		s.has(map[string]string{"d/old": "original.", "d/before": data})
	})
}

// These calls have passed their check, and wait for the leader while the conflict is found.
func TestWaitingCallsOfALoserFail(t *testing.T) {
	for name, call := range map[string]func(*silence, context.Context) error{
		"rmdir":  func(s *silence, ctx context.Context) error { return s.a.Rmdir(ctx, s.dir, "lock") },
		"unlink": func(s *silence, ctx context.Context) error { return s.a.Unlink(ctx, s.dir, "old") },
		"chmod": func(s *silence, ctx context.Context) error {
			_, err := s.a.SetAttr(ctx, &meta.SetAttr{Ino: s.old, Valid: meta.SetMode})
			return err
		},
	} {
		for _, after := range []time.Duration{300 * time.Millisecond, 3 * time.Second} {
			withSilence(t, fmt.Sprint(name, " after ", after), func(s *silence) {
				loser, result := as(startScript(s.T).commands[0]), make(chan error, 1)
				s.loseName(loser, func() {
					time.Sleep(after)
					go func() { result <- errors.Join(call(s, loser), s.a.Sync(bg)) }()
					synctest.Wait()
				})
				kindIs(s.T, <-result, honeyant.Unavailable)
				lookup(s, s.b, s.dir, "lock")
				if lookup(s, s.b, s.dir, "old").Mode&0o777 == 0 {
					s.Error("the chmod was applied")
				}
			})
		}
	}
}

func TestEachKindOfLostNameFences(t *testing.T) {
	type change func(*silence, context.Context, *vfs.Volume) error
	making := func(n vfs.NewNode) change {
		return func(s *silence, ctx context.Context, v *vfs.Volume) error {
			n.Parent, n.Name = s.dir, "lock"
			_, err := v.Make(ctx, n)
			return err
		}
	}
	exclusive := making(vfs.NewNode{Mode: honeyant.ModeFile})
	links := func(s *silence, ctx context.Context, v *vfs.Volume) error {
		_, err := v.Link(ctx, s.old, s.dir, "lock")
		return err
	}
	claims := func(s *silence, ctx context.Context, v *vfs.Volume) error {
		return v.Rename(ctx, &meta.Rename{OldParent: s.dir, OldName: "job", NewParent: s.dir, NewName: fmt.Sprint("job", v.Session())})
	}
	removes := func(s *silence, ctx context.Context, v *vfs.Volume) error { return v.Unlink(ctx, s.dir, "job") }
	writing := func(name string) change {
		return func(s *silence, ctx context.Context, v *vfs.Volume) error {
			s.put(ctx, v, s.dir, name, "data", vfs.OpenFlags{})
			return nil
		}
	}
	finishes := func(s *silence, ctx context.Context, v *vfs.Volume) error {
		return errors.Join(writing("job")(s, ctx, v), claims(s, ctx, v))
	}
	for name, c := range map[string]struct {
		a, b   change
		fenced bool
	}{
		"O_EXCL":                    {exclusive, exclusive, true},
		"symlink":                   {making(vfs.NewNode{Mode: honeyant.ModeSymlink, Target: "t"}), exclusive, true},
		"link":                      {links, exclusive, true},
		"rename":                    {claims, claims, true},
		"unlink":                    {removes, removes, true},
		"unlink of a moved file":    {removes, claims, true},
		"unlink of a changed file":  {removes, writing("job"), false},
		"rename of a changed file":  {finishes, writing("job"), false},
		"create without O_EXCL":     {writing("lock"), exclusive, false},
		"names that do not collide": {removes, exclusive, false},
	} {
		withSilence(t, name, func(s *silence) {
			pid := startScript(s.T).commands[0]
			save(s, s.a, s.dir, "job", nil)
			s.ok(s.a.Sync(bg))
			s.bulk(as(pid))
			s.ok(c.a(s, as(pid), s.a))
			s.away(2*time.Second, func() { s.ok(c.b(s, bg, s.b)) })
			s.fenced(c.fenced, pid)
		})
	}
}

func TestWhoIsFencedForAName(t *testing.T) {
	withSilence(t, "descendants, until the loser ends", func(s *silence) {
		sc := startScript(s.T)
		s.loseName(as(sc.shell.Process.Pid), func() {})
		s.fenced(true, sc.shell.Process.Pid, sc.commands[1])
		s.ok(sc.shell.Process.Kill())
		_, err := sc.shell.Process.Wait()
		s.ok(err)
		s.fenced(false, sc.commands[1])
	})
	withSilence(t, "the script of a command that has ended", func(s *silence) {
		sc := startScript(s.T)
		s.ok(exec.Command("sleep", "0.02").Run()) // start times are in hundredths of a second
		next := 0
		s.loseName(as(sc.commands[0]), func() {
			next = sc.endCommand()
			s.put(as(next), s.a, s.dir, "result", "late", vfs.OpenFlags{})
			s.put(as(sc.commands[1]), s.a, s.dir, "elder", "job", vfs.OpenFlags{})
		})
		s.has(map[string]string{"d/old": "original.", "d/elder": "job", keptAs + "result": "late"})
		s.fenced(true, sc.shell.Process.Pid, next)
		s.fenced(false, sc.commands[1])
		s.fenced(false, os.Getpid(), startScript(s.T).commands[0])
	})
	withSilence(t, "a script that has ended too", func(s *silence) {
		sc := startScript(s.T)
		s.loseName(as(sc.commands[0]), func() {
			s.put(as(sc.commands[1]), s.a, s.dir, "result", "late", vfs.OpenFlags{})
			sc.endCommand()
			sc.end()
		})
		s.has(map[string]string{"d/old": "original.", keptAs + "result": "late"})
		s.fenced(false, os.Getpid(), os.Getppid())
	})
	withSilence(t, "no server", func(s *silence) {
		pid := startScript(s.T).commands[0]
		_, err := s.a.GetXattr(as(pid), s.dir, record.XattrServer)
		s.ok(err)
		s.loseName(as(pid), func() { s.put(as(pid), s.a, s.dir, "other", "user", vfs.OpenFlags{}) })
		s.has(map[string]string{"d/old": "original.", "d/other": "user"})
		s.fenced(false, pid)
	})
}

// The session of a machine that never was the owner lives on, so the leader finds these changes.
func TestBytesThatAnOwnerKeepsOutAreKept(t *testing.T) {
	for _, data := range []string{"small", string(pattern(300_000, 1))} {
		withSilence(t, fmt.Sprint(len(data), " bytes"), func(s *silence) {
			s.put(bg, s.a, s.dir, "new", data, vfs.OpenFlags{})
			s.put(bg, s.a, s.dir, "old", data, vfs.OpenFlags{Append: true})
			s.away(2*time.Second, func() {
				_, err := vfs.OwnersOf(s.b).Take(bg, s.dir, "", false)
				s.ok(err)
			})
			s.has(map[string]string{"d/old": "original.", keptAs + "new": data, keptAs + "old": "original." + data})
		})
	}
}

// The bytes are still buffered, in the journal, or in a commit that waits.
func TestMappedWritesOfALoserGoAside(t *testing.T) {
	for _, after := range []time.Duration{0, 1500 * time.Millisecond} {
		for _, closes := range []bool{false, true} {
			withSilence(t, fmt.Sprint("after ", after, ", close ", closes), func(s *silence) {
				pid := startScript(s.T).commands[0]
				f, err := s.a.Open(as(pid), s.old, readWrite)
				s.ok(err)
				f.Guard(1, fence.Users{Opener: uint32(pid)}, func() {})
				s.loseName(as(pid), func() {
					_, err = f.WriteAt(bg, []byte("LOSER"), 0, vfs.WriteFlags{Cached: true})
					s.ok(err)
					time.Sleep(after)
					if closes {
						go func() { _ = f.Flush(bg, 0) }() // only where the bytes end counts
					}
				})
				s.has(map[string]string{"d/old": "original.", keptAs + "old": "LOSERnal."})
			})
		}
	}
}

func TestLostRenameOfAHardLinkSparesTheOriginal(t *testing.T) {
	withSilence(t, "write", func(s *silence) {
		loser := as(startScript(s.T).commands[0])
		_, err := s.a.Link(bg, s.old, s.dir, "tmp")
		s.ok(errors.Join(err, s.a.Sync(bg)))
		s.bulk(loser)
		s.ok(s.a.Rename(loser, &meta.Rename{OldParent: s.dir, OldName: "tmp", NewParent: s.dir, NewName: "lock", NoReplace: true}))
		s.cut.Store(true)
		s.put(loser, s.a, s.dir, "old", "LOSER", vfs.OpenFlags{})
		s.away(2*time.Second, func() { s.put(bg, s.b, s.dir, "lock", "won", vfs.OpenFlags{}) })
		s.has(map[string]string{"d/old": "original.", "d/lock": "won", keptAs + "lock": "original.", keptAs + "old": "LOSERnal."})
	})
}

func TestLosersRenameThatConflictsIsLeftOut(t *testing.T) {
	withSilence(t, "rename", func(s *silence) {
		loser := as(startScript(s.T).commands[0])
		s.bulk(loser)
		s.ok(s.mkdir(loser, s.a, "lock"))
		s.cut.Store(true)
		s.ok(s.a.Rename(loser, &meta.Rename{OldParent: s.dir, OldName: "old", NewParent: s.dir, NewName: "bak"}))
		s.away(2*time.Second, func() {
			s.ok(s.mkdir(bg, s.b, "lock"))
			s.put(bg, s.b, s.dir, "bak", "won", vfs.OpenFlags{})
		})
		s.has(map[string]string{"d/old": "original.", "d/bak": "won"})
	})
}
