package php

import (
	"errors"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/internal/host/phpfpm"
)

// colony is a directory that stands for a mount.
type colony struct {
	*testing.T
	mount string
}

func newColony(t *testing.T, dirs ...string) colony {
	c := colony{t, t.TempDir()}
	for _, dir := range dirs {
		c.check(os.MkdirAll(c.mount+dir, 0o700))
	}
	return c
}

func (c colony) check(errs ...error) {
	c.Helper()
	if err := errors.Join(errs...); err != nil {
		c.Fatal(err)
	}
}

// open returns the directory of the sessions, from the mount.
func (c colony) open(root, fpm string) string {
	c.Helper()
	top, err := os.Open(root)
	c.check(err)
	defer top.Close()
	s := &Sessions{root: root, mountOf: func(string) (string, error) { return c.mount, nil }}
	p, err := s.Open(top, fpm)
	c.check(err)
	return strings.TrimPrefix(p.Dir, c.mount)
}

func (c colony) stat(name string) (owner, mode uint32) {
	c.Helper()
	var s syscall.Stat_t
	c.check(syscall.Lstat(c.mount+name, &s))
	return s.Uid, s.Mode & 0o7777
}

func TestSessionsLieOutsideTheSite(t *testing.T) {
	long := "/" + strings.Repeat("ü", 100)
	c := newColony(t, "/shop/1", "/a b+", "/.honeyant", "/old/.honeyant/php-sessions", long)
	outside := t.TempDir() + "/www"
	c.check(os.Symlink("1", c.mount+"/shop/current"), os.Symlink(c.mount+"/shop", outside))
	for root, want := range map[string]string{
		c.mount + "/shop/current": "/.honeyant/sessions/shop%2Fcurrent", outside + "/current": "/.honeyant/sessions/shop%2Fcurrent",
		c.mount + "/a b+": "/.honeyant/sessions/a%20b%2B", c.mount: "/.honeyant/sessions/%2F", c.mount + "/old": "/old/.honeyant/php-sessions",
	} {
		got := c.open(root, "")
		if _, mode := c.stat(got); got != want || mode != openMode {
			t.Errorf("%s has %s with mode %o, want %s", root, got, mode, want)
		}
	}
	c.open(c.mount+long, "")
	left, err := os.ReadDir(c.mount + "/shop/1")
	if _, mode := c.stat("/.honeyant"); len(left) > 0 || err != nil || mode != passMode {
		t.Errorf("the site has %v, and PHP meets the mode %o: %v", left, mode, err)
	}
}

func TestNobodyElseWritesTheQuestion(t *testing.T) {
	c := newColony(t, "/www")
	c.open(c.mount+"/www", "")
	file := c.mount + "/.honeyant/sessions/" + questionName
	c.check(os.Remove(file), os.WriteFile(file, nil, 0o444))
	c.open(c.mount+"/www", "")
	if text, err := os.ReadFile(file); string(text) != question {
		t.Errorf("after a crash it is %q: %v", text, err)
	}
	c.check(os.Chmod(c.mount+"/.honeyant", 0o777))
	if got := c.open(c.mount+"/www", ""); got != "/www/.honeyant/php-sessions" {
		t.Errorf("beside a directory that anybody can change: %s", got)
	}
}

func TestSessionsFollowTheSitesUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	const shared, own, other = 33, 70001, 1000
	c := newColony(t, "/www")
	root := c.mount + "/www"
	c.check(os.Chown(root, shared, shared))
	dir := c.open(root, "")
	for name, owner := range map[string]int{"/sess_a": shared, "/sess_planted": other, "/sess_linked": shared} {
		c.check(os.WriteFile(c.mount+dir+name, nil, 0o600), os.Chown(c.mount+dir+name, owner, owner))
	}
	c.check(os.Link(c.mount+dir+"/sess_linked", c.mount+"/linked"))
	expect := func(when string, wantOwner, wantMode uint32) {
		t.Helper()
		owner, mode := c.stat(dir)
		session, _ := c.stat(dir + "/sess_a")
		planted, _ := c.stat(dir + "/sess_planted")
		linked, _ := c.stat("/linked")
		if owner != wantOwner || session != wantOwner || mode != wantMode || planted != other || linked != shared {
			t.Errorf("%s: mode %o, owners %d, %d, %d and %d", when, mode, owner, session, planted, linked)
		}
	}
	c.check(os.Chown(root, own, own))
	c.open(root, phpfpm.PoolSocket(own))
	expect("with an own user", own, 0o700)
	c.open(root, "")
	expect("beside the machine's FPM", own, 0o700)
	c.check(os.Chown(root, shared, shared))
	c.open(root, "")
	expect("taken back", shared, openMode)
}

func TestAChosenStoreStays(t *testing.T) {
	p := SessionDir{Dir: "/srv/colony/.honeyant/sessions/www", mount: "/srv/colony"}
	const path, expiry = `session.save_path="0;0600;/srv/colony/.honeyant/sessions/www"`, " session.gc_probability=1"
	for settings, want := range map[[3]string]string{
		{"files", "/var/lib/php/sessions", "0"}:                       path + expiry,
		{"files", "", "5"}:                                            path,
		{"files", "0;0600;/srv/colony/.honeyant/sessions/shop", "1"}:  path,
		{"files", "0;0600;/srv/colony/a/.honeyant/php-sessions", "1"}: path,
		{"files", "2;/srv/colony/mine", "0"}:                          "",
		{"redis", "tcp://127.0.0.7:16379", "0"}:                       "",
		{}:                                                            path + expiry,
	} {
		told := http.Header{}
		for i, name := range []string{"save_handler", "save_path", "gc_probability"} {
			told.Set("X-"+name, url.PathEscape(settings[i]))
		}
		if got := strings.Join(p.Settings(told), " "); got != want {
			t.Errorf("%q: %s", settings, got)
		}
	}
}
