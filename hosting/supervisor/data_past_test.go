package supervisor

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// newPlainRig has a plain command without known data.
func newPlainRig(t *testing.T) *dataRig {
	r := newRig(t)
	r.Command = []string{"app"}
	check(t, r.Abandon(t.Context(), "ada"))
	return r
}

// watch is that of a new runner.
func (r *dataRig) watch() *DataWatch {
	k := &DataWatch{Service: r.Service}
	check(r.t, k.introduce(r.t.Context()))
	check(r.t, k.refresh(r.t.Context()))
	return k
}

func localData(k *DataWatch) string {
	var report spec.ServiceReport
	k.Describe(&report)
	return fmt.Sprint(report.LocalData)
}

func TestAnUnwatchedPastNeedsAPersonsWord(t *testing.T) {
	for epoch, want := range []bool{false, true} {
		r := newPlainRig(t)
		r.owned.Epoch = uint64(epoch)
		r.watch()
		r.owned.Epoch++
		if got := localData(r.watch()); strings.Contains(got, "--confirm") != want {
			t.Errorf("after %d older owners: %s", epoch, got)
		}
		check(t, r.Confirm(t.Context()))
		if got := localData(r.watch()); got != "[]" {
			t.Error(got)
		}
	}
}

func TestAnotherServiceInheritsNoPromise(t *testing.T) {
	for _, c := range []struct{ removed, otherDir, otherCommand, inherits bool }{
		{removed: true, inherits: true},
		{otherDir: true, otherCommand: true, inherits: true}, // a restore and a change
		{removed: true, otherDir: true},
		{removed: true, otherCommand: true},
	} {
		r := newRig(t)
		note := r.watch().StartNote(spec.Service{})
		check(t, r.Ignore(t.Context(), "/"))
		if c.removed {
			_, err := r.Retire(t.Context())
			check(t, err)
		}
		if c.otherDir {
			r.Dir = t.TempDir()
		}
		if c.otherCommand {
			r.Command = []string{"app"}
		}
		k := r.watch()
		if k.skips("/opt/app") != c.inherits || (k.StartNote(spec.Service{}) == note) != c.inherits {
			t.Errorf("%+v: %+v", c, k.record.Load())
		}
		refused(t, r.start(bob), "on the disk of ada")
	}
}

func TestOnlyDataBindAService(t *testing.T) {
	t.Chdir(t.TempDir()) // an absolute path there would be scratch
	k := newPlainRig(t).watch()
	check(t, os.Mkdir("app", 0o700))
	check(t, os.WriteFile("app/program", []byte("code"), 0o600))
	since := time.Now().Add(time.Millisecond)
	time.Sleep(50 * time.Millisecond) // the times of files are coarse
	for name, text := range map[string]string{"upload": "1", "app.pid": "4711\n", "lock": ""} {
		check(t, os.WriteFile("app/"+name, []byte(text), 0o600))
	}
	check(t, syscall.Mknod("app/socket", syscall.S_IFSOCK, 0))
	k.note(spec.DataItem{On: ada, Path: "app"})
	k.save(t.Context())
	r := &run{data: k, written: map[string]witness{"app": {"app/upload", since}}}
	want := func(when string, bound bool) {
		r.forgetDeleted(t.Context())
		if _, barred := k.record.Load().Bars(bob); barred != bound {
			t.Errorf("%s: %s", when, localData(k))
		}
	}
	want("written", true)
	check(t, os.Rename("app/upload", "app/kept"))
	want("renamed", true)
	check(t, os.Remove("app/kept"))
	want("deleted", false)
}

// A stand-by lacks a moved /data, and makes it in its parent.
func TestTheRootCanBeAMovedPathsParent(t *testing.T) {
	root, err := OpenDirectory("/", false)
	check(t, err)
	check(t, root.Close())
}
