package exports

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/nfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// The table has no volume, so it cannot take a lease.
func TestPeekAsksOnlyTheGivenMetadata(t *testing.T) {
	colony := vfstest.NewCluster(t, 1, 1<<30)
	v := colony.Open(t, nil)
	fs := vfstest.OverVolume(v)
	must(t, errors.Join(fs.Mkdir("a"), fs.Mkdir("a/b"), v.Drain(t.Context())))
	dir, err := fs.Stat("a/b")
	must(t, err)
	server, err := nfs.New(t.Context(), nfs.Options{Volume: v, Settings: colony.Leader.Direct()})
	must(t, err)
	defer server.Close()
	table := &Table{server: server, entries: []entry{{Export: api.Export{Protocol: NFS, Name: "/a/b", Listen: "127.0.0.1:2049"}, Root: dir.Ino, served: &nfs.Export{}}}}
	if list, err := table.Peek(t.Context(), colony.Leader.Direct()); err != nil || len(list) != 1 || list[0].Problem != "" {
		t.Errorf("%+v, %v", list, err)
	}
	must(t, errors.Join(fs.Rename("a", "c"), v.Drain(t.Context())))
	if list, _ := table.Peek(t.Context(), colony.Leader.Direct()); !strings.Contains(list[0].Problem, "moved") {
		t.Errorf("%+v", list)
	}
}
