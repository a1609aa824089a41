package upgrade_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/fileapi"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// storedFiles are what each stored directory holds, by their sizes: none, inline, in a pack, in a
// chunk, in several.
var storedFiles = map[string]int{"/empty": 0, "/inline": 100, "/some/where/deep/packed": 20_000, "/some/chunk": 700_000, "/chunks": 9 << 20}

// contentOf is the same at all times, and takes little room in an archive.
func contentOf(path string, size int) []byte {
	line := sha256.Sum256([]byte(path))
	return bytes.Repeat(line[:], size/len(line)+1)[:size]
}

// TestStoredDirectories opens what released programs have stored: identity, map, metadata with a
// snapshot of a tree, raft log and its snapshot, a store, and in it a backup of the metadata.
func TestStoredDirectories(t *testing.T) {
	archives, err := filepath.Glob("testdata/stored-*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "n1")
			unpack(t, archive, dir)
			if found, err := filepath.Glob(filepath.Join(dir, "raft/snapshots/*/manifest")); err != nil || len(found) != 1 {
				t.Errorf("the raft log has no snapshot: %v, %v", found, err)
			}
			move(t, dir)
			serveStored(t, dir, 2, checkStored)
			backups, err := daemon.FindBackups(daemon.Search{Dir: dir})
			if err != nil || len(backups) == 0 || !backups[0].Verified {
				t.Errorf("backups in the store: %+v, %v", backups, err)
			}
		})
	}
}

// TestStoredBackups restores the backup that each released program has made.
func TestStoredBackups(t *testing.T) {
	archives, err := filepath.Glob("testdata/stored-*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "n1")
			unpack(t, archive, dir)
			move(t, dir)
			if _, err := daemon.Restore(daemon.Search{Dir: dir}); err != nil {
				t.Fatal(err)
			}
			serveStored(t, dir, 1, checkStoredFiles)
		})
	}
}

