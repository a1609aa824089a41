package webdav_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/webdav"
)

// site is a served directory.
type site struct {
	*testing.T
	dir string
	*httptest.Server
}

func serve(t *testing.T) *site {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "served")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	d := webdav.New(dir)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := d.Serve(w, r, "", func(w http.ResponseWriter) error {
			_, err := io.WriteString(w, "a directory")
			return err
		})
		var f *webdav.Failure
		switch {
		case errors.As(err, &f):
			http.Error(w, err.Error(), max(f.Status, http.StatusBadRequest))
		case err != nil:
			t.Errorf("%s %s: %v is no Failure", r.Method, r.URL, err)
		}
	}))
	t.Cleanup(server.Close)
	return &site{t, dir, server}
}

func (s *site) do(method, path, body string, headers ...string) (status int, answer string, h http.Header) {
	s.Helper()
	r, err := http.NewRequest(method, s.URL+path, strings.NewReader(body))
	if err != nil {
		s.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	resp, err := s.Client().Do(r)
	if err != nil {
		s.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		s.Fatal(err)
	}
	return resp.StatusCode, string(text), resp.Header
}

func (s *site) want(status int, method, path, body string, headers ...string) string {
	s.Helper()
	got, answer, _ := s.do(method, path, body, headers...)
	if got != status {
		s.Errorf("%s %s: status %d, want %d: %s", method, path, got, status, answer)
	}
	return answer
}

func (s *site) write(name, content string) {
	s.Helper()
	path := filepath.Join(s.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
		s.Fatal(err)
	}
}

// holds compares the files that are there, in their order, with NAME=CONTENT.
func (s *site) holds(want ...string) {
	s.Helper()
	var got []string
	err := filepath.WalkDir(s.dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		got = append(got, strings.TrimPrefix(path, s.dir+"/")+"="+string(content))
		return err
	})
	if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		s.Errorf("the files are %q, want %q (%v)", got, want, err)
	}
}

// written waits until so many uploads have a file of their own.
func (s *site) written(want int) {
	s.Helper()
	for end := time.Now().Add(10 * time.Second); ; <-time.After(time.Millisecond) {
		names, err := filepath.Glob(filepath.Join(s.dir, webdav.OwnFiles))
		if len(names) == want {
			return
		}
		if err != nil || time.Now().After(end) {
			s.Fatalf("%q are being written, want %d (%v)", names, want, err)
		}
	}
}

// begin uploads 2 of 3 MB to /a.
func (s *site) begin() net.Conn {
	s.Helper()
	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	fmt.Fprintf(conn, "PUT /a HTTP/1.1\r\nHost: x\r\nContent-Length: 3000000\r\n\r\n%s", strings.Repeat("n", 2_000_000))
	s.written(1)
	return conn
}

func TestAnUploadOutlivesWhatItReplaces(t *testing.T) {
	s := serve(t)
	s.write("a", "old")
	conn := s.begin()
	if err := os.Remove(s.dir + "/a"); err != nil {
		t.Fatal(err)
	}
	io.WriteString(conn, strings.Repeat("n", 1_000_000))
	answer := make([]byte, len("HTTP/1.1 20"))
	if _, err := io.ReadFull(conn, answer); err != nil || string(answer) != "HTTP/1.1 20" {
		t.Errorf("%q, %v", answer, err)
	}
	s.holds("a=" + strings.Repeat("n", 3_000_000))
}

