package vfs_test

// The table at the top of posix.md says when each call is visible and durable. A release may
// strengthen a row, but never weaken it. So each row is tested here as the strongest release had
// it, whatever the page says today.

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// moment says by when something holds.
type moment int

const (
	onReturn     moment = iota
	ifShared            // on return if the other machine uses the file, otherwise withinSecond
	unlessBulk          // on return, except in bulk work, where it is whenNeeded
	whenNeeded          // after fsync, before another machine sees it, and withinSecond
	withinSecond        // of the call
)

// tableCall is a call of a row. It gets a number, so that it can be repeated with other names.
type tableCall func(s *scene, n int) error

type tableRow struct {
	begins           string // its first words on the page
	release          string // the first that promised it
	visible, durable moment
	flags            vfs.OpenFlags // of the scene's file, besides Write
	calls            map[string]tableCall
}

var tableRows = []tableRow{
	{begins: "create without", release: "0.1.0", visible: onReturn, durable: whenNeeded, calls: map[string]tableCall{
		"create":   creating(false),
		"chmod":    settingAttr(meta.SetMode),
		"chown":    settingAttr(meta.SetUID | meta.SetGID),
		"utimes":   settingAttr(meta.SetMtime),
		"truncate": settingAttr(meta.SetSize),
		"xattr": func(s *scene, n int) error {
			return s.a.SetXattr(bg, &meta.SetXattr{Ino: s.file.Ino(), Name: sceneXattr, Value: fmt.Append(nil, n)})
		},
	}},
	{begins: "create without", release: "0.5.0", visible: onReturn, durable: whenNeeded, calls: map[string]tableCall{
		"fallocate": func(s *scene, n int) error { return s.file.Allocate(bg, 0, 0, int64(n+1)*sceneWrite) },
	}},
	{begins: "mkdir", release: "0.3.0", visible: onReturn, durable: unlessBulk, calls: map[string]tableCall{
		"mkdir":   making(honeyant.ModeDir, ""),
		"mknod":   making(honeyant.ModeFile, ""),
		"symlink": making(honeyant.ModeSymlink, "target"),
		"O_EXCL":  creating(true),
		"link": func(s *scene, n int) error {
			_, err := s.a.Link(bg, s.file.Ino(), s.dir, fmt.Sprint("new", n))
			return err
		},
		"rename": func(s *scene, n int) error {
			return s.a.Rename(bg, &meta.Rename{OldParent: s.dir, OldName: fmt.Sprint("file", n), NewParent: s.dir, NewName: fmt.Sprint("new", n)})
		},
		"unlink": func(s *scene, n int) error { return s.a.Unlink(bg, s.dir, fmt.Sprint("file", n)) },
		"rmdir":  func(s *scene, n int) error { return s.a.Rmdir(bg, s.dir, fmt.Sprint("dir", n)) },
	}},
	{begins: "write", release: "0.1.0", visible: withinSecond, durable: withinSecond, calls: map[string]tableCall{
		"write": (*scene).write,
	}},
	{begins: "write with", release: "0.1.0", visible: onReturn, durable: onReturn, flags: vfs.OpenFlags{Sync: true},
		calls: map[string]tableCall{"O_SYNC": (*scene).write}},
	{begins: "write with", release: "0.1.0", visible: onReturn, durable: onReturn, calls: map[string]tableCall{
		"fsync":     func(s *scene, n int) error { return errors.Join(s.write(n), s.file.Fsync(bg, false)) },
		"fdatasync": func(s *scene, n int) error { return errors.Join(s.write(n), s.file.Fsync(bg, true)) },
	}},
	{begins: "close", release: "0.1.0", visible: onReturn, durable: ifShared, calls: map[string]tableCall{
		"close": func(s *scene, n int) error {
			f := s.open(s.a, s.file.Ino(), readWrite)
			write(s, f, pattern(sceneWrite, n), int64(n)*sceneWrite)
			return errors.Join(f.Flush(bg, 0), f.Release(bg, 0))
		},
	}},
	{begins: "append", release: "0.1.0", visible: ifShared, durable: ifShared, flags: vfs.OpenFlags{Append: true},
		calls: map[string]tableCall{"append": (*scene).write}},
	{begins: "lock", release: "0.1.0", visible: ifShared, durable: ifShared, calls: map[string]tableCall{
		"unlock": func(s *scene, n int) error { return s.writeLocked(s.file.Ino(), posixLock(1, true), n) },
	}},
	{begins: "umount", release: "0.1.0", visible: onReturn, durable: onReturn, calls: map[string]tableCall{
		"umount": func(s *scene, n int) error { return errors.Join(s.write(n), creating(false)(s, n), s.a.Sync(bg)) },
		"stop": func(s *scene, n int) error {
			err := errors.Join(s.write(n), creating(false)(s, n))
			if n == s.calls-1 {
				err = errors.Join(err, s.a.Close(bg))
				s.cut.Store(true) // the daemon has ended
			}
			return err
		},
	}},
}

