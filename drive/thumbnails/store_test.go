package thumbnails

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/served"
)

// reads counts the reads of a picture, and fails them with err.
type reads struct {
	count  int
	err    error
	queued func() // is called between the header and the decode
}

func (r *reads) Pause() {
	if r.queued != nil {
		r.queued()
	}
}
func (*reads) Resume() {}
func (r *reads) Step() error {
	r.count++
	return r.err
}

type album struct {
	*testing.T
	dir string
}

func newAlbum(t *testing.T) album { return album{t, string(StoreOf(nil, t.TempDir()))} }

func photo(orientation int) []byte {
	return withEXIF(asJPEG(quarters(32, 32)), exif(binary.BigEndian, "MM", orientation))
}

func (a album) put(name string, file []byte) {
	must(0, os.MkdirAll(filepath.Dir(a.dir+"/"+name), 0o755))
	must(0, os.WriteFile(a.dir+"/"+name, file, 0o644))
}

func (a album) get(name string, work *reads) ([]byte, error) {
	f := must(os.Open(a.dir + "/" + name))
	defer f.Close()
	return Store(a.dir).Get(a.Context(), work, f, must(f.Stat()))
}

const made, kept = true, false

func (a album) want(name, colors string, decoded bool) {
	a.Helper()
	var work reads
	got := looks(must(a.get(name, &work)))
	if got != "32x32 "+colors || (work.count > 0) != decoded {
		a.Errorf("%s: %s after %d reads; want %s, decoded %t", name, got, work.count, colors, decoded)
	}
}

// stored returns the paths of all thumbnails.
func (a album) stored() []string {
	return slices.DeleteFunc(must(filepath.Glob(a.dir+"/"+Dir+"/*/*")), func(p string) bool { return filepath.Base(p) == pathFile })
}

func TestAThumbnailIsMadeOnceAndNeverStale(t *testing.T) {
	a := newAlbum(t)
	a.put("trip/a.jpg", photo(1))
	a.want("trip/a.jpg", "rgbw", made)
	a.want("trip/a.jpg", "rgbw", kept)
	must(0, os.Rename(a.dir+"/trip", a.dir+"/2026"))
	a.want("2026/a.jpg", "rgbw", kept)

	// As a program that turns a photo: the same inode, size and mtime.
	before := must(os.Stat(a.dir + "/2026/a.jpg"))
	a.put("2026/a.jpg", photo(3))
	must(0, os.Chtimes(a.dir+"/2026/a.jpg", time.Time{}, before.ModTime()))
	a.want("2026/a.jpg", "wbgr", made)
	if len(a.stored()) != 1 {
		t.Errorf("stored: %q", a.stored())
	}
}

func TestWhatACrashLeavesIsMadeAgain(t *testing.T) {
	a := newAlbum(t)
	a.put("a.jpg", photo(1))
	a.put("b.jpg", photo(3))
	a.want("a.jpg", "rgbw", made)
	a.want("b.jpg", "wbgr", made)
	first, other := a.stored()[0], must(os.ReadFile(a.stored()[1]))
	whole := must(os.ReadFile(first))
	for _, left := range [][]byte{nil, whole[:10], whole[:32], whole[:len(whole)-1], make([]byte, len(whole)), other} {
		must(0, os.WriteFile(first, left, 0o600))
		a.want("a.jpg", "rgbw", made)
		a.want("a.jpg", "rgbw", kept)
	}
	must(0, os.Remove(filepath.Dir(first)+"/"+pathFile))
	must(0, Store(a.dir).Sweep(t.Context(), time.Now()))
	a.want("a.jpg", "rgbw", kept)
}

func TestDamageIsRememberedButAFailedReadIsNot(t *testing.T) {
	a := newAlbum(t)
	a.put("a.jpg", photo(1))
	if _, err := a.get("a.jpg", &reads{err: syscall.EIO}); !errors.Is(err, syscall.EIO) || errors.Is(err, ErrFormat) {
		t.Error(err)
	}
	a.want("a.jpg", "rgbw", made)
	cut := asPNG(quarters(24, 16))
	a.put("cut.png", cut[:len(cut)-20])
	for _, decoded := range []bool{made, kept} {
		var work reads
		if _, err := a.get("cut.png", &work); !errors.Is(err, ErrFormat) || (work.count > 0) != decoded {
			t.Errorf("%v after %d reads", err, work.count)
		}
	}
}

