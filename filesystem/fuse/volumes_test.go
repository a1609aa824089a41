package fuse_test

import (
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

func TestNoProgramReplacesAVolume(t *testing.T) {
	movers := []uint32{processNamed(t, "mv"), processNamed(t, "gmv")}
	synctest.Test(t, func(t *testing.T) {
		v, _ := vfstest.NewSyncLogCluster(t, 3, 1<<30).OpenLeased(t, nil)
		time.Sleep(time.Second)
		ctx, files, owners := t.Context(), vfstest.OverVolume(v), vfs.OwnersOf(v)
		mkdir := func(path string, marked bool) honeyant.Ino {
			succeed(t, files.Mkdir(path))
			a, err := files.Stat(path)
			succeed(t, err)
			if marked {
				succeed(t, v.SetXattr(ctx, &meta.SetXattr{Ino: a.Ino, Name: volumes.Marker, Value: []byte("{}")}))
			}
			succeed(t, v.Publish(ctx, a.Ino))
			return a.Ino
		}
		above, data := mkdir("volumes", false), mkdir("volumes/data", true)
		mkdir("volumes/data@trash", true)
		mkdir("volumes/plain", false)
		mkdir("source", false)

		fs := fuse.New(v, fuse.Options{})
		defer fs.OnUnmount()
		want := func(what string, got, want gofuse.Status) {
			t.Helper()
			if got != want {
				t.Errorf("%s: %v, want %v", what, got, want)
			}
		}
		root := gofuse.InHeader{NodeId: uint64(honeyant.RootIno)}
		rename := func(to string) gofuse.Status {
			return fs.Rename(nil, &gofuse.RenameIn{InHeader: root, Newdir: uint64(above)}, "source", to)
		}
		rmdir := func(name string) gofuse.Status { return fs.Rmdir(nil, &gofuse.InHeader{NodeId: uint64(above)}, name) }
		want("lookup", fs.Lookup(nil, &root, volumes.Dir, new(gofuse.EntryOut)), gofuse.OK)

		want("a rename onto a volume", rename("data"), gofuse.EBUSY)
		inside := gofuse.InHeader{NodeId: uint64(above)}
		for _, names := range [][2]string{{"plain", "data"}, {"data", "plain"}} {
			exchange := &gofuse.RenameIn{InHeader: inside, Newdir: uint64(above), Flags: unix.RENAME_EXCHANGE}
			want("an exchange with a volume", fs.Rename(nil, exchange, names[0], names[1]), gofuse.EBUSY)
		}
		mkdir("volumes/unused", true)
		for _, pid := range movers {
			byMv := inside
			byMv.Pid = pid
			want("mv from another file system", fs.Rmdir(nil, &byMv, "unused"), gofuse.EBUSY)
		}
		want("rmdir of a volume that nobody has owned", rmdir("unused"), gofuse.OK)
		want("rmdir of what no container can name", rmdir("data@trash"), gofuse.OK)
		_, err := owners.Take(ctx, data, "docker", false)
		succeed(t, err)
		want("rmdir of a volume in use", rmdir("data"), gofuse.EBUSY)
		succeed(t, owners.Release(ctx, data, 0))
		want("rmdir of a released volume", rmdir("data"), gofuse.OK)

		data = mkdir("volumes/data", true)
		_, err = owners.Take(ctx, data, "", false)
		succeed(t, err)
		want("a rename onto a volume that a person has taken", rename("data"), gofuse.EBUSY)
		want("its rmdir", rmdir("data"), gofuse.OK)
		want("a rename onto an ordinary directory", rename("plain"), gofuse.OK)
		want("its rmdir", rmdir("plain"), gofuse.OK)
	})
}

// processNamed starts a process with a name, and returns its ID.
func processNamed(t *testing.T, name string) uint32 {
	shell := exec.Command("sh", "-c", "printf $0 >/proc/self/comm; echo; read line", name)
	in, err := shell.StdinPipe()
	succeed(t, err)
	out, err := shell.StdoutPipe()
	succeed(t, err, shell.Start())
	t.Cleanup(func() {
		in.Close()
		shell.Wait()
	})
	_, err = out.Read(make([]byte, 1))
	succeed(t, err)
	return uint32(shell.Process.Pid)
}
