package caddyfs_test

import (
	"io/fs"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/gateway/caddyfs"
)

func TestASiteWithoutAMountKeepsTheSameRules(t *testing.T) {
	cluster := vfstest.NewCluster(t, 1, 1<<30)
	client, _ := daemon(t, cluster)
	for _, name := range []string{"/www/page", "/private", "/.honeyant/gateway/key", "/vault/pki/key"} {
		if _, err := client.Write(t.Context(), name, []byte(name)); err != nil {
			t.Fatal(err)
		}
	}
	access.ProtectInVolume("/vault/pki")
	v := cluster.Open(t, nil)
	www, err := v.Lookup(t.Context(), honeyant.RootIno, "www")
	for name, target := range map[string]string{"in": "page", "out": "../private", "key": "/.honeyant/gateway/key", "pki": "/vault/pki"} {
		if err == nil {
			_, err = v.Make(t.Context(), vfs.NewNode{Parent: www.Ino, Name: name, Mode: honeyant.ModeSymlink | 0o777, Target: target})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	published := access.Publish(t.Context(), []string{"."})
	for _, c := range []struct {
		root, name      string
		exposed, served bool
	}{
		{"www", "www/in", false, true}, {"www", "www/out", false, false}, {"www", "www/out", true, true},
		{"www", "www/key", true, false}, {"www", "www/pki/key", true, false},
		{".", "www/out", false, true}, {".", "www/key", false, false}, {".", ".honeyant/gateway/key", false, false},
	} {
		site := &access.Site{Context: access.WithExpose(published, access.Expose{Symlinks: c.exposed}), Root: c.root, Files: &caddyfs.FS{Client: client}}
		if _, err := fs.ReadFile(site, c.name); (err == nil) != c.served {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if list, err := fs.ReadDir(&access.Site{Context: published, Root: ".", Files: &caddyfs.FS{Client: client}}, "."); err != nil || len(list) != 3 {
		t.Error(list, err)
	}
}