// A program on a mount can keep a file's size and mtime.
func TestAPictureThatChangesInTheQueueIsNotDecoded(t *testing.T) {
	a := newAlbum(t)
	file := blackPNG(8, 8, 8, 0)
	a.put("a.png", file)
	mtime := must(os.Stat(a.dir + "/a.png")).ModTime()
	enlarge := func() {
		copy(file, pngHeader(8000, 8000, 8, 6, 0))
		a.put("a.png", file)
		must(0, os.Chtimes(a.dir+"/a.png", time.Time{}, mtime))
	}
	var err error
	got := allocated(func() { _, err = a.get("a.png", &reads{queued: enlarge}) })
	if !errors.Is(err, served.ErrChanged) || got > overhead {
		t.Errorf("%v after %d bytes", err, got)
	}
}

// observed is a context that calls a function whenever it is asked.
type observed struct {
	context.Context
	asked func()
}

func (o observed) Err() error {
	o.asked()
	return o.Context.Err()
}

// A change of the colony's sites reloads all gateways, so their timers agree.
func TestOnlyOneGatewaySweeps(t *testing.T) {
	a, now := newAlbum(t), time.Now()
	a.put("a.jpg", photo(1))
	a.want("a.jpg", "rgbw", made)
	must(0, os.Remove(a.dir+"/a.jpg"))
	second := sync.OnceFunc(func() {
		if err := Store(a.dir).Sweep(t.Context(), now); err != nil || len(a.stored()) != 1 {
			t.Errorf("a second sweep ran beside the first: %v", err)
		}
	})
	if err := Store(a.dir).Sweep(observed{t.Context(), second}, now); err != nil || len(a.stored()) != 0 {
		t.Errorf("%v; stored: %q", err, a.stored())
	}
}

func TestADirectoryThatOthersCanReadIsNotUsed(t *testing.T) {
	plants := map[string]func(store, elsewhere string) error{
		"symlink": func(store, elsewhere string) error { return os.Symlink(elsewhere, store) },
		"mode":    func(store, _ string) error { return errors.Join(os.Mkdir(store, 0o700), os.Chmod(store, 0o755)) },
	}
	if os.Geteuid() == 0 {
		plants["owner"] = func(store, _ string) error { return errors.Join(os.Mkdir(store, 0o700), os.Chown(store, 1000, 1000)) }
	}
	for name, plant := range plants {
		a := newAlbum(t)
		a.put("a.jpg", photo(1))
		must(0, os.Mkdir(a.dir+"/private", 0o700))
		must(0, plant(a.dir+"/"+Dir, "private"))
		a.want("a.jpg", "rgbw", made)
		if err := Store(a.dir).Sweep(t.Context(), time.Now()); err == nil || len(must(os.ReadDir(a.dir+"/"+Dir))) > 0 {
			t.Errorf("%s: it was used; the sweep said %v", name, err)
		}
	}
}

func TestThumbnailsGoWithTheirPictures(t *testing.T) {
	a, now := newAlbum(t), time.Now()
	sweep := func(after time.Duration, want int) {
		t.Helper()
		must(0, Store(a.dir).Sweep(t.Context(), now.Add(after)))
		if len(a.stored()) != want {
			t.Errorf("after %v: %q, want %d", after, a.stored(), want)
		}
	}
	sweep(0, 0)
	if _, err := os.Stat(a.dir + "/" + Dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a sweep has made the store: %v", err)
	}
	for _, name := range []string{"d/stays", "d/deleted", "d/changed", "gone/a", "moved/a"} {
		a.put(name, photo(1))
		a.want(name, "rgbw", made)
	}
	sweep(0, 5)
	a.put("d/changed", photo(3))
	must(0, errors.Join(os.Remove(a.dir+"/d/deleted"), os.RemoveAll(a.dir+"/gone"), os.Rename(a.dir+"/moved", a.dir+"/there")))
	a.want("there/a", "rgbw", kept)
	sweep(time.Hour, 5) // as another gateway would ask
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Store(a.dir).Sweep(ended, now.Add(24*time.Hour)); err == nil {
		t.Error("an interrupted sweep passes for a whole one")
	}
	sweep(24*time.Hour, 2)
	a.want("d/stays", "rgbw", kept)
	a.want("there/a", "rgbw", kept)
	must(0, errors.Join(os.RemoveAll(a.dir+"/d"), os.RemoveAll(a.dir+"/there")))
	sweep(48*time.Hour, 0)
	if left := must(os.ReadDir(a.dir + "/" + Dir)); len(left) != 2 || left[0].Name() != lockFile || left[1].Name() != sweptFile {
		t.Errorf("left: %v", left)
	}
}