func TestADownloadIsOneVersion(t *testing.T) {
	const size = 64 << 20 // more than the sockets hold
	s := serve(t)
	s.write("big", "")
	f, err := os.OpenFile(filepath.Join(s.dir, "big"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := errors.Join(f.Truncate(size), os.Chtimes(f.Name(), time.Time{}, time.Unix(1, 0))); err != nil {
		t.Fatal(err)
	}
	resp, err := s.Client().Get(s.URL + "/big")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := f.WriteAt([]byte("new"), size-3); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, resp.Body); err == nil {
		t.Error("a download of two versions has succeeded")
	}
}

func TestAnUploadAppearsWholeOrNotAtAll(t *testing.T) {
	s := serve(t)
	s.write("a", "old")
	conn := s.begin()
	if got := s.want(http.StatusOK, "GET", "/a", ""); got != "old" {
		t.Errorf("in the middle of the upload a reader got %.20q", got)
	}
	if list := s.want(http.StatusMultiStatus, "PROPFIND", "/", "", "Depth", "1"); strings.Contains(list, "honeyant-dav") {
		t.Errorf("a client sees what is being written: %s", list)
	}
	conn.Close()
	s.written(0)
	s.holds("a=old")
	s.want(http.StatusNoContent, "PUT", "/a", "new")
	s.want(http.StatusCreated, "PUT", "/b", strings.Repeat("b", 1<<20))
	s.want(http.StatusBadRequest, "PUT", "/a", "w", "Content-Range", "bytes 1-1/3")
	s.holds("a=new", "b="+strings.Repeat("b", 1<<20))
}

func TestWhatDoesNotFitIsRefusedAtOnce(t *testing.T) {
	s := serve(t)
	s.write("a", "old")
	// The second is how macOS says it, and net/http reads a little of it before it answers.
	for _, size := range []string{"Content-Length: 1000000000000000000\r\n\r\n",
		"Transfer-Encoding: chunked\r\nX-Expected-Entity-Length: 1000000000000000000\r\n\r\n80000\r\n" + strings.Repeat("x", 0x80000)} {
		conn, err := net.Dial("tcp", s.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "PUT /a HTTP/1.1\r\nHost: x\r\n%s", size)
		conn.SetReadDeadline(time.Now().Add(10 * time.Second))
		answer := make([]byte, 12)
		if _, err := io.ReadFull(conn, answer); err != nil || string(answer) != "HTTP/1.1 507" {
			t.Errorf("%.30s: got %q, %v", size, answer, err)
		}
	}
	s.holds("a=old")
}

func TestNothingOutsideIsReached(t *testing.T) {
	s := serve(t)
	outside := filepath.Join(filepath.Dir(s.dir), "secret")
	if err := errors.Join(os.WriteFile(outside, []byte("secret"), 0o600), os.Symlink(outside, s.dir+"/absolute"), os.Symlink("../secret", s.dir+"/relative"),
		os.Symlink("..", s.dir+"/up"), os.Symlink("in", s.dir+"/good"), syscall.Mkfifo(s.dir+"/pipe", 0o600)); err != nil {
		t.Fatal(err)
	}
	s.write("in", "inside")
	for _, path := range []string{"/absolute", "/relative", "/up/secret", "/../secret", "/%2e%2e/secret", "/pipe"} {
		s.want(http.StatusNotFound, "GET", path, "")
		s.want(http.StatusNotFound, "PROPFIND", path, "")
	}
	for _, path := range []string{"/absolute", "/relative", "/up/secret"} {
		if status, _, _ := s.do("PUT", path, "changed"); status < 400 && path != "/absolute" {
			t.Errorf("PUT %s: %d", path, status)
		}
	}
	if got, err := os.ReadFile(outside); string(got) != "secret" {
		t.Errorf("a file outside is %q, %v", got, err)
	}
	list := s.want(http.StatusMultiStatus, "PROPFIND", "/", "", "Depth", "1")
	for name, shown := range map[string]bool{"/in<": true, "/good<": true, "/relative<": false, "/up": false, "/pipe<": false} {
		if strings.Contains(list, name) != shown {
			t.Errorf("%s in the list: want %v\n%s", name, shown, list)
		}
	}
	if err := errors.Join(os.MkdirAll(s.dir+"/one/two", 0o755), os.Symlink("one/two", s.dir+"/short"), os.Symlink("../in", s.dir+"/one/two/back")); err != nil {
		t.Fatal(err)
	}
	s.write("one/in", "another")
	s.want(http.StatusNoContent, "PUT", "/short/back", "where the link leads")
	if got, _ := os.ReadFile(s.dir + "/one/in"); string(got) != "where the link leads" {
		t.Errorf("what the link in a linked directory leads to is %q", got)
	}
	s.want(http.StatusNoContent, "PUT", "/good", "by the link")
	if got, _ := os.ReadFile(s.dir + "/in"); string(got) != "by the link" {
		t.Errorf("what the link leads to is %q", got)
	}
}

// Package webdav takes the destination away before it looks whether there is anything to put there.
func TestWhatIsOverwrittenIsLostOnlyForSomething(t *testing.T) {
	s := serve(t)
	s.write("dir/sub/file", "1")
	s.write("other/file", "2")
	to := func(path string) []string { return []string{"Destination", s.URL + path} }
	s.want(http.StatusNotFound, "COPY", "/missing", "", to("/dir")...)
	s.want(http.StatusNotFound, "MOVE", "/missing", "", to("/dir")...)
	s.want(http.StatusForbidden, "MOVE", "/dir/sub", "", to("/dir")...)
	s.want(http.StatusForbidden, "COPY", "/dir", "", to("/dir/sub/dir")...)
	s.want(http.StatusForbidden, "MOVE", "/dir", "", to("/")...)
	s.want(http.StatusForbidden, "DELETE", "/", "")
	s.want(http.StatusPreconditionFailed, "MOVE", "/other", "", append(to("/dir"), "Overwrite", "F")...)
	s.holds("dir/sub/file=1", "other/file=2")
	s.want(http.StatusNoContent, "MOVE", "/other", "", to("/dir")...)
	s.holds("dir/file=2")
	s.want(http.StatusCreated, "COPY", "/dir", "", to("/copy")...)
	s.want(http.StatusNoContent, "COPY", "/dir/file", "", to("/copy")...)
	s.holds("copy=2", "dir/file=2")
}

// Two names for the same directory are not the same text, and a link can lead into what is copied.
func TestNothingIsLostInItself(t *testing.T) {
	s := serve(t)
	s.write("dir/file", "1")
	if err := errors.Join(os.Symlink("dir", s.dir+"/link"), os.Mkdir(s.dir+"/dir/sub", 0o755), os.Symlink("dir/sub", s.dir+"/deep")); err != nil {
		t.Fatal(err)
	}
	for _, method := range []string{"COPY", "MOVE"} {
		for from, to := range map[string]string{"/dir": s.URL + "/dir/", "/dir/": "/dir", "/link": s.URL + "/dir", "/dir/sub": "../dir/"} {
			s.want(http.StatusForbidden, method, from, "", "Destination", to)
		}
	}
	s.want(http.StatusCreated, "COPY", "/dir", "", "Destination", s.URL+"/deep/copy")
	s.holds("dir/file=1", "dir/sub/copy/file=1")
	if err := os.Symlink("..", s.dir+"/dir/sub/circle"); err != nil {
		t.Fatal(err)
	}
	s.write("over", "2")
	s.want(http.StatusForbidden, "COPY", "/dir/sub", "", "Destination", "/over")
	s.holds("dir/file=1", "dir/sub/copy/file=1", "over=2")
}

func TestOnlyThisDirectoryIsADestination(t *testing.T) {
	s := serve(t)
	s.write("a/b", "1")
	s.want(http.StatusBadGateway, "MOVE", "/a/b", "", "Destination", "https://example.org/c")
	s.want(http.StatusBadGateway, "MOVE", "/a/b", "", "Destination", "//example.org/c")
	s.want(http.StatusBadRequest, "MOVE", "/a/b", "")
	s.want(http.StatusCreated, "COPY", "/a/b", "", "Destination", "/%2e%2e/%2e%2e/c")
	s.want(http.StatusCreated, "MOVE", "/a/b", "", "Destination", "d")
	s.holds("a/d=1", "c=1")
}

// A proxy before the gateway may map ports, and clients write the usual one or leave it out.
func TestPortsOfADestinationDoNotCount(t *testing.T) {
	s := serve(t)
	s.write("a", "1")
	s.want(http.StatusCreated, "MOVE", "/a", "", "Destination", "https://127.0.0.1:443/b")
	s.want(http.StatusCreated, "MOVE", "/b", "", "Destination", "https://files.example/c", "X-Forwarded-Host", "files.example")
	s.holds("c=1")
	if text := s.want(http.StatusBadRequest, "MOVE", "/c", "", "Destination", s.URL+"/100%.txt"); !strings.Contains(text, "%25") {
		t.Error(text)
	}
}

// macOS asks for accents in parts, Linux writes them in one.
func TestNamesAreComparedAsPeopleSeeThem(t *testing.T) {
	const one, parts = "/M%C3%BCll/%E3%82%AC.txt", "/Mu%CC%88ll/%E3%82%AB%E3%82%99.txt"
	s := serve(t)
	s.write("M\u00fcll/\u30ac.txt", "old")
	if text := s.want(http.StatusOK, "GET", parts, ""); text != "old" {
		t.Errorf("%q", text)
	}
	s.want(http.StatusNoContent, "PUT", parts, "new")
	s.holds("M\u00fcll/\u30ac.txt=new")
	s.want(http.StatusCreated, "MOVE", one, "", "Destination", s.URL+"/Mu%CC%88ll/b.txt")
	s.holds("M\u00fcll/b.txt=new")
	s.want(http.StatusCreated, "PUT", "/u%CC%88", "as the client says")
	s.holds("M\u00fcll/b.txt=new", "u\u0308=as the client says")
}

func TestListsHaveAnEnd(t *testing.T) {
	s := serve(t)
	s.write("a/b", "1")
	s.want(http.StatusForbidden, "PROPFIND", "/", "", "Depth", "infinity")
	s.want(http.StatusForbidden, "PROPFIND", "/a", "")
	s.want(http.StatusMultiStatus, "PROPFIND", "/a/b", "", "Depth", "infinity")
	s.want(http.StatusRequestEntityTooLarge, "PROPFIND", "/a", strings.Repeat("<a>", 30_000), "Depth", "0")
}

func TestConditions(t *testing.T) {
	s := serve(t)
	s.want(http.StatusCreated, "PUT", "/a", "1", "If-None-Match", "*")
	s.want(http.StatusPreconditionFailed, "PUT", "/a", "2", "If-None-Match", "*")
	_, _, h := s.do("GET", "/a", "")
	tag := h.Get("ETag")
	s.want(http.StatusNotModified, "GET", "/a", "", "If-None-Match", tag)
	s.want(http.StatusPreconditionFailed, "PUT", "/a", "3", "If-Match", `"other"`)
	s.want(http.StatusNoContent, "PUT", "/a", "4", "If-Match", strings.TrimSuffix(tag, `"`)+`-gzip"`) // as a compressed response had it
	s.want(http.StatusPreconditionFailed, "DELETE", "/a", "", "If-Match", tag)
	s.want(http.StatusPreconditionFailed, "PUT", "/b", "5", "If-Match", "*")
	s.holds("a=4")
	_, _, put := s.do("PUT", "/a", "6")
	if _, _, got := s.do("HEAD", "/a", ""); got.Get("ETag") == "" || got.Get("ETag") != put.Get("ETag") {
		t.Errorf("PUT answered %q, the file has %q", put.Get("ETag"), got.Get("ETag"))
	}
	if got := s.want(http.StatusPartialContent, "GET", "/a", "", "Range", "bytes=0-0"); got != "6" {
		t.Errorf("the range is %q", got)
	}
}

func TestTimesAndModesAreKept(t *testing.T) {
	s := serve(t)
	s.write("a", "old")
	if err := os.Chmod(s.dir+"/a", 0o640); err != nil {
		t.Fatal(err)
	}
	_, _, h := s.do("PUT", "/a", "new", "X-OC-Mtime", "1000000000")
	info, err := os.Stat(s.dir + "/a")
	if err != nil || info.Mode() != 0o640 || info.ModTime().Unix() != 1_000_000_000 || h.Get("X-OC-Mtime") != "accepted" {
		t.Errorf("%v, %v, %v", info, err, h)
	}
	if _, _, h := s.do("PUT", "/b", "new", "X-OC-Mtime", "NaN"); h.Get("X-OC-Mtime") != "" {
		t.Errorf("no number was taken for a time: %v", h)
	}
	windows := `<?xml version="1.0"?><D:propertyupdate xmlns:D="DAV:" xmlns:Z="urn:schemas-microsoft-com:"><D:set><D:prop>
		<Z:Win32LastModifiedTime>Tue, 14 Nov 2023 22:13:20 GMT</Z:Win32LastModifiedTime><Z:Win32FileAttributes>00000020</Z:Win32FileAttributes></D:prop></D:set></D:propertyupdate>`
	if got := s.want(http.StatusMultiStatus, "PROPPATCH", "/a", windows); !strings.Contains(got, "200 OK") || strings.Contains(got, "403") {
		t.Errorf("Windows is told %s", got)
	}
	if info, err = os.Stat(s.dir + "/a"); err != nil || info.ModTime().Unix() != 1_700_000_000 {
		t.Errorf("%v, %v", info, err)
	}
}

// Others on the machine read a file by its mode: also while it comes, and its copy. What is written
// anew runs as nobody else.
func TestPrivateFilesStayPrivate(t *testing.T) {
	s := serve(t)
	s.write("a", "secret")
	mode := func(name string, want os.FileMode) {
		t.Helper()
		if info, err := os.Stat(s.dir + "/" + name); err != nil || info.Mode() != want {
			t.Errorf("%s: %v, %v, want %v", name, info.Mode(), err, want)
		}
	}
	if err := os.Chmod(s.dir+"/a", 0o700|os.ModeSetuid); err != nil {
		t.Fatal(err)
	}
	conn := s.begin()
	names, err := filepath.Glob(filepath.Join(s.dir, webdav.OwnFiles))
	if err != nil {
		t.Fatal(err)
	}
	mode(filepath.Base(names[0]), 0o700)
	conn.Close()
	s.written(0)
	s.want(http.StatusCreated, "COPY", "/a", "", "Destination", "/b")
	mode("b", 0o700)
	s.want(http.StatusNoContent, "PUT", "/a", "new")
	mode("a", 0o700)
}

func TestRoomIsTold(t *testing.T) {
	s := serve(t)
	got := s.want(http.StatusMultiStatus, "PROPFIND", "/", `<propfind xmlns="DAV:"><prop><quota-available-bytes/><quota-used-bytes/></prop></propfind>`, "Depth", "0")
	if strings.Contains(got, "404 Not Found") || !strings.Contains(got, "quota-available-bytes") {
		t.Errorf("a file manager can not say how full the disk is: %s", got)
	}
}

// An upload that is about to take its name has the time that its client said.
func TestAListingLeavesUploadsAlone(t *testing.T) {
	s := serve(t)
	name := strings.TrimSuffix(webdav.OwnFiles, "*") + "x"
	s.write(name, "of one that runs")
	long := time.Now().Add(-48 * time.Hour)
	if err := os.Chtimes(s.dir+"/"+name, long, long); err != nil {
		t.Fatal(err)
	}
	s.want(http.StatusNotFound, "GET", "/"+name, "")
	s.want(http.StatusMultiStatus, "PROPFIND", "/", "", "Depth", "1")
	s.holds(name + "=of one that runs")
}

func TestWhatBrowsersRunIsLockedIn(t *testing.T) {
	s := serve(t)
	for name, locked := range map[string]bool{"page.html": true, "image.svg": true, "film.mp4": false, "paper.pdf": false, "noname": true} {
		s.write(name, "x")
		_, _, h := s.do("GET", "/"+name, "")
		if (h.Get("Content-Security-Policy") == "sandbox") != locked || h.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: %v", name, h)
		}
	}
}

