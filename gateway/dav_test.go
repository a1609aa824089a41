package gateway_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/users"
)

// files is a directory with the file a, and a file of users in which anna has the password secret.
func files(t *testing.T) (dir, who string) {
	t.Helper()
	dir, who = t.TempDir(), filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(dir+"/a", []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := users.Set(who, "anna", "secret"); err != nil {
		t.Fatal(err)
	}
	return dir, who
}

func client(t testing.TB, method, url, body string, headers ...string) (int, string, http.Header) {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Close = true // a reload ends kept connections
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text), resp.Header
}

func TestFilesWantAPassword(t *testing.T) {
	dir, who := files(t)
	for _, c := range []struct{ options, auth, method, path, want string }{
		{"", "", "GET", "/a", "401"},
		{"", "", "OPTIONS", "/", "401"},
		{"", "anna:wrong", "GET", "/a", "401"},
		{"", "anna:secret", "GET", "/a", "200 old"},
		{"", "anna:secret", "GET", "/", "200 <!DOCTYPE html>"}, // a page for browsers
		{"anonymous read", "", "GET", "/a", "200 old"},
		{"anonymous read", "", "PUT", "/b", "401"},
		{"anonymous read", "anna:wrong", "GET", "/a", "401"},
		{"anonymous read", "anna:secret", "PUT", "/b", "201"},
		{"anonymous write", "", "DELETE", "/b", "204"},
	} {
		t.Run(c.options+" "+c.auth+" "+c.method, func(t *testing.T) {
			addr := load(t, fmt.Sprintf("ADDR {\n\tdav %s {\n\t\tusers %s\n\t\t%s\n\t}\n}", dir, who, c.options))
			site := "http://" + addr
			if c.auth != "" {
				site = "http://" + c.auth + "@" + addr
			}
			status, text, h := client(t, c.method, site+c.path, "new")
			if got := fmt.Sprint(status, " ", strings.TrimSpace(text)); !strings.HasPrefix(got, c.want) {
				t.Errorf("got %.200s, want %s", got, c.want)
			}
			if (status == 401) != (h.Get("WWW-Authenticate") != "") {
				t.Errorf("%d with %v", status, h)
			}
		})
	}
}

func TestAnotherSpellingLogsInAsTheStoredUser(t *testing.T) {
	dir, who := files(t)
	if err := users.SetFolder(who, users.Folder{User: "anna", Path: dir}); err != nil {
		t.Fatal(err)
	}
	addr := load(t, fmt.Sprintf("ADDR {\n\tdav %s {\n\t\tusers %s\n\t}\n}", dir, who))
	for auth, want := range map[string]int{"Anna:secret": 200, "anna%20:secret": 200, "Anna:Secret": 401} {
		if status, _, _ := client(t, "GET", "http://"+auth+"@"+addr+"/a", ""); status != want {
			t.Errorf("%s: %d", auth, status)
		}
	}
}

