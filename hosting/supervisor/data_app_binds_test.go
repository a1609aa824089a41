package supervisor

import (
	"os"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/hosting/compose"
)

func TestNoContainersLinkLeadsABindAway(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	l := &launch{Service: Service{Dir: dir}, files: &manifest.Manifest{Entries: []manifest.Entry{{Path: "ours", Target: other}, {Path: "via", Target: "planted"}}}}
	for link, target := range map[string]string{"ours": other, "via": "planted", "planted": other, "inside": "."} {
		check(t, os.Symlink(target, dir+"/"+link))
	}
	binds := func(name string, readOnly bool) error {
		mounts := []compose.Mount{{Type: "bind", Source: dir, ReadOnly: readOnly}, {Type: "bind", Source: dir + "/" + name}}
		return l.checkBinds(&compose.Config{Services: map[string]*compose.Service{"web": {Volumes: mounts}}})
	}
	check(t, binds("ours", false))
	check(t, binds("inside", false))
	check(t, binds("planted", true))
	refused(t, binds("planted", false), "a container may have made")
	refused(t, binds("via", false), "by the link "+dir+"/planted")
}

func TestAContainersUserGetsItsBinds(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	root, err := os.OpenRoot(t.TempDir())
	check(t, err)
	defer root.Close()
	l := &launch{Service: Service{Dir: root.Name()}, files: &manifest.Manifest{}}
	check(t, root.Mkdir("data", 0o755))
	for _, name := range []string{"data/seed", "data/theirs", "settings"} {
		check(t, root.WriteFile(name, nil, 0o644))
		l.files.Entries = append(l.files.Entries, manifest.Entry{Path: name})
	}
	check(t, root.Lchown("data/theirs", 7, 7))
	check(t, root.Symlink("..", "data/sub"))
	l.files.Entries = append(l.files.Entries, manifest.Entry{Path: "data/sub/settings"})
	service := &compose.Service{User: "1000:1000", Chosen: &compose.Image{}, Volumes: []compose.Mount{
		{Type: "bind", Source: l.Dir + "/data"}, {Type: "bind", Source: l.Dir + "/new"}, {Type: "bind", Source: l.Dir + "/settings", ReadOnly: true}}}
	check(t, l.giveBinds(t.Context(), root, service))
	for name, want := range map[string]uint32{".": 0, "data": 1000, "data/seed": 1000, "data/theirs": 7, "new": 1000, "settings": 0} {
		info, err := root.Lstat(name)
		check(t, err)
		if got := info.Sys().(*syscall.Stat_t).Uid; got != want {
			t.Errorf("%s belongs to %d, want %d", name, got, want)
		}
	}
}
