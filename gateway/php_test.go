package gateway_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/meta/record"
)

// startFPM runs the machine's PHP-FPM with a pool of its own, and returns its socket.
func startFPM(t *testing.T) string {
	t.Helper()
	programs, _ := filepath.Glob("/usr/sbin/php-fpm*")
	if len(programs) == 0 {
		t.Skip("needs php-fpm")
	}
	dir := t.TempDir()
	socket := filepath.Join(dir, "s")
	phpFiles(t, dir, map[string]string{"conf": "[global]\nerror_log=/dev/null\n[a]\npm=static\npm.max_children=3\nlisten=" + socket + "\n"})
	fpm := exec.Command(programs[0], "-n", "-F", "-R", "-y", dir+"/conf")
	fpm.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := fpm.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		syscall.Kill(-fpm.Process.Pid, syscall.SIGKILL)
		fpm.Wait()
	})
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		c, err := net.Dial("unix", socket)
		if err == nil {
			c.Close()
			return socket
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// phpFiles makes files, and symlinks for contents that begin with an arrow.
func phpFiles(t *testing.T, dir string, files map[string]string) string {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if target, link := strings.CutPrefix(text, "->"); link && err == nil {
			err = os.Symlink(target, path)
		} else if err == nil {
			err = os.WriteFile(path, []byte(text), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// loadFlags serves what the flags of `add` stand for.
func loadFlags(t *testing.T, s server.Source) (url string) {
	t.Helper()
	s.Site = []string{"ADDR"}
	text, err := s.Text()
	if err != nil {
		t.Fatal(err)
	}
	return "http://" + load(t, string(text))
}

// answer returns status and body, and "cut" for a body that breaks off.
func answer(resp *http.Response, err error) string {
	if err != nil {
		return "cut"
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return "cut"
	case resp.StatusCode != http.StatusOK:
		return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Location")))
	}
	return string(body)
}

func TestPHPSourceIsNeverServed(t *testing.T) {
	const secret = "<?php $password = 'made up';"
	files := map[string]string{"alias.html": "->wp-config.php", "wp-config.old": secret, "config.inc": "\ufeff\n<?PHP 'made up';", ".user.ini": "made up"}
	for _, name := range strings.Fields("wp-config.php A.PHP b.php5 c.phtml d.phps wp-config.php~ wp-config.php.bak wp-config.php.gz .wp-config.php.swp #wp-config.php# wp-config.php_old wp-config.php.txt") {
		files[name] = "\x00" + secret
	}
	public := map[string]string{"index.php.html": "page", "a.phpbb.zip": "zip", "www.php.net/notes.txt": "notes", "empty": ""}
	dir := phpFiles(t, phpFiles(t, filepath.Join(t.TempDir(), "site.php.d"), files), public)
	t.Setenv(phpfpm.Variable, dir+"/no-socket")
	for _, s := range []server.Source{{Root: dir}, {PHP: dir}} {
		s.Publish = []string{"."}
		url := loadFlags(t, s)
		for name := range files {
			for _, end := range []string{"", "/", "/.", "%00", "%20", "?a"} {
				got := answer(get(t, "GET", url+"/"+strings.ReplaceAll(name, "#", "%23")+end, "Range", "bytes=0-"), nil)
				if got[0] != '4' && got != "502" {
					t.Errorf("%+v: %s%s gives %q", s, name, end, got)
				}
			}
		}
		for name, want := range public {
			if got := answer(http.Get(url + "/" + name)); got != want {
				t.Errorf("%+v: %s gives %q", s, name, got)
			}
		}
	}
}

func TestRootServesDownloadsAndPHPOnPurpose(t *testing.T) {
	downloads := map[string]string{"lib.php.zip": "PK", "lib.php7.tar.gz": "tar", "lib.php.sha256": "sum", "lib.php.zip.asc": "signature"}
	source := map[string]string{"lib.php": "<?php", "copy.php.zip": "<?php", "link.php.zip": "->lib.php"}
	dir := phpFiles(t, t.TempDir(), map[string]string{".env": "made up"})
	phpFiles(t, phpFiles(t, dir, downloads), source)
	t.Setenv(phpfpm.Variable, dir+"/no-socket")
	for _, c := range []struct {
		flags             server.Source
		downloads, source bool
	}{
		{server.Source{PHP: dir}, false, false},
		{server.Source{Root: dir}, true, false},
		{server.Source{Root: dir, Expose: []string{"php"}}, true, true},
		{server.Source{Root: dir, Expose: []string{"php", "symlinks"}}, true, true},
	} {
		c.flags.Publish = []string{"."}
		url := loadFlags(t, c.flags)
		want := func(name, text string, served bool) {
			if got := answer(http.Get(url + "/" + name)); (got == text) != served {
				t.Errorf("%+v: %s gives %q", c.flags, name, got)
			}
		}
		for name, text := range downloads {
			want(name, text, c.downloads)
		}
		for name := range source {
			want(name, "<?php", c.source)
		}
		want(".env", "made up", false)
	}
	words := []string{"php"}
	exposed := server.Source{Root: dir, Expose: words}
	answers(t, exposed, loadFlags(t, exposed), "lib.php", "<?php")
	for _, s := range []server.Source{{Root: dir}, {PHP: dir}, {Dav: dir}} {
		s.Site, s.Expose = []string{"a.test"}, words
		site := spec.Site{Name: "a.test", Root: s.Root, PHP: s.PHP, Dav: s.Dav, Expose: words}
		for _, err := range []error{s.Validate(), site.Check()} {
			if (err == nil) != (s.Root != "") {
				t.Errorf("%+v: %v", s, err)
			}
		}
	}
}

func TestPHPRunsOnlyScriptsThatExist(t *testing.T) {
	t.Setenv(phpfpm.Variable, startFPM(t))
	const tell = `<?php echo $_SERVER['SCRIPT_NAME'], '|', $_SERVER['PATH_INFO'] ?? '', '|', $_SERVER['REQUEST_URI'];`
	outside := phpFiles(t, t.TempDir(), map[string]string{"a.php": tell})
	url := loadFlags(t, server.Source{PHP: phpFiles(t, t.TempDir(), map[string]string{
		"index.php": tell, "a.php": tell, "admin/index.php": tell, "docs/index.html": "docs", "up/cat.jpg": "GIF" + tell, "d.php/b.php": tell,
		".git/a.php": tell, ".honeyant/a.php": tell, ".well-known/a": "known", "out.php": "->" + outside + "/a.php", "cat.php": "->up/cat.jpg",
		"headers.php": `<?php foreach ($_SERVER as $k => $v) if ($v === 'forged') echo $k; echo $_SERVER['REMOTE_ADDR'];`,
	})})
	for path, want := range map[string]string{
		"/": "/index.php||/", "/a.php?x=1": "/a.php||/a.php?x=1", "/a.php/b/.c/": "/a.php|/b/.c/|/a.php/b/.c/", "/2027/post/": "/index.php||/2027/post/",
		"/admin/": "/admin/index.php||/admin/", "/admin?x": "308 /admin/?x", "//admin": "308 /admin/", "/docs/": "docs", "/up/": "/index.php||/up/",
		"/d.php/b.php": "/d.php/b.php||/d.php/b.php", "/.well-known/a": "known", "/up/cat.jpg": "GIF" + tell,
		"/up/cat.jpg/x.php": "404", "/none.php": "404", "/.git/a.php": "404", "/.honeyant/a.php": "404", "/out.php": "404", "/cat.php": "404",
	} {
		if got := answer(get(t, "GET", url+path), nil); got != want {
			t.Errorf("%s gives %q, want %q", path, got, want)
		}
	}
	forged := get(t, "GET", url+"/headers.php", "Proxy", "forged", "X-Forwarded-For", "forged", "X_Forwarded_Proto", "forged", "X-Mine", "forged")
	if got := answer(forged, nil); got != "HTTP_X_MINE127.0.0.1" {
		t.Errorf("the script sees %q", got)
	}
}

func TestPHPBodiesAndFailures(t *testing.T) {
	dir := phpFiles(t, t.TempDir(), map[string]string{
		"sum.php":   `<?php echo hash_file('sha256', 'php://input');`,
		"dies.php":  `<?php exec('kill -9 ' . getmypid()); sleep(60);`,
		"half.php":  `<?php echo str_repeat('x', 100000); flush(); exec('kill -9 ' . getmypid()); sleep(60);`,
		"short.php": `<?php header('Content-Length: 10'); echo 'x';`,
		"hangs.php": `<?php sleep(600);`,
	})
	url := "http://" + load(t, fmt.Sprintf("ADDR {\n\tdeadlines /hangs.php {\n\t\torigin_header 100ms\n\t}\n\tphp %s %s\n}\n", dir, startFPM(t)))
	for _, size := range []int{0, 1, phpReadAheadSize, 3 << 20} {
		body := bytes.Repeat([]byte("abcdefg"), size)[:size]
		want := fmt.Sprintf("%x", sha256.Sum256(body))
		if got := answer(http.Post(url+"/sum.php", "text/plain", bytes.NewReader(body))); got != want {
			t.Errorf("%d bytes: %q", size, got)
		}
		if size < phpReadAheadSize {
			if got := answer(http.Post(url+"/sum.php", "text/plain", io.MultiReader(bytes.NewReader(body)))); got != want {
				t.Errorf("%d bytes in chunks: %q", size, got)
			}
		}
	}
	for name, want := range map[string]string{"dies": "502", "half": "cut", "short": "cut", "hangs": "504"} {
		if got := answer(http.Post(url+"/"+name+".php", "text/plain", nil)); got != want {
			t.Errorf("%s.php gives %.40q, want %s", name, got, want)
		}
	}
	// PHP does not read the body of a PUT by itself, so it dies while that is being sent.
	put, err := http.NewRequest(http.MethodPut, url+"/dies.php", bytes.NewReader(make([]byte, 3<<20)))
	check(t, err)
	resp, err := (&http.Client{Timeout: time.Minute}).Do(put)
	if got := answer(resp, err); os.IsTimeout(err) || got != "502" && got != "cut" {
		t.Errorf("a script that dies during an upload gives %.40q, %v", got, err)
	}
}

const phpReadAheadSize = 256 << 10

// Two pools stand for two machines, and an attribute makes the directory look like a colony's.
func TestPHPSessionsAreShared(t *testing.T) {
	dir := phpFiles(t, filepath.Join(t.TempDir(), `a;b $c'd`), map[string]string{"index.php": `<?php session_start(); echo $_SESSION['n'] = ($_SESSION['n'] ?? 0) + 1;`})
	if err := unix.Setxattr(dir, record.XattrSyncMark, []byte("1"), 0); err != nil {
		t.Fatal(err)
	}
	url := loadFlags(t, server.Source{PHP: dir})
	for _, want := range []string{"1", "2"} {
		t.Setenv(phpfpm.Variable, startFPM(t))
		if got := answer(get(t, "GET", url, "Cookie", "PHPSESSID=abc"), nil); got != want {
			t.Errorf("visit %s: %q", want, got)
		}
	}
	stored, err := os.ReadFile(dir + "/.honeyant/php-sessions/sess_abc")
	if got := answer(http.Get(url + "/.honeyant/php-sessions/sess_abc")); err != nil || got == string(stored) {
		t.Errorf("the session is served as %q, or not stored: %v", got, err)
	}
	elsewhere := t.TempDir()
	if err := os.RemoveAll(dir + "/.honeyant"); err != nil {
		t.Fatal(err)
	}
	phpFiles(t, dir, map[string]string{".honeyant": "->" + elsewhere})
	got := answer(http.Get(url))
	if made, _ := os.ReadDir(elsewhere); got != "503" || len(made) > 0 {
		t.Errorf("with a symlink in place of the sessions: %q, %v", got, made)
	}
}

func TestAScriptThatPHPCannotReachIsAFailure(t *testing.T) {
	fpm := startFPM(t)
	dir := phpFiles(t, t.TempDir(), map[string]string{"index.php": "", "own.php": "<?php error_log('Primary script unknown'); http_response_code(404);"})
	between, err := net.Listen("unix", fpm+"2")
	if err != nil {
		t.Fatal(err)
	}
	defer between.Close()
	go func() {
		for from, err := between.Accept(); err == nil; from, err = between.Accept() {
			os.Remove(dir + "/index.php") // FPM answers as for a closed directory, and this needs no second user
			if to, err := net.Dial("unix", fpm); err == nil {
				go io.Copy(to, from)
				io.Copy(from, to)
				to.Close()
			}
			from.Close()
		}
	}()
	url := loadFlags(t, server.Source{PHP: dir, FPM: fpm + "2"})
	if lost, own := answer(http.Head(url)), answer(http.Get(url+"/own.php")); lost != "503" || own != "404" {
		t.Errorf("it gives %q, and a script's own 404 %q", lost, own)
	}
}