// A page that somebody uploads must not act for whoever looks at it, also not as the page of its
// directory.
func TestUploadsGetNoLogin(t *testing.T) {
	dir, who := files(t)
	for _, name := range []string{"/index.html", "/noname"} {
		if err := os.WriteFile(dir+name, []byte("<!DOCTYPE html><script>alert(1)</script>"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("/etc", dir+"/out"); err != nil {
		t.Fatal(err)
	}
	addr := load(t, fmt.Sprintf("ADDR {\n\tdav %s {\n\t\tusers %s\n\t}\n}", dir, who))
	site := "http://anna:secret@" + addr
	if status, text, _ := client(t, "GET", site+"/", ""); status != http.StatusOK || strings.Contains(text, "alert(1)") || !strings.Contains(text, "index.html") {
		t.Errorf("the directory's page is %d %s", status, text)
	}
	if status, _, h := client(t, "GET", site+"/index.html", ""); status != http.StatusOK || h.Get("Content-Security-Policy") != "sandbox" {
		t.Errorf("%d %v", status, h)
	}
	if status, _, h := client(t, "GET", site+"/noname", ""); status != http.StatusOK || strings.Contains(h.Get("Content-Type"), "html") || h.Get("X-Content-Type-Options") != "nosniff" {
		t.Errorf("%d %v", status, h)
	}
	if status, _, _ := client(t, "GET", site+"/out/", ""); status != http.StatusNotFound {
		t.Errorf("a directory outside is listed: %d", status)
	}
}

// Whom another handler knows need not say a password of ours, and paths may begin with what the
// site has cut off.
func TestFilesBehindAnotherLoginAndBelowAPath(t *testing.T) {
	dir, _ := files(t)
	hash := "$2a$04$XEdvXOIxaddjv1AI0OtMQezM4ur2xAppFB37NXaF9Sv3HGWgSltT6" // secret
	addr := load(t, fmt.Sprintf("ADDR {\n\tbasic_auth {\n\t\totto %s\n\t}\n\thandle_path /files/* {\n\t\tdav %s {\n\t\t\tusers /nowhere\n\t\t}\n\t}\n}", hash, dir))
	site := "http://otto:secret@" + addr
	status, list, _ := client(t, "PROPFIND", site+"/files/", "", "Depth", "1")
	if status != http.StatusMultiStatus || !strings.Contains(list, ">/files/a<") {
		t.Errorf("%d %s", status, list)
	}
	if status, text, _ := client(t, "MOVE", site+"/files/a", "", "Destination", "http://"+addr+"/files/b"); status != http.StatusCreated {
		t.Errorf("%d %s", status, text)
	}
	if status, text, _ := client(t, "GET", site+"/files/b", ""); status != http.StatusOK || text != "old" {
		t.Errorf("%d %s", status, text)
	}
}

func TestAnUploadThatStallsIsCutAndALongOneIsNot(t *testing.T) {
	dir, who := files(t)
	addr := load(t, fmt.Sprintf("ADDR {\n\tdeadlines {\n\t\tclient_body_idle 300ms\n\t}\n\tdav %s {\n\t\tusers %s\n\t}\n}", dir, who))
	begin := func() net.Conn {
		conn, err := new(net.Dialer).DialContext(context.Background(), "tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		fmt.Fprintf(conn, "PUT /a HTTP/1.1\r\nHost: x\r\nAuthorization: Basic YW5uYTpzZWNyZXQ=\r\nContent-Length: 10\r\n\r\n")
		return conn
	}
	answer := func(conn net.Conn, want string) {
		t.Helper()
		got := make([]byte, len("HTTP/1.1 204"))
		conn.SetReadDeadline(time.Now().Add(20 * time.Second))
		if _, err := io.ReadFull(conn, got); err != nil || !strings.HasSuffix(string(got), want) {
			t.Errorf("got %q, %v, want %s", got, err, want)
		}
	}
	conn := begin()
	io.WriteString(conn, "12345")
	answer(conn, "408")
	if got, err := os.ReadFile(dir + "/a"); string(got) != "old" {
		t.Errorf("the file is %q, %v", got, err)
	}
	conn = begin()
	for i := range 10 {
		fmt.Fprint(conn, i)
		<-time.After(50 * time.Millisecond)
	}
	answer(conn, "204")
	if got, err := os.ReadFile(dir + "/a"); string(got) != "0123456789" {
		t.Errorf("the file is %q, %v", got, err)
	}
}

func TestLocksOutliveAReload(t *testing.T) {
	dir, who := files(t)
	site := fmt.Sprintf("ADDR {\n\tdav %s {\n\t\tusers %s\n\t}\n}", dir, who)
	addr := load(t, site)
	url := "http://anna:secret@" + addr + "/a"
	status, text, h := client(t, "LOCK", url, `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`)
	if status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
	reload(t, addr, site)
	if status, _, _ := client(t, "PUT", url, "x"); status != http.StatusLocked {
		t.Errorf("another client wrote a locked file: %d", status)
	}
	if status, _, _ := client(t, "PUT", url, "x", "If", "("+h.Get("Lock-Token")+")"); status != http.StatusNoContent {
		t.Errorf("the lock's owner could not write: %d", status)
	}
}

func TestALogoutRefusesThePasswordAndGivesNothing(t *testing.T) {
	dir, who := files(t)
	addr := load(t, fmt.Sprintf("ADDR {\n\tdav %s {\n\t\tusers %s\n\t}\n}\n", dir, who))
	for _, c := range []struct {
		login, method, name string
		want                int
	}{
		{"anna:secret", "POST", "/?drive=logout", http.StatusUnauthorized},
		{"logged%20out:-", "POST", "/?drive=logout", http.StatusNoContent},
		{"logged%20out:-", "GET", "/a", http.StatusUnauthorized},
	} {
		if got, _, _ := client(t, c.method, "http://"+c.login+"@"+addr+c.name, ""); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestScriptsGetAShortListOfLinks(t *testing.T) {
	dir, who := files(t)
	check(t, os.Mkdir(dir+`/<b>"#`, 0o755))
	check(t, os.Mkdir(dir+"/.honeyant", 0o755))
	addr := load(t, fmt.Sprintf("ADDR {\n\tdav %s {\n\t\tusers %s\n\t}\n}\n", dir, who))
	const want = "<ul>\n" + `<li><a href="./%3Cb%3E%22%23/">&lt;b&gt;&#34;#/</a>` + "\n" + `<li><a href="./a">a</a>` + "\n</ul>\n"
	if _, got, _ := client(t, "GET", "http://anna:secret@"+addr+"/", ""); !strings.HasSuffix(got, want) {
		t.Errorf("got %.300s", got)
	}
}
