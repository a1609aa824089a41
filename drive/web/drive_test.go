package web

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/webdav"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type site struct {
	*testing.T
	path string
	dir  *webdav.Dir
}

func newSite(t *testing.T) *site {
	path := t.TempDir()
	return &site{t, path, webdav.New(path)}
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var err error
	if IsCall(r) {
		err = Serve(w, r, s.dir, Visit{User: "anna", Writable: true, Dashboard: true})
	} else {
		err = s.dir.Serve(w, r, "", func(w http.ResponseWriter) error {
			ServePage(w, r)
			return nil
		})
	}
	if err != nil {
		w.WriteHeader(cmp.Or(err.(*webdav.Failure).Status, http.StatusRequestTimeout))
	}
}

// want makes a request, and looks for a text in "STATUS BODY".
func (s *site) want(text, method, url, body string, changes ...func(*http.Request)) []byte {
	s.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, url, strings.NewReader(body))
	r.Header.Set("X-Drive", "1")
	for _, change := range changes {
		change(r)
	}
	s.ServeHTTP(w, r)
	if got := fmt.Sprint(w.Code, " ", w.Body); !strings.Contains(got, text) {
		s.Errorf("%s %s: got %s, want %s", method, url, got, text)
	}
	return w.Body.Bytes()
}

func write(name, content string) {
	must(0, cmp.Or(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644)))
}

func (s *site) holds(name, want string) {
	s.Helper()
	got, err := os.ReadFile(s.path + "/" + name)
	if err != nil || string(got) != want {
		s.Errorf("%s is %.40q, %v; want %.40q", name, got, err, want)
	}
}

func (s *site) trash() []entry {
	var list struct{ Entries []entry }
	must(0, json.Unmarshal(s.want("200", "POST", "/?drive=trash", ""), &list))
	return list.Entries
}

func TestAnUploadGoesOnAfterABreakAndARestart(t *testing.T) {
	s := newSite(t)
	const url = "/new/a?drive=upload&size=10&time=7000&offset="
	s.want(`"offset":3`, "POST", url+"0", "012")
	s.want("408", "POST", url+"3", "34", func(r *http.Request) { r.ContentLength = 7 })
	s.want(`"entries":[]`, "GET", "/new?drive=list", "")
	s.dir = webdav.New(s.path)
	s.want(`"offset":5`, "POST", url+"0", "012")
	s.want(`"offset":5`, "POST", url+"8", "89")
	s.want(`"offset":0`, "POST", url+"5&sample=another", "xxxxx")
	s.want("400", "POST", url+"5", "567890")
	s.want(`"done":true`, "POST", url+"5", "56789")
	s.holds("new/a", "0123456789")
	s.want(`"size":10,"time":7000`, "GET", "/new?drive=list", "")
	s.want("507", "POST", "/huge?drive=upload&size=9000000000000000000&time=0&offset=0", "")
}

func TestWhatIsReplacedOrDeletedComesBack(t *testing.T) {
	s := newSite(t)
	write(s.path+"/d/a.txt", "old")
	const url = "/d/a.txt?drive=upload&size=3&time=0&offset=0"
	s.want("412", "POST", url, "new")
	s.want(`"done":true`, "POST", url+"&replace", "new")
	s.want("200", "POST", "/?drive=restore&id="+s.trash()[0].ID, "")
	s.want("200", "POST", "/d?drive=delete", "")
	s.want(`"entries":[]`, "GET", "/?drive=list", "")
	id := s.trash()[0].ID
	s.want("404", "GET", "/"+slot(id)+"/item/a.txt", "")
	s.want("200", "POST", "/?drive=restore&id="+id, "")
	s.holds("d/a.txt", "new")
	s.holds("d/a (2).txt", "old")

	write(s.path+"/"+slot("20200101-000000.000-AAAAAAAA")+itemName, "expired")
	s.want("200", "POST", "/d?drive=delete", "")
	s.want("200", "POST", "/?drive=purge&id="+s.trash()[0].ID, "")
	s.want("404", "POST", "/d?drive=delete", "")
	if left := must(os.ReadDir(s.path + "/" + access.OldTrash)); len(left) > 0 {
		t.Error(left)
	}
}

func TestRefusalsChangeNothing(t *testing.T) {
	s := newSite(t)
	write(s.path+"/d/a", "old")
	must(0, os.Symlink(t.TempDir(), s.path+"/out"))
	s.want("403", "POST", "/d?drive=delete", "", func(r *http.Request) { r.Header.Del("X-Drive") })
	s.want("404", "GET", "/d?drive=delete", "")
	s.want("403", "POST", "/?drive=delete", "")
	s.want("404", "POST", "/?drive=purge&id=../d", "")
	s.want("400", "POST", strings.Repeat("/d", 257)+"?drive=folder", "")
	s.want("404", "GET", "/out?drive=list", "")
	s.want("200", "LOCK", "/d/a", `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`)
	s.want("423", "POST", "/d?drive=delete", "")
	s.want("423", "POST", "/d/a?drive=upload&size=3&time=0&offset=0&replace", "new")
	s.holds("d/a", "old")
}

func TestAFolderIsDownloadedAsItsVisitorSeesIt(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"Trip/a", "Trip/deep/蜜", `Trip/..\b`, "Trip/.honeyant/key", "Trip/" + access.TempPrefix + "x", "other"} {
		write(s.path+"/"+name, name)
	}
	outside := t.TempDir() + "/secret"
	write(outside, "secret")
	must(0, cmp.Or(os.Mkdir(s.path+"/Trip/empty", 0o755), syscall.Mkfifo(s.path+"/Trip/pipe", 0o600),
		os.Symlink("a", s.path+"/Trip/link"), os.Symlink(".", s.path+"/Trip/circle"), os.Symlink(outside, s.path+"/Trip/out")))
	data, got := s.want("200", "GET", "/Trip?drive=zip", ""), map[string]string{}
	for _, f := range must(zip.NewReader(bytes.NewReader(data), int64(len(data)))).File {
		got[f.Name] = string(must(io.ReadAll(must(f.Open()))))
	}
	want := map[string]string{"Trip/a": "Trip/a", "Trip/link": "Trip/a", "Trip/deep/": "", "Trip/deep/蜜": "Trip/deep/蜜", "Trip/empty/": "", "Trip/..＼b": `Trip/..\b`}
	if !maps.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	s.want("409", "GET", "/other?drive=zip", "")

	deep := s.path + "/many" + strings.Repeat("/"+strings.Repeat("d", 250), 14)
	write(deep+"/f", "")
	for i := range access.MaxShare / (14 * 250) {
		must(0, os.Link(deep+"/f", fmt.Sprint(deep, "/", i)))
	}
	s.want("413", "GET", "/many?drive=zip", "")
}

// rewriter changes a file when the first bytes of the answer arrive.
type rewriter struct {
	http.ResponseWriter
	name string
}

func (w rewriter) Write(p []byte) (int, error) { return len(p), os.Truncate(w.name, 2<<20) }

func TestAFolderDownloadBreaksOffIfAFileChanges(t *testing.T) {
	s := newSite(t)
	write(s.path+"/d/a", strings.Repeat("x", 1<<20))
	defer func() {
		if why := recover(); why != http.ErrAbortHandler {
			t.Errorf("it ended with %v", why)
		}
	}()
	s.ServeHTTP(rewriter{httptest.NewRecorder(), s.path + "/d/a"}, httptest.NewRequest("GET", "/d?drive=zip", nil))
}
