package served_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/meta/record"
)

// growingFile is a local file whose attributes answer as a colony would.
type growingFile struct {
	*testing.T
	f      *os.File
	first  []byte
	steady io.ReaderAt
}

func newGrowingFile(t *testing.T, size int) *growingFile {
	g := &growingFile{T: t, first: make([]byte, size)}
	_, err := rand.NewChaCha8([32]byte{}).Read(g.first)
	g.ok(err)
	g.f, err = os.Create(filepath.Join(t.TempDir(), "log"))
	g.ok(err)
	t.Cleanup(func() { g.f.Close() })
	g.write(g.first, "1")
	g.ok(unix.Fsetxattr(int(g.f.Fd()), record.XattrVersion, []byte("mark 1"), 0))
	opened, err := door.Stat(g.f)
	g.ok(err)
	g.steady = served.Steady(g.f, opened)
	return g
}

func (g *growingFile) ok(err error) {
	g.Helper()
	if err != nil {
		g.Fatal(err)
	}
}

// write writes at the file's position. since is the version from which it has only grown.
func (g *growingFile) write(p []byte, since string) {
	_, err := g.f.Write(p)
	g.ok(err)
	g.ok(unix.Fsetxattr(int(g.f.Fd()), record.XattrGrown, []byte("mark "+since), 0))
}

// read fails the test if it gets other bytes than the first.
func (g *growingFile) read(at, size int) error {
	g.Helper()
	got := make([]byte, size)
	n, err := g.steady.ReadAt(got, int64(at))
	if err == nil && !bytes.Equal(got[:n], g.first[at:at+size]) {
		g.Fatalf("%d bytes at %d are wrong", size, at)
	}
	return err
}

func TestGrowingFileIsReadInAnyOrder(t *testing.T) {
	const size = 3<<20 + 17
	g, chance := newGrowingFile(t, size), rand.New(rand.NewPCG(1, 1))
	for range 100 {
		g.write([]byte("line\n"), "1")
		at := chance.IntN(size)
		g.ok(g.read(at, min(size-at, 1<<chance.IntN(22))))
	}
}

func TestGrowingFileIsCheckedOnceAMebibyte(t *testing.T) {
	const size, piece = 3 << 20, 32 << 10
	g := newGrowingFile(t, size)
	g.write([]byte("line\n"), "1")
	g.ok(g.read(0, piece))
	g.ok(g.read(piece, piece))
	_, err := g.f.Seek(0, io.SeekStart)
	g.ok(err)
	g.write(make([]byte, size+100), "2")
	for at := 2 * piece; at <= 1<<20; at += piece {
		g.ok(g.read(at, piece))
	}
	for _, at := range []int{1<<20 + piece, piece} { // the failed read must leave no bytes behind
		err = g.read(at, piece)
		if !errors.Is(err, served.ErrChanged) {
			t.Errorf("a read at %d after an overwrite: %v", at, err)
		}
	}
}