func creating(exclusive bool) tableCall {
	return func(s *scene, n int) error {
		_, f, err := s.a.Create(bg, vfs.NewNode{Parent: s.dir, Name: fmt.Sprint("new", n), Mode: 0o644}, readWrite, exclusive)
		if err == nil {
			s.opened = append(s.opened, f) // a close has promises of its own
		}
		return err
	}
}

func making(mode uint32, target string) tableCall {
	return func(s *scene, n int) error {
		_, err := s.a.Make(bg, vfs.NewNode{Parent: s.dir, Name: fmt.Sprint("new", n), Mode: mode, Target: target})
		return err
	}
}

func settingAttr(valid meta.AttrMask) tableCall {
	return func(s *scene, n int) error {
		v := uint32(n + 1)
		_, err := s.a.SetAttr(bg, &meta.SetAttr{Ino: s.file.Ino(), Valid: valid, Mode: 0o600 + v, UID: v, GID: v,
			Size: uint64(v), Mtime: honeyant.TimeOf(time.Unix(int64(v), 0))})
		return err
	}
}

const (
	sceneWrite = 5000 // bytes, too many for the metadata
	sceneXattr = "user.mark"
	longRun    = 20 // calls in a row, which is more than any release has counted
	// aSecond includes the time that the commit takes.
	aSecond = time.Second + 100*time.Millisecond
)

// scene is a directory in which the first machine makes a call, or a run of them.
type scene struct {
	*rivals
	shared bool // the other machine has listed the directory, and has the file open
	busy   bool // it also changes both before each call; 0.1.0 made each change durable then
	calls  int
	file   *vfs.File
	opened []*vfs.File
}

func (s *scene) open(v *vfs.Volume, ino honeyant.Ino, flags vfs.OpenFlags) *vfs.File {
	f, err := v.Open(bg, ino, flags)
	s.ok(err)
	return f
}

func (s *scene) write(n int) error {
	_, err := s.file.WriteAt(bg, pattern(sceneWrite, n), int64(n)*sceneWrite, vfs.WriteFlags{})
	return err
}

func (s *scene) writeLocked(locked honeyant.Ino, lock filelock.Lock, n int) error {
	return errors.Join(s.a.SetLock(bg, locked, lock, true), s.write(n), s.a.Unlock(bg, locked, lock))
}

// play sets the scene up, makes the calls, and hands over to then as soon as the last has returned.
func (s scene) play(t *testing.T, name string, flags vfs.OpenFlags, call tableCall, then func(*scene)) {
	withRivals(t, name, func(r *rivals) {
		s.rivals = r
		for n := range s.calls {
			save(r, r.a, r.dir, fmt.Sprint("file", n), nil)
			mkdir(r, r.a, r.dir, fmt.Sprint("dir", n))
		}
		flags.Write = true
		s.file = s.open(r.a, lookup(r, r.a, r.dir, "a").Ino, flags)
		s.opened = []*vfs.File{s.file}
		if s.shared {
			s.describe(r.b)
			s.opened = append(s.opened, s.open(r.b, s.file.Ino(), readWrite))
		}
		time.Sleep(2 * time.Second)
		r.c.SlowCommits(10 * time.Millisecond)
		for n := range s.calls {
			if s.busy {
				beginRun(r, r.b, r.dir)
				_, err := r.b.SetAttr(bg, &meta.SetAttr{Ino: s.file.Ino(), Valid: meta.SetAtime})
				r.ok(err)
			}
			r.ok(call(&s, n))
		}
		then(&s)
		r.cut.Store(false)
		for _, f := range s.opened {
			f.Release(bg, 0)
		}
	})
}

// describe returns all that the calls can change. Of the times, it has only those that were set.
func (s *scene) describe(v *vfs.Volume) string {
	var text strings.Builder
	for _, line := range names(s, v, s.dir) {
		name, _, _ := strings.Cut(line, " ")
		a := lookup(s, v, s.dir, name)
		fmt.Fprintf(&text, "%s: mode %o, owner %d:%d, %d links", name, a.Mode, a.UID, a.GID, a.Nlink)
		if a.Ino == s.file.Ino() {
			data := load(s, v, a.Ino)
			mark, _ := v.GetXattr(bg, a.Ino, sceneXattr)
			fmt.Fprintf(&text, ", %d bytes, sum %x, mark %q, mtime %d", len(data), crc32.ChecksumIEEE(data), mark, min(a.Mtime.Sec, longRun+1))
		}
		text.WriteString("\n")
	}
	return text.String()
}

// resolve returns what a moment means in this scene.
func (s scene) resolve(m moment) moment {
	switch {
	case m == ifShared && !s.shared:
		return withinSecond
	case m == unlessBulk && !s.shared && s.calls == longRun:
		return whenNeeded
	case m == ifShared, m == unlessBulk, m == whenNeeded && s.busy:
		return onReturn
	}
	return m
}

