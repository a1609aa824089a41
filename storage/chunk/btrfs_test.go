package chunk_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

// btrfs mounts a file system of its own, of so many MiB.
func btrfs(t *testing.T, size int64) (at string) {
	t.Helper()
	if _, err := exec.LookPath("mkfs.btrfs"); err != nil || os.Getuid() != 0 {
		t.Skip("needs root and mkfs.btrfs")
	}
	image, at := filepath.Join(t.TempDir(), "image"), t.TempDir()
	f, err := os.Create(image)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(size << 20); err != nil {
		t.Fatal(err)
	}
	f.Close()
	for _, line := range [][]string{{"mkfs.btrfs", "-q", image}, {"mount", "-o", "loop", image, at}} {
		if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			t.Skipf("%v: %v: %s", line, err, out)
		}
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", at).CombinedOutput(); err != nil {
			t.Errorf("umount: %v: %s", err, out)
		}
	})
	return at
}

// freeOn is what a btrfs has left once all that was freed is.
func freeOn(t *testing.T, at string) int64 {
	t.Helper()
	d, err := os.Open(at)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	var st unix.Statfs_t
	for range 2 { // the second one ends the transaction that the first one's frees are in
		if err := unix.Syncfs(int(d.Fd())); err != nil {
			t.Fatal(err)
		}
	}
	if err := unix.Fstatfs(int(d.Fd()), &st); err != nil {
		t.Fatal(err)
	}
	return int64(st.Bfree) * st.Bsize
}

// copying is a disk in memory that the store treats like btrfs.
type copying struct{ *disk.Memory }

func (copying) CopiesOnWrite() bool { return true }

// What is deleted there stays so, its neighbours are whole, and a full disk hinders nobody.
func TestDeleteWhereWritesAreCopied(t *testing.T) {
	fs := copying{disk.NewMemory(64 << 20)}
	s := open(t, fs, chunk.Options{Capacity: 32 << 20})
	gens := map[int]honeyant.Generation{}
	for i := range 40 {
		gens[i] = mustPut(t, s, idOf(i), content(i, 1000*i))
	}
	fs.Inject(disk.Fault{Op: disk.OpWrite, Nth: 1, Err: syscall.ENOSPC})
	for i := 0; i < 40; i += 2 {
		if err := s.Delete(ctx, idOf(i), 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs, chunk.Options{Capacity: 32 << 20})
	for i := range 40 {
		if _, err := s.Stat(idOf(i), 0); (err == nil) != (i%2 == 1) {
			t.Errorf("chunk %d: %v", i, err)
		} else if err == nil {
			check(t, s, idOf(i), gens[i], content(i, 1000*i))
		}
	}
}

// btrfs keeps a whole extent as long as any part of it is in use, and writes nothing in place.
// Deleting frees the space nevertheless, and works when other programs have filled the disk.
func TestDeletingFreesBtrfs(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long: run it without -short")
	}
	deleteOnBtrfs(t, false)
	deleteOnBtrfs(t, true)
	t.Run("room behind a sync log", replayOnBtrfs)
}

func deleteOnBtrfs(t *testing.T, upgrade bool) {
	at := btrfs(t, 640)
	fs, err := disk.OpenDir(filepath.Join(at, "store"))
	if err != nil {
		t.Fatal(err)
	}
	s := open(t, fs, chunk.Options{})
	if upgrade {
		must(t, s.Upgrade())
	}
	rng := rand.New(rand.NewPCG(1, 2))
	const count = 150
	length := func(i int) int { return []int{20 << 10, 200 << 10, 1 << 20, 3 << 20}[i%4] + i }
	for i := range count {
		mustPut(t, s, idOf(i), content(i, length(i)))
	}
	before, gone := freeOn(t, at), int64(0)
	for _, i := range rng.Perm(count)[:count/2] {
		if err := s.Delete(ctx, idOf(i), 0); err != nil {
			t.Fatal(err)
		}
		gone += int64(length(i))
	}
	if freed := freeOn(t, at) - before; freed < gone*9/10 {
		t.Errorf("%d MiB were deleted, %d MiB are free again", gone>>20, freed>>20)
	}

	filler, err := os.Create(filepath.Join(at, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	for piece := make([]byte, 1<<20); len(piece) > 0; {
		if _, err := filler.Write(piece); err != nil {
			piece = piece[:len(piece)/2]
		} else if err := filler.Sync(); err != nil {
			break
		}
	}
	deleted := 0
	for i := range count {
		if err := s.Delete(ctx, idOf(i), 0); err != nil {
			t.Errorf("chunk %d on a full disk: %v", i, err)
			break
		}
		deleted++
	}
	t.Logf("%d deleted on the full disk, %d MiB free then", deleted, freeOn(t, at)>>20)
}

// replayOnBtrfs lets another program fill the disk while a sync log is open.
func replayOnBtrfs(t *testing.T) {
	at := btrfs(t, 256)
	fs, err := disk.OpenDir(filepath.Join(at, "store"))
	must(t, err)
	s := open(t, fs, chunk.Options{})
	must(t, errors.Join(s.Upgrade(), s.SyncLogs().Create(idOf(1)), s.SyncLogs().Append(idOf(1), 1, false, []byte("one"))))
	filler, err := os.Create(filepath.Join(at, "filler"))
	must(t, err)
	defer filler.Close()
	for size := 1 << 20; size >= 4096; {
		if _, err := filler.Write(content(2, size)); errors.Is(errors.Join(err, filler.Sync()), syscall.ENOSPC) {
			size /= 16
		}
	}
	_, _, err = s.SyncLogs().Seal(idOf(1))
	must(t, err)
	replay, data := honeyant.NewChunkID(1, 7, chunk.ReplayCounters+1), content(1, chunk.MaxLogSize)
	if _, err := put(s, idOf(2), data); !errors.Is(err, honeyant.NoSpace) {
		t.Errorf("another chunk: %v", err)
	}
	check(t, s, replay, mustPut(t, s, replay, data), data)
	must(t, s.Close())
}
