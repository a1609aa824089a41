package access

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tree makes files that hold their own names, and symlinks written "name -> target". $ is the top.
func tree(t *testing.T, names ...string) string {
	t.Helper()
	top := RealPath(t.TempDir()) + "/top"
	for _, line := range names {
		name, target, isLink := strings.Cut(line, " -> ")
		must(t, os.MkdirAll(filepath.Dir(top+"/"+name), 0o755))
		if isLink {
			must(t, os.Symlink(strings.ReplaceAll(target, "$", top), top+"/"+name))
		} else {
			must(t, os.WriteFile(top+"/"+name, []byte(name), 0o644))
		}
	}
	return top
}

func view(t *testing.T, top string, who Visitor, e Expose) *View {
	t.Helper()
	dir, err := os.Open(top)
	must(t, err)
	v, err := Open(WithExpose(t.Context(), e), dir, who)
	must(t, err)
	t.Cleanup(func() { v.Close() })
	return v
}

// member is anna with the folders of these lines.
func member(t *testing.T, top, lines string) Visitor {
	t.Helper()
	file := t.TempDir() + "/users"
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(lines, "$", top)), 0o600))
	return Visitor{Name: "anna", Users: users.Open(file)}
}

func TestSymlinksAreJudgedByWhereTheyLead(t *testing.T) {
	top := tree(t, "a/f", "../outside", ".honeyant/key", ".honeyant-dav-x", "d/.snapshots/mine", ".snapshots/s/f",
		"a/up -> ../a/f", "whole -> $/a/f", "round -> ../top/a/f", "dir -> a/", "out -> ../outside", "nowhere -> ../nothing",
		"key -> .honeyant/key", "temp -> .honeyant-dav-x", "old -> .snapshots/s", "loop -> loop", "above -> ..")
	plain, exposing := view(t, top, Visitor{}, Expose{}).Staging(), view(t, top, Visitor{}, Expose{Snapshots: true, Symlinks: true})
	for name, want := range map[string][2]error{
		"a/up": {}, "whole": {}, "round": {}, "dir/f": {}, "dir/../a/f": {}, "above/top/a/f": {}, "d/.snapshots/mine": {},
		"out": {ErrLeadsOut, nil}, "above/outside": {ErrLeadsOut, nil}, "nowhere": {ErrLeadsOut, unix.ENOENT},
		"old/f": {unix.ENOENT, nil}, "key": {unix.ENOENT, unix.ENOENT}, "temp": {unix.ENOENT, unix.ENOENT},
		".honeyant-dav-x": {nil, unix.ENOENT}, "above/top/.honeyant/key": {unix.ENOENT, unix.ENOENT},
		"loop": {unix.ELOOP, unix.ELOOP}, "a/f/x": {unix.ENOTDIR, unix.ENOTDIR},
	} {
		for i, v := range []*View{plain, exposing} {
			_, readErr := v.ReadFile(name)
			_, statErr := v.Stat(name)
			if !errors.Is(readErr, want[i]) || !errors.Is(statErr, want[i]) {
				t.Errorf("%s with %+v: %v and %v, want %v", name, v.Expose, readErr, statErr, want[i])
			}
		}
	}
	if _, err := exposing.OpenFile("out", os.O_WRONLY, 0); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("a write outside: %v", err)
	}
	bucket, err := exposing.Sub("a")
	must(t, err)
	defer bucket.Close()
	if _, err := bucket.Stat("../d"); !errors.Is(err, ErrLeadsOut) {
		t.Errorf("from one bucket to another: %v", err)
	}
}

func TestASymlinkSwappedInMeanwhileOpensNothing(t *testing.T) {
	top := tree(t, "d/key", ".honeyant/key", "link -> .honeyant")
	v := view(t, top, Visitor{}, Expose{})
	done := make(chan error)
	go func() {
		var err error
		for i := 0; i < 5000 && err == nil; i++ {
			err = unix.Renameat2(unix.AT_FDCWD, top+"/d", unix.AT_FDCWD, top+"/link", unix.RENAME_EXCHANGE)
		}
		done <- err
	}()
	for range 5000 {
		if text, err := v.ReadFile("d/key"); err == nil && string(text) != "d/key" {
			t.Errorf("read %s", text)
			break
		}
	}
	must(t, <-done)
}