// check compares what other machines find with what they find long after the same calls.
func (s scene) check(t *testing.T, row tableRow, call tableCall) {
	var before, want string
	nothing := func(*scene, int) error { return nil }
	s.play(t, "before", row.flags, nothing, func(s *scene) { before = s.describe(s.b) })
	s.play(t, "long after", row.flags, call, func(s *scene) {
		time.Sleep(time.Minute)
		want = s.describe(s.b)
		if want == before {
			s.Error("the call changes nothing")
		}
	})
	finds := func(s *scene, v *vfs.Volume) {
		got := s.describe(v)
		if got != want {
			s.Errorf("release %s promised\n%sbut another machine finds\n%s", row.release, want, got)
		}
	}
	s.play(t, "visible", row.flags, call, func(s *scene) {
		if s.resolve(row.visible) != onReturn {
			time.Sleep(aSecond)
		}
		finds(s, s.b)
	})
	for when, wait := range waitsFor(s.resolve(row.durable)) {
		s.play(t, "durable "+when, row.flags, call, func(s *scene) {
			wait(s)
			s.cut.Store(true) // for the others, that is a crash
			newcomer, _ := s.c.OpenLeased(s, nil)
			finds(s, newcomer)
			finds(s, s.b)
		})
	}
}

// waitsFor returns the events of which each must make a call durable.
func waitsFor(m moment) map[string]func(*scene) {
	if m == onReturn {
		return map[string]func(*scene){"on return": func(*scene) {}}
	}
	waits := map[string]func(*scene){"within a second": func(*scene) { time.Sleep(aSecond) }}
	if m == whenNeeded {
		waits["once it is seen"] = func(s *scene) { s.describe(s.b) }
		waits["after fsync"] = func(s *scene) {
			s.ok(s.file.Fsync(bg, false))
			syncDir(s.T, s.a, s.dir)
		}
	}
	return waits
}

func TestEachRowOfThePosixTableHolds(t *testing.T) {
	scenes := map[string]scene{
		"alone":           {calls: 1},
		"alone in a run":  {calls: longRun},
		"shared":          {calls: 1, shared: true},
		"busy":            {calls: 4, shared: true, busy: true},
		"shared in a run": {calls: longRun, shared: true},
	}
	for _, row := range tableRows {
		for name, call := range row.calls {
			for where, s := range scenes {
				t.Run(fmt.Sprintf("%s since %s/%s", name, row.release, where), func(t *testing.T) { s.check(t, row, call) })
			}
		}
	}
	t.Run("the next holder since 0.1.0", nextHolderSeesAll)
}

// nextHolderSeesAll is the lock's row as it applies to the next holder, who reads through a
// descriptor that was open before. The lock may be on another file.
func nextHolderSeesAll(t *testing.T) {
	flock := posixLock(1, true)
	flock.Kind = filelock.Flock
	for kind, lock := range map[string]filelock.Lock{"fcntl": posixLock(1, true), "flock": flock} {
		for _, locked := range []string{"a", "b"} {
			var theirs *vfs.File
			call := func(s *scene, n int) error {
				ino := lookup(s, s.a, s.dir, locked).Ino
				if n == 0 {
					s.opened = append(s.opened, s.open(s.a, ino, readWrite), s.open(s.b, ino, readWrite))
					theirs = s.opened[1]
					readAll(s, theirs)
				}
				return s.writeLocked(ino, lock, n)
			}
			scene{calls: longRun, shared: true}.play(t, kind+" on "+locked, vfs.OpenFlags{}, call, func(s *scene) {
				s.ok(s.b.SetLock(bg, lookup(s, s.b, s.dir, locked).Ino, lock, true))
				if got := len(readAll(s, theirs)); got != longRun*sceneWrite {
					s.Errorf("the next holder finds %d of %d bytes", got, longRun*sceneWrite)
				}
			})
		}
	}
}

func TestEachRowOfThePosixTableHasATest(t *testing.T) {
	page, err := os.ReadFile("../../doc/reference/posix.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n| operation |")
	table, _, _ = strings.Cut(table, "\n\n")
	const head = 2 // the titles and the line below them
	lines := strings.Split(table, "\n")
	tested := map[string]string{}
	for _, line := range lines[min(head, len(lines)):] {
		longest := ""
		for _, row := range tableRows {
			if strings.HasPrefix(line, "| "+row.begins) && len(row.begins) > len(longest) {
				longest = row.begins
			}
		}
		if longest == "" || tested[longest] != "" {
			t.Errorf("tableRows has no test for the row %s", line)
		}
		tested[longest] = line
	}
	for _, row := range tableRows {
		if tested[row.begins] == "" {
			t.Errorf("the page has lost the row %q, which release %s promised", row.begins, row.release)
		}
	}
}
