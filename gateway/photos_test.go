package gateway_test

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/caddyserver/caddy/v2"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/thumbnails"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/browser"
)

// gallery is a colony with a folder of photos, and a drive on each of its first two machines.
type gallery struct {
	testing.TB
	*localcluster.Colony
	drives [2]string // addresses with a login
}

func (g gallery) check(err error) {
	g.Helper()
	if err != nil {
		g.Fatal(err)
	}
}

func photoPath(i int) string { return fmt.Sprintf("/photos/IMG_%04d.jpg", i) }

// newGallery has small photos, but with so much noise that their thumbnails have the usual size.
func newGallery(t testing.TB, photos int) gallery {
	if testing.Short() {
		t.Skip("needs a colony: make suite NAME=mounts")
	}
	g := gallery{TB: t, Colony: localcluster.Start(t, localcluster.Options{})}
	noise, random := image.NewGray(image.Rect(0, 0, 480, 360)), rand.New(rand.NewPCG(1, 2))
	for i := range noise.Pix {
		noise.Pix[i] = byte(i%480/3 + random.IntN(50))
	}
	var photo bytes.Buffer
	g.check(errors.Join(jpeg.Encode(&photo, noise, nil), os.MkdirAll(g.Machines[0].Mount+"/files/photos", 0o755)))
	for i := range photos {
		g.check(os.WriteFile(g.Machines[0].Mount+"/files"+photoPath(i), photo.Bytes(), 0o644))
	}
	text := fmt.Sprintf("{\nadmin off\nlog {\noutput discard\n}\ndefault_bind 127.0.0.1\nstorage file_system %s\n}\n", t.TempDir())
	for i, m := range g.Machines[:2] {
		address, file := socket.FreeAddressFor(t, "127.0.0.1"), t.TempDir()+"/users"
		g.check(users.Set(file, anna, "secret"))
		access.RegisterColony(file, registry.Client{}, m.Mount)
		t.Cleanup(func() { access.UnregisterColony(file) })
		text += fmt.Sprintf("http://%s {\nencode gzip\ndav %s/files {\nusers %s\n}\n}\n", address, m.Mount, file)
		g.drives[i] = "http://anna:secret@" + address
	}
	config, err := adapt(text)
	g.check(err)
	g.check(caddy.Load(config, true))
	t.Cleanup(func() { stopCaddy(t) })
	return g
}

func (g gallery) thumbnail(drive, photo int) string {
	g.Helper()
	status, body, _ := client(g.TB, "GET", g.drives[drive]+photoPath(photo)+"?drive=thumbnail", "")
	if status != 200 {
		g.Fatal(status, body)
	}
	return body
}

func TestThumbnailsOnAMount(t *testing.T) {
	g := newGallery(t, 2)
	second := g.Machines[1].Mount
	stored := func(photo int) (os.FileInfo, error) {
		found, _ := filepath.Glob(second + "/" + thumbnails.Dir + "/*/" + filepath.Base(photoPath(photo)))
		return os.Stat(append(found, "")[0])
	}
	first := g.thumbnail(0, 0)
	g.thumbnail(0, 1)
	made, err := stored(0)
	g.check(err)
	// Only a gateway that makes it again would put the time right.
	mark := made.ModTime().Add(-time.Hour)
	found, _ := filepath.Glob(second + "/" + thumbnails.Dir + "/*/" + made.Name())
	g.check(os.Chtimes(found[0], mark, mark))
	same := g.thumbnail(1, 0) == first
	if after, err := stored(0); !same || err != nil || !after.ModTime().Equal(mark) {
		t.Errorf("the second gateway has not used the first one's thumbnail: %v", err)
	}

	g.check(os.Remove(g.Machines[0].Mount + "/files" + photoPath(0)))
	g.check(thumbnails.Store(second).Sweep(t.Context(), time.Now()))
	_, gone := stored(0)
	if _, kept := stored(1); gone == nil || kept != nil {
		t.Errorf("after the sweep: the deleted photo's %v, the other's %v", gone, kept)
	}
	// The trash keeps the order, so it would have the thumbnail before this photo.
	g.check(os.Remove(second + "/files" + photoPath(1)))
	g.Until(2*time.Minute, "the photo in the trash", func() bool {
		found, _ := filepath.Glob(second + "/.trash/*/files" + photoPath(1))
		return len(found) > 0
	})
	if found, _ := filepath.Glob(second + "/.trash/*/" + thumbnails.Dir); len(found) > 0 {
		t.Errorf("the trash has %q", found)
	}
}

// BenchmarkFirstScreenOfPhotos opens a folder of 2,000 photos in a browser with an empty cache,
// through another machine than the one that made the thumbnails. It measures until all on the
// screen are shown. Later rounds find that machine's caches warm, so it reports the slowest.
func BenchmarkFirstScreenOfPhotos(b *testing.B) {
	const photos, goal = 2000, 2000 // milliseconds
	const filled = `(() => {
		const seen = [...document.querySelectorAll(".thumbnail")].filter((img) => img.getBoundingClientRect().top < innerHeight);
		return seen.length > 12 && seen.every((img) => img.classList.contains("ready"));
	})()`
	g := newGallery(b, photos)
	for i := range photos {
		g.thumbnail(0, i)
	}
	tab := browser.NewTab(b)
	tab.Go(g.drives[1] + "/") // the login, which opens no photo
	var slowest float64
	for b.Loop() {
		tab.Call("Network.clearBrowserCache", browser.Params{})
		tab.Go(g.drives[1] + "/photos/")
		tab.Await(filled)
		took := tab.Eval(`performance.now()`).(float64)
		b.Logf("%.0f ms, of which the list took %.0f", took, tab.Eval(`performance.getEntriesByType("resource").find((r) => r.name.includes("drive=list")).duration`))
		slowest = max(slowest, took)
	}
	b.ReportMetric(slowest, "slowest-ms")
	if slowest > goal {
		b.Errorf("the first screen took %.0f ms", slowest)
	}
}
