package isolation

import (
	"errors"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
)

// inView returns the failure of Enter. Its thread ends with the work.
func inView(v View, work func()) (err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if err = v.Enter(); err == nil {
			work()
		}
	}()
	<-done
	return err
}

func newView(t *testing.T, data ...string) View {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	app := &spec.App{Name: "shop", UID: spec.FirstOwnUser, Roles: spec.PathRoles{Data: data}}
	v := ViewOf(app, t.TempDir(), t.TempDir())
	must(t, errors.Join(os.MkdirAll(v.Dir, 0o700), os.WriteFile(v.Files+"/app.py", nil, 0o644)))
	return v
}

func TestAViewTakesWritesOnlyWhereAllCopiesSeeThem(t *testing.T) {
	v := newView(t, "var/uploads", "var/uploads/inner")
	scratch := t.TempDir()
	must(t, inView(v, func() {
		for name, want := range map[string]error{"app.py": unix.EROFS, "var/new": unix.EROFS, v.Dir + "/new": unix.EROFS,
			"/var/lib/honeyant-test": unix.EROFS, "var/uploads/photo": nil, scratch + "/file": nil} {
			if err := os.WriteFile(name, nil, 0o644); !errors.Is(err, want) {
				t.Errorf("a write to %s gives %v, want %v", name, err, want)
			}
		}
	}))
	var dir unix.Stat_t
	must(t, errors.Join(unix.Access(v.Dir+"/var/uploads/photo", unix.F_OK), unix.Stat(v.Dir+"/var/uploads", &dir)))
	if dir.Uid != v.UID {
		t.Errorf("the data directory belongs to %d", dir.Uid)
	}
}

func TestAViewFollowsNoLinkToItsData(t *testing.T) {
	v := newView(t, "var/uploads")
	must(t, os.Symlink(t.TempDir(), v.Dir+"/var"))
	if inView(v, func() {}) == nil {
		t.Error("a directory outside the application was shared")
	}
}

func TestAViewNoticesADataDirectoryThatWasReplaced(t *testing.T) {
	v := newView(t, "uploads")
	replace, replaced := make(chan bool), make(chan error)
	go func() {
		<-replace
		replaced <- errors.Join(os.Rename(v.Dir+"/uploads", v.Dir+"/old"), os.Mkdir(v.Dir+"/uploads", 0o755))
	}()
	holds := func(thread int) bool {
		answer := make(chan bool)
		go func() { answer <- v.Holds(thread) }() // outside the view
		return <-answer
	}
	must(t, inView(v, func() {
		before := holds(unix.Gettid())
		replace <- true
		if err := <-replaced; err != nil || !before || holds(unix.Gettid()) {
			t.Errorf("it holds before: %v, and after: %v: %v", before, holds(unix.Gettid()), err)
		}
	}))
}
