package webdav

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/webdav"

	"github.com/honeyant/honeyant/drive/access"

	"github.com/honeyant/honeyant/drive/served"
)

func TestWhatTheSystemSaysIsToldInHTTP(t *testing.T) {
	for no, want := range map[syscall.Errno]int{syscall.ENOSPC: 507, syscall.EDQUOT: 507, syscall.EACCES: 403, syscall.EIO: 503, syscall.ENOENT: 409} {
		var f *Failure
		if err := failure(fmt.Errorf("write: %w", &fs.PathError{Op: "write", Path: "x", Err: no}), 409); !errors.As(err, &f) || f.Status != want {
			t.Errorf("%v: %v, want %d", no, f, want)
		}
	}
}

func TestUploadsOfTheDeadAreTakenAway(t *testing.T) {
	for name, want := range map[string]bool{access.TempPrefix + "x": true, access.OldPrefix + "x": false} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		i, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if access.Stale(i, time.Now()) || access.Stale(i, time.Now().Add(25*time.Hour)) != want {
			t.Errorf("%s: want %v", name, want)
		}
	}
}

// HTTP/3 ends a body that is too short like any other.
func TestABodyThatIsTooShortIsNoFile(t *testing.T) {
	dir := t.TempDir()
	r := httptest.NewRequest("PUT", "/a", strings.NewReader("half"))
	r.ContentLength = 8
	var f *Failure
	if err := New(dir).Serve(httptest.NewRecorder(), r, "", nil); !errors.As(err, &f) || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("%v", err)
	}
	if names, err := os.ReadDir(dir); len(names) > 0 || err != nil {
		t.Errorf("%v, %v", names, err)
	}
}

// A file system that hangs holds the requests that wait for it; others hear so, and nothing piles
// up.
func TestRequestsThatFindNoPlaceAreAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New(t.TempDir())
		for range served.MaxRequests {
			root, err := d.files.Enter(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			root.Close()
		}
		var f *Failure
		if err := d.Serve(httptest.NewRecorder(), httptest.NewRequest("GET", "/a", nil), "", nil); !errors.As(err, &f) || f.Status != http.StatusServiceUnavailable {
			t.Errorf("%v", err)
		}
		d.files.Leave(nil)
		if err := d.Serve(httptest.NewRecorder(), httptest.NewRequest("GET", "/a", nil), "", nil); !errors.As(err, &f) || f.Status != http.StatusNotFound {
			t.Errorf("%v", err)
		}
	})
}

func TestLocksAreNotEndless(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLocks()
		h := held{l, newTree(New(""), nil, httptest.NewRequest("LOCK", "/", nil), ""), map[string]func(){}}
		lock := func(name string) (string, error) {
			return h.Create(time.Now(), webdav.LockDetails{Root: name, Duration: time.Minute, ZeroDepth: true})
		}
		var last string
		for i := range maxLocks / 2 {
			var err error
			if last, err = lock(fmt.Sprint("/", i)); err != nil {
				t.Fatal(err)
			}
		}
		var f *Failure
		if _, err := lock("/more"); !errors.As(err, &f) || f.Status != http.StatusServiceUnavailable {
			t.Errorf("%v", err)
		}
		h.t.r.SetBasicAuth("otto", "secret") // another user still gets some
		for i := range maxLocks / 4 {
			if _, err := lock(fmt.Sprint("/otto", i)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := lock("/otto"); !errors.As(err, &f) || f.Status != http.StatusServiceUnavailable {
			t.Errorf("%v", err)
		}
		if err := h.Unlock(time.Now(), last); err != nil {
			t.Fatal(err)
		}
		if _, err := lock("/more"); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Minute)
		if _, err := lock("/later"); err != nil || len(l.ends) != 1 {
			t.Errorf("%v, %d locks", err, len(l.ends))
		}
	})
}

// An upload of unknown length that waits for room, and has taken more than is left, is refused;
// others go on.
func TestAFullDiskIsToldSoon(t *testing.T) {
	root, err := New(t.TempDir()).files.View(t.Context(), access.Visitor{})
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	for _, c := range []struct {
		length, total int64
		took          time.Duration
		refused       bool
	}{
		{-1, math.MaxInt64, 2 * time.Second, true}, {-1, math.MaxInt64, time.Millisecond, false}, {-1, 1, 2 * time.Second, false}, {math.MaxInt64, math.MaxInt64, 2 * time.Second, false},
	} {
		u := &upload{t: &tree{root: root, r: &http.Request{ContentLength: c.length}}}
		if err := u.hopeless(c.took, c.total); errors.Is(err, syscall.ENOSPC) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// The rename has happened, but has reported an error. So the source has the destination's name.
func TestAFailedMoveRemovesNothing(t *testing.T) {
	top := t.TempDir()
	d := New(top)
	root, err := d.files.View(t.Context(), access.Visitor{})
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	move := newTree(d, root, httptest.NewRequest("MOVE", "/from", nil), "")
	err = errors.Join(os.MkdirAll(top+"/from/source", 0o755), os.MkdirAll(top+"/to/old", 0o755),
		move.RemoveAll(t.Context(), "/to"), os.Rename(top+"/from", top+"/to"))
	if err != nil {
		t.Fatal(err)
	}
	failed := &answer{status: http.StatusForbidden, err: syscall.EIO}
	if err := move.end(failed); err == nil || !strings.Contains(failed.err.Error(), move.aside) {
		t.Errorf("%v does not tell where the old folder is", failed.err)
	}
	for _, name := range []string{"to/source", move.aside + "/old"} {
		if _, err := os.Stat(top + "/" + name); err != nil {
			t.Error(err)
		}
	}
}
