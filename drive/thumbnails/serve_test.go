package thumbnails

import (
	"errors"
	"image"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/honeyant/honeyant/internal/host/sandbox"
)

// slowVisitor lets something happen while its answer is under way.
type slowVisitor struct {
	*httptest.ResponseRecorder
	meanwhile func(size int)
}

func (v slowVisitor) Write(p []byte) (int, error) {
	v.meanwhile(len(p))
	return len(p), nil
}

func TestSlowVisitorsHoldABoundedMemory(t *testing.T) {
	a, noise := newAlbum(t), image.NewGray(image.Rect(0, 0, 1000, 1000))
	must(rand.NewChaCha8([32]byte{}).Read(noise.Pix))
	a.put("a.jpg", asJPEG(noise))
	f := must(os.Open(a.dir + "/a.jpg"))
	defer f.Close()
	ask := func(call string, meanwhile func(int)) error {
		return Store(a.dir).Serve(slowVisitor{httptest.NewRecorder(), meanwhile}, httptest.NewRequest("GET", "/?drive="+call, nil), &reads{}, f)
	}
	for range 2 { // the room comes back
		held := 0
		var another func(int)
		another = func(size int) {
			held += size
			if held > 32<<20 {
				t.Fatalf("visitors hold %d bytes", held)
			}
			if errors.Is(ask("preview", another), ErrBusy) {
				must(0, ask("thumbnail", func(int) {}))
			}
		}
		must(0, ask("preview", another))
	}
}

func TestVisitorsWhoComeTogetherShareOneRunOfAHelper(t *testing.T) {
	if !sandbox.Has("vipsthumbnail") {
		t.Skip("needs Landlock, and: apt-get install libvips-tools ffmpeg")
	}
	a := newAlbum(t)
	a.put("a.heic", testdata("photo.heic"))
	_, err := a.get("a.heic", &reads{queued: func() {
		must(a.get("a.heic", &reads{}))
		t.Setenv("PATH", t.TempDir()) // a second run would fail
	}})
	if err != nil {
		t.Error(err)
	}
}
