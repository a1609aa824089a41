package thumbnails

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/sandbox"
)

func TestMain(m *testing.M) {
	if err := sandbox.Enter(); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

func (a album) preview(name string, work *reads) []byte {
	f := must(os.Open(a.dir + "/" + name))
	defer f.Close()
	return must(Store(a.dir).Preview(a.Context(), work, f, must(f.Stat())))
}

// previewLooks is looks for a picture that is no square.
func previewLooks(preview []byte) string {
	size := must(jpeg.DecodeConfig(bytes.NewReader(preview)))
	return fmt.Sprintf("%dx%d %s", size.Width, size.Height, strings.Fields(looks(must(thumbnailOf(preview))))[1])
}

func profileOf(space string, size int) []byte {
	profile := bytes.Repeat([]byte{7}, size)
	binary.BigEndian.PutUint32(profile, uint32(size))
	copy(profile[16:], space)
	return profile
}

func TestAThumbnailKeepsItsColourProfile(t *testing.T) {
	small, large := profileOf("RGB ", 536), profileOf("RGB ", 70_000)
	photo, drawing, webP := asJPEG(quarters(32, 32)), asPNG(quarters(32, 32)), testdata("lossy.webp")
	inJPEG := func(parts ...[]byte) []byte {
		file := slices.Clone(photo[:2])
		for i, part := range parts {
			file = append(file, segment(0xe2, slices.Concat([]byte("ICC_PROFILE\x00"), []byte{byte(i + 1), byte(len(parts))}, part)...)...)
		}
		return append(file, photo[2:]...)
	}
	packed := bytes.NewBufferString("P3\x00\x00")
	z := zlib.NewWriter(packed)
	must(z.Write(small))
	must(0, z.Close())
	for name, c := range map[string]struct{ file, want []byte }{
		"JPEG":      {inJPEG(small), small},
		"two parts": {inJPEG(large[:40_000], large[40_000:]), large},
		"PNG":       {slices.Concat(drawing[:33], chunk("iCCP", packed.Bytes()), drawing[33:]), small},
		"WebP":      {slices.Concat(webP[:12], binary.LittleEndian.AppendUint32([]byte("ICCP"), 536), small, webP[12:]), small},
		"a part":    {inJPEG(large[:40_000]), nil},
		"CMYK":      {inJPEG(profileOf("CMYK", 536)), nil},
	} {
		thumbnail := must(thumbnailOf(c.file))
		if got := must(inspect(sourceOf(thumbnail))).profile; !bytes.Equal(got, c.want) || !strings.HasSuffix(looks(thumbnail), "rgbw") {
			t.Errorf("%s: a profile of %d bytes, and %s", name, len(got), looks(thumbnail))
		}
	}
}

func TestAPreviewIsWholeUprightAndKeptForAMonth(t *testing.T) {
	a, photo := newAlbum(t), asJPEG(quarters(96, 64))
	for i, want := range []string{"96x64 rgbw", "96x64 grwb", "96x64 wbgr", "96x64 bwrg", "64x96 rbgw", "64x96 brwg", "64x96 wgbr", "64x96 gwrb"} {
		a.put("a.jpg", withEXIF(photo, exif(binary.BigEndian, "MM", i+1)))
		if got := previewLooks(a.preview("a.jpg", &reads{})); got != want {
			t.Errorf("orientation %d: %s, want %s", i+1, got, want)
		}
	}
	must(a.get("a.jpg", &reads{}))
	for _, days := range []int{29, 31} {
		must(0, Store(a.dir).Sweep(t.Context(), time.Now().AddDate(0, 0, days)))
		var preview, thumbnail reads
		a.preview("a.jpg", &preview)
		must(a.get("a.jpg", &thumbnail))
		if preview.count > 0 != (days > 30) || thumbnail.count > 0 {
			t.Errorf("after %d days: %d and %d reads", days, preview.count, thumbnail.count)
		}
	}
}

func TestAPreviewFillsAScreenWithinItsPlan(t *testing.T) {
	for want, file := range map[string][]byte{
		"1512x1134": greyJPEG(markBaseline, 4032, 3024, 3),
		"2040x1536": greyJPEG(markBaseline, 8160, 6144, 3),
		"1667x1":    blackPNG(5000, 1, 8, 0),
	} {
		s := sourceOf(file)
		s.preview = true
		p := must(inspect(s))
		var preview []byte
		took := allocated(func() { preview = must(p.render(t.Context(), s)) })
		size := must(jpeg.DecodeConfig(bytes.NewReader(preview)))
		if fmt.Sprintf("%dx%d", size.Width, size.Height) != want || took > p.memory+overhead {
			t.Errorf("%s: %+v in %d bytes, planned %d", want, size, took, p.memory+overhead)
		}
	}
}

func TestMoreEighthsShowTheDetail(t *testing.T) {
	decode := func(file []byte, eighths int) (pixels, error) {
		return (&jpegReader{in: sourceOf(file).from(2, 64), extra: eighths - 1}).decodeEighth(t.Context())
	}
	random := rand.New(rand.NewPCG(1, 2))
	for _, name := range []string{"444.jpg", "422-restarts.jpg", "apart.jpg", "rgb.jpg"} {
		file := testdata(name)
		got, want := must(decode(file, 8)), must(jpeg.Decode(bytes.NewReader(file)))
		for i := range 101 * 83 {
			if x, y := i%101, i/101; distance(got.at(x, y), want.At(x, y)) > 4 {
				t.Fatalf("%s at %d, %d: %v, want %v", name, x, y, got.at(x, y), want.At(x, y))
			}
		}
		for range 50 { // damage must not make it panic
			file[len(file)/4+random.IntN(len(file)/2)] = byte(random.IntN(255))
			decode(file, 3)
		}
	}
	wave := func(x, y float64) float64 { return 128 + 50*math.Sin(x/6) + 50*math.Cos(y/9) }
	m := image.NewGray(image.Rect(0, 0, 64, 64))
	for i := range m.Pix {
		m.Pix[i] = byte(wave(float64(i%64)+0.5, float64(i/64)+0.5))
	}
	for n := 2; n < 8; n++ {
		got, scale := must(decode(asJPEG(m), n)), 8/float64(n)
		for i := range 64 * n * n {
			x, y := i%(8*n), i/(8*n)
			if want := wave((float64(x)+0.5)*scale, (float64(y)+0.5)*scale); math.Abs(float64(got.at(x, y).R>>8)-want) > 8 {
				t.Fatalf("%d eighths at %d, %d: %v, want %.0f", n, x, y, got.at(x, y), want)
			}
		}
	}
}

func TestHelpersReadWhatPhonesMake(t *testing.T) {
	if !sandbox.Has("vipsthumbnail") || !sandbox.Has("ffmpeg") {
		t.Skip("needs Landlock, and: apt-get install libvips-tools ffmpeg")
	}
	a := newAlbum(t)
	for name, want := range map[string]string{"photo.heic": "rgbw", "photo.avif": "rgbw", "video.mp4": "gwrb"} {
		a.put(name, testdata(name))
		for _, decoded := range []bool{made, kept} {
			var work reads
			if got := looks(must(a.get(name, &work))); !strings.HasSuffix(got, want) || work.count > 0 != decoded {
				t.Errorf("%s: %s after %d reads", name, got, work.count)
			}
		}
	}
	if got := previewLooks(a.preview("photo.heic", &reads{})); got != "101x83 rgbw" {
		t.Errorf("the preview is %s", got)
	}
	a.put("cut.heic", testdata("photo.heic")[:100])
	waits := 0
	for range 2 {
		_, err := a.get("cut.heic", &reads{queued: func() { waits++ }})
		if !errors.Is(err, ErrFormat) || waits != 2 { // for the turn, and for one run
			t.Errorf("a damaged file: %v after %d waits", err, waits)
		}
	}
}

func TestAVideoThatFadesInIsNoBlackTile(t *testing.T) {
	if !sandbox.Has("ffmpeg") {
		t.Skip("needs Landlock, and: apt-get install ffmpeg")
	}
	a := newAlbum(t)
	for name, isLit := range map[string]bool{"fading.mp4": true, "black.mp4": false} {
		a.put(name, testdata(name))
		m := must(jpeg.Decode(bytes.NewReader(must(a.get(name, &reads{})))))
		if red, _, _, _ := m.At(4, 4).RGBA(); red>>8 > 50 != isLit {
			t.Errorf("%s has the brightness %d", name, red>>8)
		}
	}
}

func TestAMissingHelperLeavesNoMark(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	a := newAlbum(t)
	a.put("a.heic", testdata("photo.heic"))
	_, err := a.get("a.heic", &reads{})
	if !errors.Is(err, ErrFormat) || len(a.stored()) > 0 {
		t.Errorf("%v; stored: %q", err, a.stored())
	}
}