const lockBody = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype><owner>x</owner></lockinfo>`

func TestAFolderWithALockedFileCanBeRenamed(t *testing.T) {
	s := serve(t)
	s.want(http.StatusCreated, "MKCOL", "/d", "")
	s.want(http.StatusCreated, "MKCOL", "/other", "")
	_, _, h := s.do("LOCK", "/d/a", lockBody)
	token := "(" + h.Get("Lock-Token") + ")"
	s.want(http.StatusPreconditionFailed, "MOVE", "/other/", "", "If", token, "Destination", s.URL+"/e/")
	s.want(http.StatusCreated, "MOVE", "/d/", "", "If", token, "Destination", s.URL+"/e/")
}

func TestLocks(t *testing.T) {
	s := serve(t)
	s.write("a", "1")
	status, answer, h := s.do("LOCK", "/a", lockBody, "Timeout", "Infinite")
	token := strings.Trim(h.Get("Lock-Token"), "<>")
	if status != http.StatusOK || !strings.HasPrefix(token, "urn:uuid:") || !strings.Contains(answer, "Second-3600") {
		t.Fatalf("%d %s %s", status, token, answer)
	}
	s.want(http.StatusLocked, "PUT", "/a", "2")
	s.want(http.StatusLocked, "DELETE", "/a", "")
	s.want(http.StatusPreconditionFailed, "PUT", "/a", "3", "If", "(<urn:uuid:00000000-0000-0000-0000-000000000001>)")
	s.want(http.StatusNoContent, "PUT", "/a", "4", "If", "(<"+token+">)")
	// The place where a locked file goes need not be locked.
	s.want(http.StatusCreated, "MOVE", "/a", "", "If", "(<"+token+">)", "Destination", s.URL+"/b")
	s.want(http.StatusNoContent, "UNLOCK", "/a", "", "Lock-Token", "<"+token+">")
	s.want(http.StatusNoContent, "PUT", "/b", "5")
	s.want(http.StatusRequestEntityTooLarge, "LOCK", "/a", strings.Replace(lockBody, ">x<", ">"+strings.Repeat("x", 5000)+"<", 1))
	_, _, first := serve(t).do("LOCK", "/a", lockBody)
	_, _, second := serve(t).do("LOCK", "/a", lockBody)
	if first.Get("Lock-Token") == second.Get("Lock-Token") {
		t.Error("two processes give out the same lock")
	}
}

// Clients that make one directory from several connections slow down if they hear "locked".
func TestRequestsForOneNameWaitForEachOther(t *testing.T) {
	s := serve(t)
	for i := range 20 {
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				if status, _, _ := s.do("MKCOL", fmt.Sprintf("/%d", i), ""); status != http.StatusCreated && status != http.StatusMethodNotAllowed {
					t.Errorf("status %d", status)
				}
			})
		}
		all.Wait()
	}
}

// Both make an empty file first, and lock it while they write.
func TestAsFinderAndExplorerSaveAFile(t *testing.T) {
	for _, c := range []struct {
		name    string
		headers []string
		patch   string // Explorer's, after the content
	}{
		{"Finder", []string{"X-Expected-Entity-Length", "7", "User-Agent", "WebDAVFS/3.0.0 (03008000) Darwin/22.1.0 (arm64)"}, ""},
		{"Explorer", []string{"Translate", "f", "User-Agent", "Microsoft-WebDAV-MiniRedir/10.0.19045"}, `<?xml version="1.0" encoding="utf-8" ?><D:propertyupdate xmlns:D="DAV:" xmlns:Z="urn:schemas-microsoft-com:"><D:set><D:prop>
			<Z:Win32CreationTime>Tue, 14 Nov 2023 22:13:20 GMT</Z:Win32CreationTime><Z:Win32LastAccessTime>Tue, 14 Nov 2023 22:13:20 GMT</Z:Win32LastAccessTime>
			<Z:Win32LastModifiedTime>Tue, 14 Nov 2023 22:13:20 GMT</Z:Win32LastModifiedTime><Z:Win32FileAttributes>00000020</Z:Win32FileAttributes></D:prop></D:set></D:propertyupdate>`},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := serve(t)
			s.want(http.StatusNotFound, "PROPFIND", "/a%20file", "", "Depth", "0")
			s.want(http.StatusCreated, "PUT", "/a%20file", "")
			_, _, h := s.do("LOCK", "/a%20file", lockBody, "Timeout", "Second-600", "Depth", "0")
			mine := "(" + h.Get("Lock-Token") + ")"
			s.want(http.StatusNoContent, "PUT", "/a%20file", "content", append(c.headers, "If", mine)...)
			if c.patch != "" {
				s.want(http.StatusMultiStatus, "PROPPATCH", "/a%20file", c.patch, "If", mine)
				if info, err := os.Stat(s.dir + "/a file"); err != nil || info.ModTime().Unix() != 1_700_000_000 {
					t.Errorf("%v, %v", info, err)
				}
			}
			s.want(http.StatusOK, "LOCK", "/a%20file", "", "If", mine, "Timeout", "Second-600") // renewed
			s.want(http.StatusNoContent, "UNLOCK", "/a%20file", "", "Lock-Token", h.Get("Lock-Token"))
			s.holds("a file=content")
		})
	}
}
