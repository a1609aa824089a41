package thumbnails

import (
	"bytes"
	"compress/zlib"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var colors = map[rune]color.RGBA{'r': {200, 30, 30, 255}, 'g': {30, 200, 30, 255}, 'b': {30, 30, 200, 255}, 'w': {220, 220, 220, 255}}

// quarters paints red and green above blue and white.
func quarters(width, height int) *image.RGBA {
	m, order := image.NewRGBA(image.Rect(0, 0, width, height)), []color.RGBA{colors['r'], colors['g'], colors['b'], colors['w']}
	for y := range height {
		for x := range width {
			m.SetRGBA(x, y, order[2*x/width+2*y/height*2])
		}
	}
	return m
}

func distance(a, b color.Color) int {
	r1, g1, b1, _ := a.RGBA()
	r2, g2, b2, _ := b.RGBA()
	apart := func(x, y uint32) int { return int(max(x, y)-min(x, y)) >> 8 }
	return max(apart(r1, r2), apart(g1, g2), apart(b1, b2))
}

// looks returns a thumbnail's size and the colours of its quarters.
func looks(thumbnail []byte) string {
	m := must(jpeg.Decode(bytes.NewReader(thumbnail)))
	n, seen := m.Bounds().Dx(), ""
	for i := range 4 {
		quarter := image.Rect(0, 0, n/4, n/4).Add(image.Pt(n/8+i%2*n/2, n/8+i/2*n/2))
		mean, name := pixels{at: m.(image.RGBA64Image).RGBA64At}.average(quarter), '?'
		for r, c := range colors {
			if distance(mean, c) < 8 {
				name = r
			}
		}
		seen += string(name)
	}
	return fmt.Sprintf("%dx%d %s", n, m.Bounds().Dy(), seen)
}

func asJPEG(m image.Image) []byte {
	var b bytes.Buffer
	must(0, jpeg.Encode(&b, m, nil))
	return b.Bytes()
}

func asPNG(m image.Image) []byte {
	var b bytes.Buffer
	must(0, png.Encode(&b, m))
	return b.Bytes()
}

func asGIF(m image.Image) []byte {
	p := image.NewPaletted(m.Bounds(), color.Palette{colors['r'], colors['g'], colors['b'], colors['w']})
	for i := range p.Pix {
		p.Set(i%p.Stride, i/p.Stride, m.At(i%p.Stride, i/p.Stride))
	}
	var b bytes.Buffer
	must(0, gif.Encode(&b, p, nil))
	return b.Bytes()
}

func testdata(name string) []byte { return must(os.ReadFile("testdata/" + name)) }

func sourceOf(file []byte) *source {
	return &source{file: bytes.NewReader(file), size: int64(len(file)), step: func() error { return nil }}
}

func thumbnailOf(file []byte) ([]byte, error) {
	s := sourceOf(file)
	p, err := inspect(s)
	if err != nil {
		return nil, err
	}
	return p.render(context.Background(), s)
}

func segment(marker byte, data ...byte) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{0xff, marker}, uint16(len(data)+2)), data...)
}

func chunk(kind string, data []byte) []byte {
	c := slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(data))), []byte(kind), data)
	return binary.BigEndian.AppendUint32(c, crc32.ChecksumIEEE(c[4:]))
}

// greyJPEG has no subsampling. Its tables have one code of one bit, so its data are all zero.
func greyJPEG(frame byte, width, height, components int) []byte {
	header := []byte{8, byte(height >> 8), byte(height), byte(width >> 8), byte(width), byte(components)}
	scan := []byte{byte(components)}
	for id := range byte(components) {
		header = append(header, id+1, 0x11, 0)
		scan = append(scan, id+1, 0)
	}
	last := byte(63)
	if frame == markProgressive {
		last = 0
	}
	code := append([]byte{1}, make([]byte, 16)...)
	return slices.Concat([]byte{0xff, 0xd8}, segment(markAdobe, []byte("Adobe\x00\x00\x00\x00\x00\x00\x00")...),
		segment(markQuantizer, make([]byte, 65)...), segment(frame, header...),
		segment(markHuffman, slices.Concat([]byte{0}, code, []byte{0x10}, code)...), segment(markScan, append(scan, 0, last, 0)...),
		make([]byte, min(components*divideUp(width, 8)*divideUp(height, 8)/4+1, 4<<20)), []byte{0xff, markEnd})
}

func pngHeader(width, height uint32, depth, kind, interlace byte) []byte {
	size := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, width), height)
	return append([]byte("\x89PNG\r\n\x1a\n"), chunk("IHDR", append(size, depth, kind, 0, 0, interlace))...)
}

