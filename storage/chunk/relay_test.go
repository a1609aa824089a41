package chunk_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

func framesOf(data []byte) [][]byte {
	return slices.Collect(slices.Chunk(bytes.Clone(data), honeyant.FrameSize))
}

func crcOf(id honeyant.ChunkID, data []byte, n int) uint32 {
	rest := data[n*honeyant.FrameSize:]
	return chunk.FrameCRC(id, uint32(n), rest[:min(len(rest), honeyant.FrameSize)])
}

// relay stores data from the frames that arrive, and returns the frames to pass on.
func relay(t testing.TB, s *chunk.Store, id honeyant.ChunkID, data []byte, frames [][]byte) [][]byte {
	t.Helper()
	w, err := s.Create(id, uint32(len(data)))
	must(t, err)
	for n := range frames {
		frames[n], err = w.RelayFrame(frames[n], crcOf(id, data, n))
		must(t, err)
	}
	_, _, err = w.Commit(ctx)
	must(t, err)
	return frames
}

// Each store keeps a relayed chunk as if it had encoded it alone, whatever the one before it does.
func TestRelayBetweenEncodings(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	var all [][]byte
	for _, length := range []int{1, 65535, 65536, 65537, 66_000, 300_000, 1 << 20} {
		for kind := range 4 {
			all = append(all, mixed(kind, length))
		}
	}
	for _, from := range encodings {
		for _, to := range encodings {
			t.Run(from.name+" to "+to.name, func(t *testing.T) {
				fs := disk.NewMemory(0)
				first, second := open(t, disk.NewMemory(0), from.Options), open(t, fs, to.Options)
				alone := open(t, disk.NewMemory(0), to.Options)
				for i, data := range all {
					relay(t, second, idOf(i), data, relay(t, first, idOf(i), data, framesOf(data)))
					mustPut(t, alone, idOf(i), data)
				}
				if got, want := second.Usage().Used, alone.Usage().Used; got != want {
					t.Errorf("it uses %d bytes, want %d", got, want)
				}
				second = open(t, fs.Crash(rng), to.Options)
				for i, data := range all {
					check(t, first, idOf(i), 0, data)
					check(t, second, idOf(i), 0, data)
				}
			})
		}
	}
}

func TestRelayRefusesDamage(t *testing.T) {
	data := logText()[:honeyant.FrameSize]
	compress := func(frame []byte) []byte {
		padded := append(bytes.Clone(data), frame...) // short chunks are not compressed
		return relay(t, open(t, disk.NewMemory(0), compressed), idOf(1), padded, framesOf(padded))[1]
	}
	whole := compress(data)
	flipped := bytes.Clone(whole)
	flipped[len(whole)/2] ^= 4
	for name, frame := range map[string][]byte{
		"a flipped bit":    flipped,
		"cut short":        whole[:len(whole)-1],
		"twice":            slices.Concat(whole, whole),
		"other bytes":      compress(logText()[1:][:len(data)]),
		"too few bytes":    compress(data[1:]),
		"not compressed":   data[1:],
		"full, but others": logText()[1:][:len(data)],
		"empty":            nil,
	} {
		for _, e := range encodings {
			s := open(t, disk.NewMemory(0), e.Options)
			w, err := s.Create(idOf(1), uint32(len(data)))
			must(t, err)
			if _, err := w.RelayFrame(frame, crcOf(idOf(1), data, 0)); !errors.Is(err, honeyant.Corrupt) {
				t.Errorf("%s, %s: %v", name, e.name, err)
			}
			if _, _, err := w.Commit(ctx); err == nil {
				t.Errorf("%s, %s: committed", name, e.name)
			}
			w.Abort()
		}
	}
}

// BenchmarkRelay compares a store that must compress text with one that receives it compressed.
func BenchmarkRelay(b *testing.B) {
	data := logText()
	for _, name := range []string{"first", "second"} {
		b.Run(name, func(b *testing.B) {
			fs, err := disk.OpenDir(b.TempDir())
			must(b, err)
			s, n := open(b, fs, compressed), 0
			frames := relay(b, s, idOf(0), data, framesOf(data))
			b.SetBytes(int64(len(data)))
			defer reportCPU(b, cpuTime())
			for b.Loop() {
				if n++; name == "first" {
					frames = framesOf(data)
				}
				relay(b, s, idOf(n), data, frames)
			}
		})
	}
}