// serveStored opens a directory so many times. The second start finds what this program has
// written, but the old map, as after a crash right behind the raise of the level.
func serveStored(t *testing.T, dir string, starts int, check func(*testing.T, string)) {
	t.Helper()
	file := config.Layout(dir).MapFile()
	oldMap, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for start := range starts {
		if start == 1 {
			if err := os.WriteFile(file, oldMap, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		n, err := daemon.Open(t.Context(), dir, daemon.Options{Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		check(t, dir)
		var r api.UpgradeReply
		err = api.UpgradeMethod.Call(t.Context(), api.NewClient(dir).Call, api.UpgradeRequest{Hold: true}, &r)
		if err != nil || wire.Level(r.Level) < wire.Oldest {
			t.Errorf("it serves at level %d: %v", r.Level, err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}

func checkStoredFiles(t *testing.T, dir string) {
	t.Helper()
	files := fileapi.New(filepath.Join(dir, api.SocketName), time.Minute)
	for path, size := range storedFiles {
		if got, err := read(t.Context(), files, path); err != nil || !bytes.Equal(got, contentOf(path, size)) {
			t.Errorf("%s: %d bytes, %v", path, len(got), err)
		}
	}
	if got, err := read(t.Context(), files, "/.snapshots/kept/some/chunk"); err != nil || !bytes.Equal(got, contentOf("/some/chunk", storedFiles["/some/chunk"])) {
		t.Errorf("a file of the snapshot: %d bytes, %v", len(got), err)
	}
}

// withoutNights leaves out the snapshot that a colony takes if it runs past midnight.
func withoutNights(all []snapshot.Snapshot) []snapshot.Snapshot {
	return slices.DeleteFunc(all, func(s snapshot.Snapshot) bool { return s.Schedule == snapshot.Nightly })
}

func checkStored(t *testing.T, dir string) {
	t.Helper()
	checkStoredFiles(t, dir)
	commands := api.NewClient(dir)
	var trees []snapshot.Snapshot
	unlisted := commands.Call(t.Context(), "snapshot.ls", nil, &trees)
	trees = withoutNights(trees)
	if unlisted != nil || len(trees) != 1 || trees[0].Name != "kept" {
		t.Errorf("snapshots of trees: %+v, %v", trees, unlisted)
	}
	var backups []api.BackupStatus
	if err := commands.Call(t.Context(), "backup.ls", nil, &backups); err != nil || len(backups) == 0 {
		t.Errorf("backups: %+v, %v", backups, err)
	}
}

// move gives the node an address that is free here.
func move(t *testing.T, dir string) {
	t.Helper()
	address := socket.FreeAddressFor(t, "127.0.0.1")
	file := filepath.Join(dir, "honeyant.toml")
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	raw = regexp.MustCompile(`(?m)^(listen|advertise) = .*`).ReplaceAll(raw, []byte(`$1 = "`+address+`"`))
	if err := os.WriteFile(file, raw, 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestMakeStored writes testdata anew with the program of a released commit:
// make suite NAME=stored.
func TestMakeStored(t *testing.T) {
	name := os.Getenv("HONEYANT_STORED")
	if name == "" {
		t.Skip("make suite NAME=stored says what to make")
	}
	name, commit, _ := strings.Cut(name, "=")
	m := localcluster.Start(t, localcluster.Options{Program: released.Program(t, commit), Machines: 1, NoMounts: true}).Machines[0]
	files := fileapi.New(filepath.Join(m.Dir, api.SocketName), time.Minute)
	for path, size := range storedFiles {
		if _, err := files.Write(t.Context(), path, contentOf(path, size)); err != nil {
			t.Fatal(err)
		}
	}
	ctx, commands := t.Context(), api.NewClient(m.Dir)
	if err := commands.Call(ctx, "snapshot.begin", snapshot.Request{Path: "some", Name: "kept"}, nil); err != nil {
		t.Fatal(err)
	}
	until(m, "the snapshot is made", func() error {
		var trees []snapshot.Snapshot
		err := commands.Call(ctx, "snapshot.ls", nil, &trees)
		trees = withoutNights(trees)
		if err == nil && (len(trees) != 1 || trees[0].State != snapshot.Ready) {
			err = fmt.Errorf("%+v", trees)
		}
		return err
	})
	growLog(t, m, files)
	until(m, "the backup is made", func() error { // the daemon's first one may be running by now
		return commands.Call(ctx, "backup.make", handlers.BackupRequest{}, nil)
	})
	m.Stop()
	pack(t, m.Dir, "testdata/stored-"+name+".tar.gz")
}

// growLog replaces a small file again and again until the raft log is so long that a snapshot takes
// its place.
func growLog(t *testing.T, m *machine, files *fileapi.Client) {
	t.Helper()
	content := bytes.Repeat([]byte{'x'}, 4000)
	const growing = 30 * time.Minute // the host may be busy
	ctx, stop := context.WithTimeout(t.Context(), growing)
	defer stop()
	var g errgroup.Group
	for n := range 32 {
		g.Go(func() error {
			for ctx.Err() == nil {
				if _, err := files.Write(ctx, fmt.Sprintf("/busy/%d", n), content); err != nil && ctx.Err() == nil {
					return err
				}
				if found, _ := filepath.Glob(filepath.Join(m.Dir, "raft/snapshots/*/manifest")); len(found) > 0 {
					return nil
				}
			}
			return errors.New("no snapshot came")
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
}

// pack makes an archive of a stopped node's directory, without what belongs to the run.
func pack(t *testing.T, dir, archive string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(archive), 0o755); err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(archive)
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewWriterLevel(out, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(z)
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		rel, _ := filepath.Rel(dir, path)
		if err != nil || !d.Type().IsRegular() || rel == "lock" {
			return err
		}
		raw, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{Name: rel, Mode: int64(info.Mode().Perm()), Size: int64(len(raw))}); err != nil {
			return err
		}
		_, err = w.Write(raw)
		return err
	})
	if err := errors.Join(err, w.Close(), z.Close(), out.Close()); err != nil {
		t.Fatal(err)
	}
}

func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	in, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	z, err := gzip.NewReader(in)
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		raw, err := io.ReadAll(r)
		path := filepath.Join(dir, filepath.Clean("/"+h.Name))
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, raw, fs.FileMode(h.Mode))); err != nil {
			t.Fatal(err)
		}
	}
}