// blackPNG has four channels. If it is interlaced, its sides must be multiples of 8.
func blackPNG(width, height int, depth, interlace byte) []byte {
	rows := height + int(interlace)*height*7/8
	var data bytes.Buffer
	z := must(zlib.NewWriterLevel(&data, zlib.BestSpeed))
	must(z.Write(make([]byte, rows+width*height*int(depth)/2)))
	must(0, z.Close())
	return slices.Concat(pngHeader(uint32(width), uint32(height), depth, 6, interlace), chunk("IDAT", data.Bytes()), chunk("IEND", nil))
}

func webPOfSize(width, height uint16) []byte {
	file := testdata("lossy.webp")
	binary.LittleEndian.PutUint16(file[26:], width)
	binary.LittleEndian.PutUint16(file[28:], height)
	return file
}

func exif(order binary.AppendByteOrder, mark string, orientation int) []byte {
	tiff := order.AppendUint32(order.AppendUint16([]byte(mark), 42), 8)
	tiff = append(order.AppendUint16(tiff, 2), make([]byte, 12)...)
	tiff = order.AppendUint32(order.AppendUint16(order.AppendUint16(tiff, 0x0112), 3), 1)
	return append(order.AppendUint16(tiff, uint16(orientation)), 0, 0)
}

func withEXIF(file, tiff []byte) []byte {
	return slices.Concat(file[:2], segment(markEXIF, append([]byte("Exif\x00\x00"), tiff...)...), file[2:])
}

func TestEachFormatGivesItsSquare(t *testing.T) {
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"JPEG":        {asJPEG(quarters(640, 480)), "320x320 rgbw"},
		"large JPEG":  {asJPEG(quarters(2050, 2400)), "257x257 rgbw"},
		"progressive": {testdata("progressive.jpg"), "83x83 rgbw"},
		"PNG":         {asPNG(quarters(400, 900)), "320x320 rgbw"},
		"GIF":         {asGIF(quarters(100, 64)), "64x64 rgbw"},
		"WebP":        {testdata("lossy.webp"), "83x83 rgbw"},
	} {
		if got := looks(must(thumbnailOf(c.file))); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	clear := must(jpeg.Decode(bytes.NewReader(must(thumbnailOf(blackPNG(8, 8, 16, 1))))))
	if distance(clear.At(4, 4), color.White) > 1 {
		t.Errorf("what is transparent became %v", clear.At(4, 4))
	}
}

func TestAllEightOrientationsComeUpright(t *testing.T) {
	photo, drawing := asJPEG(quarters(96, 64)), asPNG(quarters(96, 64))
	for orientation, want := range strings.Fields("rgbw rgbw grwb wbgr bwrg rbgw brwg wgbr gwrb rgbw") {
		big, little := exif(binary.BigEndian, "MM", orientation), exif(binary.LittleEndian, "II", orientation)
		for _, file := range [][]byte{withEXIF(photo, big), withEXIF(photo, little), slices.Concat(drawing[:33], chunk("eXIf", big), drawing[33:])} {
			if got := looks(must(thumbnailOf(file))); got != "64x64 "+want {
				t.Errorf("orientation %d: %s, want %s", orientation, got, want)
			}
		}
	}
}

// Each pixel must be the mean of the 64 that the library decodes.
func TestAnEighthAgreesWithTheLibrary(t *testing.T) {
	noise, random := image.NewGray(image.Rect(0, 0, 203, 99)), rand.New(rand.NewPCG(1, 2))
	for i := range noise.Pix {
		noise.Pix[i] = byte(i%203/2 + random.IntN(100))
	}
	files := map[string][]byte{"grey": asJPEG(noise), "420": asJPEG(quarters(96, 80))}
	for _, name := range must(filepath.Glob("testdata/*.jpg")) {
		files[name] = must(os.ReadFile(name))
	}
	for name, file := range files {
		full := must(jpeg.Decode(bytes.NewReader(file)))
		j := &jpegReader{in: sourceOf(file).from(2, 64)}
		eighth, err := j.decodeEighth(t.Context())
		if err != nil || eighth.bounds.Max != full.Bounds().Max.Add(image.Pt(7, 7)).Div(8) {
			t.Fatalf("%s: %v, %v", name, eighth.bounds, err)
		}
		// Colour has one mean for a whole MCU, so the comparison goes by those.
		for y := range full.Bounds().Dy() / 8 / j.maxV {
			for x := range full.Bounds().Dx() / 8 / j.maxH {
				area := image.Rect(x*j.maxH, y*j.maxV, (x+1)*j.maxH, (y+1)*j.maxV)
				got := eighth.average(area)
				want := pixels{at: full.(image.RGBA64Image).RGBA64At}.average(image.Rectangle{area.Min.Mul(8), area.Max.Mul(8)})
				if distance(got, want) > 6 {
					t.Errorf("%s at %v: %v, want %v", name, area, got, want)
				}
			}
		}
	}
}