func TestChangesStayWithinOwnFolders(t *testing.T) {
	top := tree(t, "home/otto/f", "book/f", "team/f", "team/conf/key", "team/book -> ../book/f")
	Protect(top+"/team/conf/key", top+"/team/later/key")
	v := view(t, top, member(t, top, "everybody writes:$/home/{user}\neverybody reads:$/book\nanna writes:$/team"), Expose{})
	must(t, v.MakeFolders())
	if info, err := v.Stat("home/anna"); err != nil || info.Mode().Perm() != 0o700 {
		t.Fatal(info, err)
	}
	for what, err := range map[string]error{
		"link a file that is read-only":  v.Link("book/f", "home/anna/f"),
		"move it":                        v.Rename("book/f", "home/anna/f"),
		"write it through a symlink":     v.MayWrite("team/book"),
		"move into another's folder":     v.Rename("team/f", "home/otto/g"),
		"make a folder beside the own":   v.MkdirAll("home/new/x", nil),
		"ask for that":                   v.MayWrite("home/new/x"),
		"remove the own folder":          v.Rmdir("home/anna"),
		"uncover a secret":               v.Rename("team/conf", "team/open"),
		"bring a secret of one's own":    v.Rename("home/anna/x", "team/later"),
		"use uploads of a foreign place": v.Staging().Mkdir("book/"+Uploads, 0o700),
	} {
		if !errors.Is(err, fs.ErrPermission) {
			t.Errorf("%s: %v", what, err)
		}
	}
	must(t, errors.Join(v.MayWrite("home/anna/new/deep/f"), v.MayWrite("home/anna/"), v.MayRemove("team/book"),
		v.MkdirAll("home/anna/a/b", nil), v.Rename("team/f", "home/anna/a/b/f"), v.Staging().MkdirAll("home/"+Uploads+"/1", nil),
		v.RemoveAll("home/anna/a", func() error { return nil })))
	if names, err := v.Names("home"); err != nil || strings.Join(names, " ") != "anna" {
		t.Error(names, err)
	}
}

func TestSecretsAreKnownUnderEveryMount(t *testing.T) {
	s := newSecrets([]string{"/etc/users", "/srv/colony/conf/users"}, []string{"/certs/pki"}, []proc.Mount{
		{Major: 8, Root: "/", Point: "/"}, {Major: 8, Root: "/etc", Point: "/www/bound"}, {Major: 9, Root: "/", Point: "/other"},
		{Minor: 1, Root: "/", Point: "/srv/colony", Type: ColonyType}, {Minor: 2, Root: "/", Point: "/mnt", Type: ColonyType},
	})
	for p, want := range map[string]bool{
		"/www/bound/users": true, "/mnt/conf/users": true, "/mnt/certs/pki": true, "/srv/colony/certs/pki": true,
		"/mnt/.snapshots/s/conf/users": true, "/mnt/.snapshots/of-conf/users": true,
		"/other/etc/users": false, "/mnt/users": false, "/mnt/.snapshots/s/photos/users": false,
	} {
		if s.hides(p) != want {
			t.Errorf("%s: hidden is %v", p, !want)
		}
	}
}

func TestASiteRootMayBeAFileOrASymlink(t *testing.T) {
	top := tree(t, "releases/5/index.html", "current -> releases/5", "releases/5/again -> $/current/index.html")
	for root, name := range map[string]string{"/current": "/again", "/current/index.html": ""} {
		site := &Site{Context: t.Context(), Root: top + root}
		if text, err := fs.ReadFile(site, top+root+name); err != nil || string(text) != "releases/5/index.html" {
			t.Errorf("%s: %q, %v", root, text, err)
		}
		site.Close()
	}
}

// FuzzWalk follows any name through two symlinks. It may reach only anna's file.
func FuzzWalk(f *testing.F) {
	f.Add("anna/x", "y", "f")
	f.Add("anna/x/f", "../otto", "$/anna")
	f.Add("anna/x/../outside", "y/..", "../anna/.")
	f.Fuzz(func(t *testing.T, name, x, y string) {
		if strings.Count(name+x+y, "..") > 3 || filepath.IsAbs(x) || filepath.IsAbs(y) {
			return // stay within the test's directory
		}
		top := tree(t, "anna/f", "anna/.honeyant/key", "otto/f", "../outside")
		for link, target := range map[string]string{"x": x, "y": y} {
			os.Symlink(strings.ReplaceAll(target, "$", top), top+"/anna/"+link) // not every text is a target
		}
		v := view(t, top, member(t, top, "anna writes:$/anna"), Expose{})
		if text, err := v.ReadFile(v.Respell(name, strings.ToLower)); err == nil && string(text) != "anna/f" {
			t.Errorf("read %.40q", text)
		}
	})
}
