package chunk_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

var (
	testKey, _ = diskkey.Generate()
	compressed = chunk.Options{Compress: func() bool { return true }}
	encrypted  = chunk.Options{Key: testKey}
	encoded    = chunk.Options{Compress: compressed.Compress, Key: testKey, ReserveStep: 64 << 10, Streams: 1}
	encodings  = []struct {
		name string
		chunk.Options
	}{{"plain", chunk.Options{}}, {"compressed", compressed}, {"encrypted", encrypted}, {"both", chunk.Options{Compress: compressed.Compress, Key: testKey}}}
)

// logText is a chunk of a web server's log.
var logText = sync.OnceValue(func() (b []byte) {
	rng := rand.New(rand.NewPCG(1, 1))
	for len(b) < honeyant.ChunkSize {
		b = fmt.Appendf(b, "192.0.2.%d - - [%d] \"GET /articles/%d HTTP/1.1\" 200 %d \"Mozilla/5.0 (X11; Linux x86_64)\"\n", rng.IntN(256), 1e9+len(b)/999, rng.IntN(5000), rng.IntN(90000))
	}
	return b[:honeyant.ChunkSize]
})

// mixed is text for the first 0 to 3 thirds, and then noise.
func mixed(n, length int) []byte {
	b := content(n, length)
	copy(b[:length*(n%4)/3], logText())
	return b
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// One store takes chunks of each encoding in turn, and reads all of them after a crash.
func TestEncodingsSideBySide(t *testing.T) {
	fs := disk.NewMemory(0)
	rng := rand.New(rand.NewPCG(2, 2))
	var all [][]byte
	for _, e := range encodings {
		e.Streams = 1
		s := open(t, fs, e.Options)
		for _, length := range []int{1, 65535, 65536, 65537, 300_000, 1 << 20} {
			var writers []*chunk.Writer // all but the first have no write buffer
			for range 4 {
				data := mixed(len(all)+length, length)
				w, err := s.Create(idOf(len(all)), uint32(length))
				must(t, err)
				for part := range slices.Chunk(data, 1000+rng.IntN(100_000)) {
					_, err := w.Write(part)
					must(t, err)
				}
				all, writers = append(all, data), append(writers, w)
			}
			for _, w := range writers {
				_, _, err := w.Commit(ctx)
				must(t, err)
			}
		}
		fs = fs.Crash(rng)
	}
	s := open(t, fs, encrypted)
	for i, want := range all {
		check(t, s, idOf(i), 0, want)
		if sum, err := s.Verify(ctx, idOf(i), 0); err != nil || sum != chunk.SumOf(idOf(i), want) {
			t.Fatalf("chunk %d: %v, %v", i, sum, err)
		}
		off := rng.IntN(len(want))
		got := make([]byte, 1+rng.IntN(len(want)-off))
		if _, err := s.ReadAt(idOf(i), 0, got, uint32(off)); err != nil || !bytes.HasPrefix(want[off:], got) {
			t.Fatalf("chunk %d, %d bytes at %d: %v", i, len(got), off, err)
		}
	}
}

// What Usage calls saved is free on the real disk.
func TestCompressionFreesBlocks(t *testing.T) {
	fs, err := disk.OpenDir(t.TempDir())
	must(t, err)
	s := open(t, fs, compressed)
	for i := range 6 {
		mustPut(t, s, idOf(i), logText())
	}
	must(t, s.Delete(ctx, idOf(2), 0))
	used := s.Usage().Used
	must(t, s.Close())
	var st syscall.Stat_t
	must(t, syscall.Stat(filepath.Join(fs.Path(), "000000000001.seg"), &st))
	if used > 5<<20 || st.Blocks*512 > used+used/20 {
		t.Errorf("20 MiB of text count as %d bytes and occupy %d", used, st.Blocks*512)
	}
	removeSidecars(t, fs)
	if got := open(t, fs, compressed).Usage().Used; got != used {
		t.Errorf("a scan counts %d bytes, want %d", got, used)
	}
}

// Promise 7 relies on a chunk never taking more room than it does as it is.
func TestEncodingAddsNothing(t *testing.T) {
	var used []int64
	for _, e := range encodings {
		s := open(t, disk.NewMemory(0), e.Options)
		mustPut(t, s, idOf(1), content(1, 1<<20))
		used = append(used, s.Usage().Used)
	}
	if slices.Max(used) != used[0] {
		t.Errorf("used: %v", used)
	}
}

func TestDamagedEncodedFrame(t *testing.T) {
	for _, e := range encodings {
		for off := int64(0); off < 6000; off += 1 + off {
			fs := disk.NewMemory(0)
			s := open(t, fs, e.Options)
			mustPut(t, s, idOf(1), logText()[:300_000])
			scribble(t, fs, "000000000001.seg", 3*4096+off, []byte("damaged"))
			if _, err := s.ReadAt(idOf(1), 0, make([]byte, 10), 0); !errors.Is(err, honeyant.Corrupt) {
				t.Fatalf("%s, damage at %d: %v", e.name, off, err)
			}
			_, err := s.ReadAt(idOf(1), 0, make([]byte, 10), honeyant.FrameSize)
			must(t, err)
		}
	}
}

func TestEncryptedStoreNeedsItsKey(t *testing.T) {
	fs := disk.NewMemory(0)
	s := open(t, fs, encrypted)
	data := []byte("the PIN is 1234")
	mustPut(t, s, idOf(1), data)
	must(t, s.Close())
	stored := slices.Concat(raw(t, fs, "000000000001.seg"), raw(t, fs, "000000000001.idx"))
	word := func(crc uint32) []byte { return binary.BigEndian.AppendUint32(nil, crc) }
	for _, secret := range [][]byte{data, word(chunk.FrameCRC(idOf(1), 0, data)), word(chunk.SumOf(idOf(1), data).CRC)} {
		if bytes.Contains(stored, secret) {
			t.Errorf("%q is on the disk", secret)
		}
	}
	other, _ := diskkey.Generate()
	for _, key := range []*diskkey.Key{nil, other} {
		if _, err := chunk.Open(fs, chunk.Options{Key: key}); !errors.Is(err, honeyant.Permission) {
			t.Errorf("open with a wrong key: %v", err)
		}
	}
	check(t, open(t, fs, encrypted), idOf(1), 0, data)
}

// BenchmarkEncoding writes chunks, and reads 4 KiB of them from the page cache.
func BenchmarkEncoding(b *testing.B) {
	for kind, data := range map[string][]byte{"noise": content(1, honeyant.ChunkSize), "text": logText()} {
		for _, e := range encodings {
			fs, err := disk.OpenDir(b.TempDir())
			must(b, err)
			s, n := open(b, fs, e.Options), 0
			mustPut(b, s, idOf(0), data)
			b.Run(kind+"/"+e.name+"/write", func(b *testing.B) {
				b.SetBytes(int64(len(data)))
				defer reportCPU(b, cpuTime())
				for b.Loop() {
					n++
					mustPut(b, s, idOf(n), data)
				}
				b.ReportMetric(100*float64(s.Usage().Used)/float64((n+1)*len(data)), "%stored")
			})
			b.Run(kind+"/"+e.name+"/read", func(b *testing.B) {
				p := make([]byte, 4096)
				defer reportCPU(b, cpuTime())
				for b.Loop() {
					_, err := s.ReadAt(idOf(0), 0, p, rand.Uint32N(1024)*4096)
					must(b, err)
				}
			})
		}
	}
}

func cpuTime() int64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return u.Utime.Nano() + u.Stime.Nano()
}

func reportCPU(b *testing.B, since int64) {
	b.ReportMetric(float64(cpuTime()-since)/1e3/float64(b.N), "cpu-µs/op")
}