func TestWhatTheLibraryCannotReadGetsAnEighth(t *testing.T) {
	for _, name := range []string{"1x3.jpeg", "progressive-restarts.jpeg"} {
		picture, err := must(inspect(sourceOf(testdata(name)))).decode(t.Context())
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for want, at := range map[rune]image.Point{'r': {1, 1}, 'g': {10, 1}, 'b': {1, 8}, 'w': {10, 8}} {
			if got := picture.at(at.X, at.Y); distance(got, colors[want]) > 8 {
				t.Errorf("%s at %v: %v, want %c", name, at, got, want)
			}
		}
	}
}

func allocated(do func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

func TestADecodeAllocatesNoMoreThanPlanned(t *testing.T) {
	interlaced := asGIF(quarters(2000, 1500))
	interlaced[bytes.IndexByte(interlaced, 0x2c)+9] |= 0x40
	for name, file := range map[string][]byte{
		"JPEG, 2 MP":                greyJPEG(markBaseline, 1600, 1200, 3),
		"JPEG, 50 MP":               greyJPEG(markBaseline, 8160, 6144, 3),
		"JPEG, progressive, 2 MP":   greyJPEG(markProgressive, 1600, 1200, 3),
		"JPEG, progressive, 5 MP":   greyJPEG(markProgressive, 2600, 1950, 3),
		"JPEG, progressive, 200 MP": greyJPEG(markProgressive, 16320, 12240, 3),
		"JPEG, progressive, CMYK":   greyJPEG(markProgressive, 1600, 1200, 4),
		"PNG, 12 MP":                blackPNG(4032, 3024, 8, 0),
		"PNG, one row":              blackPNG(2_000_000, 1, 8, 0),
		"PNG, 16 bits, interlaced":  blackPNG(2000, 1496, 16, 1),
		"GIF, interlaced":           interlaced,
		"WebP, 12 MP":               webPOfSize(4032, 3024), // its data end early, after the allocation
	} {
		s := sourceOf(file)
		p, err := inspect(s)
		if err != nil {
			t.Fatal(name, err)
		}
		got := allocated(func() { _, err = p.render(t.Context(), s) })
		t.Logf("%s: %.1f MiB of %.1f", name, float64(got)/(1<<20), float64(p.memory+overhead)/(1<<20))
		if got > p.memory+overhead || err != nil && !strings.HasPrefix(name, "WebP") {
			t.Errorf("%s: %d bytes, planned %d; %v", name, got, p.memory+overhead, err)
		}
	}
}

func TestLargePicturesAreRefusedByTheirHeader(t *testing.T) {
	for name, file := range map[string][]byte{
		"JPEG":           greyJPEG(markBaseline, 16000, 16000, 3),
		"CMYK":           greyJPEG(markBaseline, 4000, 3000, 4),
		"PNG":            pngHeader(4000, 3300, 8, 6, 0),
		"16 bits":        pngHeader(3000, 2200, 16, 6, 0),
		"interlaced":     pngHeader(3000, 2200, 8, 6, 1),
		"one row":        pngHeader(10_000_000, 1, 8, 6, 0),
		"largest header": pngHeader(1<<32-1, 1<<32-1, 16, 6, 1),
		"GIF":            []byte("GIF89a\xff\xff\xff\xff"),
		"WebP":           webPOfSize(16383, 16383),
	} {
		var err error
		if got := allocated(func() { _, err = thumbnailOf(file) }); err != ErrTooLarge || got > 1<<20 {
			t.Errorf("%s: %v after %d bytes", name, err, got)
		}
	}
	for _, file := range [][]byte{nil, []byte("<svg/>"), testdata("lossless.webp"), pngHeader(0, 5, 8, 6, 0)} {
		if _, err := thumbnailOf(file); !errors.Is(err, ErrFormat) {
			t.Errorf("%.20q: %v", file, err)
		}
	}
}

func TestDamagedPicturesAreErrors(t *testing.T) {
	random, small := rand.New(rand.NewPCG(1, 2)), quarters(24, 16)
	files := [][]byte{withEXIF(asJPEG(small), exif(binary.BigEndian, "MM", 6)), asPNG(small), asGIF(small)}
	for _, name := range []string{"422-restarts.jpg", "apart.jpg", "progressive-late.jpg", "lossy.webp"} {
		files = append(files, testdata(name))
	}
	for _, whole := range files {
		cut := whole[:len(whole)/2]
		if whole[0] == 0xff { // a JPEG that has some of its pixels is shown
			cut = whole[:bytes.Index(whole, []byte{0xff, markScan})+4]
		}
		if _, err := thumbnailOf(cut); !errors.Is(err, ErrFormat) {
			t.Errorf("a part of %.8q: %v", whole, err)
		}
		for range 100 {
			file := slices.Clone(whole)
			for range 3 {
				file[random.IntN(min(len(file), 700))] = byte(random.Uint32())
			}
			s := sourceOf(file)
			p, err := inspect(s)
			if err == nil && p.width*p.height < 1e6 {
				_, err = p.render(t.Context(), s)
				if file[0] == 0xff { // small ones do not get there by themselves
					readEighth(t.Context(), s)
				}
			}
			if err != nil && !errors.Is(err, ErrFormat) && err != ErrTooLarge {
				t.Errorf("%q: %v", file, err)
			}
		}
	}
}

func TestAJPEGWithoutItsEndShowsWhatItHas(t *testing.T) {
	photo := asJPEG(quarters(1000, 750))
	for lacks, want := range map[int]string{2: "320x320 rgbw", 100: "320x320 rgbw", len(photo) / 2: "320x320 rg??"} {
		cut := photo[:len(photo)-lacks]
		var thumbnail []byte
		used := allocated(func() { thumbnail = must(thumbnailOf(cut)) })
		if got, planned := looks(thumbnail), must(inspect(sourceOf(cut))).memory+overhead; got != want || used > planned {
			t.Errorf("without %d bytes: %s, in %d bytes of %d", lacks, got, used, planned)
		}
	}
	for _, file := range [][]byte{
		greyJPEG(markBaseline, 4000, 3000, 3), testdata("422-restarts.jpg"), testdata("apart.jpg"), testdata("progressive-late.jpg"),
	} {
		if _, err := thumbnailOf(file[:len(file)-20]); err != nil {
			t.Errorf("a JPEG of %d bytes without its end: %v", len(file), err)
		}
	}
}

// Each scan can cost a pass over all blocks, so a small file could take its turn's whole minute.
func TestAJPEGWithTooManyScansIsRefused(t *testing.T) {
	file := greyJPEG(markProgressive, 64, 64, 1)
	first := bytes.Index(file, []byte{0xff, markScan})
	withScans := func(n int) []byte {
		return slices.Concat(file[:first], bytes.Repeat(file[first:len(file)-2], n), file[len(file)-2:])
	}
	if _, err := thumbnailOf(withScans(100)); err != nil { // the most that libjpeg's programs write
		t.Error(err)
	}
	if _, err := thumbnailOf(withScans(1000)); !errors.Is(err, ErrFormat) {
		t.Errorf("with 1,000 scans: %v", err)
	}
}

// FuzzPictures wants a thumbnail or a refusal, and no panic.
func FuzzPictures(f *testing.F) {
	small := quarters(24, 16)
	f.Add(withEXIF(asJPEG(small), exif(binary.BigEndian, "MM", 6)))
	f.Add(greyJPEG(markProgressive, 24, 16, 4))
	f.Add(asPNG(small))
	f.Add(asGIF(small))
	for _, name := range must(filepath.Glob("testdata/*.*[gp]")) {
		f.Add(must(os.ReadFile(name)))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		s := sourceOf(file)
		p, err := inspect(s)
		if err == nil && p.width*p.height < 1e6 {
			_, err = p.render(t.Context(), s)
			if file[0] == 0xff { // small ones do not get there by themselves
				readEighth(t.Context(), s)
			}
		}
		if err != nil && !errors.Is(err, ErrFormat) && err != ErrTooLarge {
			t.Error(err)
		}
	})
}

// readEighth reads each pixel of an eighth, if there is one.
func readEighth(ctx context.Context, s *source) {
	if eighth, err := (&jpegReader{in: s.from(2, 64)}).decodeEighth(ctx); err == nil {
		eighth.average(eighth.bounds)
	}
}

func TestDecodesWaitForMemory(t *testing.T) {
	free := func(p plan) bool {
		ok := memory.TryAcquire(max(p.memory+overhead, memoryBudget/maxDecodes))
		if ok {
			memory.Release(max(p.memory+overhead, memoryBudget/maxDecodes))
		}
		return ok
	}
	small, large := plan{memory: 1}, plan{memory: 40 << 20}
	release := must(small.reserve(t.Context()))
	if !free(small) || free(large) {
		t.Error("a small decode must leave room for a small one, and not for a large one")
	}
	release()
	release = must(large.reserve(t.Context()))
	ctx, cancel := context.WithCancel(t.Context())
	waited := make(chan error)
	go func() {
		_, err := small.reserve(ctx)
		waited <- err
	}()
	cancel()
	if err := <-waited; err != context.Canceled || free(small) {
		t.Errorf("beside a large decode: %v", err)
	}
	release()
	if !free(large) {
		t.Error("memory was not given back")
	}
}
