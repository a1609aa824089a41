package web

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/webdav"
)

// answer returns "STATUS CAUSE", as the error page would tell it.
func (s *site) answer(who access.Visitor, w http.ResponseWriter, r *http.Request) string {
	r = r.WithContext(access.WithVisitor(r.Context(), who))
	r.Header.Set("X-Drive", "1")
	var err error
	if IsCall(r) {
		err = Serve(w, r, s.dir, Visit{User: who.Name, Writable: true})
	} else {
		err = s.dir.Serve(w, r, "", nil)
	}
	if err == nil {
		return "done"
	}
	return fmt.Sprint(err.(*webdav.Failure).Status, " ", access.Cause(err))
}

func TestARefusalNamesItsReason(t *testing.T) {
	s := newSite(t)
	write(s.path+"/team/a", "")
	write(s.path+"/handbook/a", "")
	write(s.path+"/other/a", "")
	file := t.TempDir() + "/users"
	write(file, fmt.Sprintf("anna writes:%[1]s/team\nanna reads:%[1]s/handbook\n", s.path))
	must(0, users.Set(file, "anna", "secret"))
	anna := access.Visitor{Name: "anna", Users: users.Open(file)}
	long := "/team/" + strings.Repeat("%E8%9C%9C", 90)
	const (
		upload   = "?drive=upload&size=0&offset=0&time=0"
		tooLong  = "400 a name may have 255 bytes"
		readOnly = "403 this folder is read-only for you"
		outside  = "403 you may write only in the folders that you were given"
	)
	for _, c := range [][4]string{
		{tooLong, "PUT", long},
		{tooLong, "MKCOL", long},
		{tooLong, "MOVE", "/team/a", long},
		{tooLong, "POST", long + upload},
		{readOnly, "PUT", "/handbook/new"},
		{readOnly, "MKCOL", "/handbook/new"},
		{readOnly, "DELETE", "/handbook/a"},
		{readOnly, "MOVE", "/handbook/a", "/team/b"},
		{readOnly, "COPY", "/team/a", "/handbook/b"},
		{readOnly, "POST", "/handbook/new" + upload},
		{readOnly, "POST", "/handbook/new?drive=folder"},
		{outside, "PUT", "/new"},
		{outside, "PUT", "/other/a"},
		{outside, "PUT", "/absent/a"},
		{"400 the request has no Destination", "MOVE", "/team/a"},
		{"403 nothing can be copied or moved onto itself", "COPY", "/team/a", "/team/a"},
		{"403 a list of all that is below a directory is too long; ask with Depth: 1", "PROPFIND", "/team"},
	} {
		r := httptest.NewRequest(c[1], c[2], nil)
		r.Header.Set("Destination", c[3])
		if got := s.answer(anna, httptest.NewRecorder(), r); !strings.HasPrefix(got, c[0]) {
			t.Errorf("%s %.40s: got %q, want %q", c[1], c[2], got, c[0])
		}
	}
}

// runningAndCrashed begins a PUT, and puts a copy of its partial file beside it, as a dead gateway
// leaves one. finish lets the PUT end.
func (s *site) runningAndCrashed() (crashed string, finish func()) {
	time.Sleep(time.Until(must(os.Stat(s.path)).ModTime())) // the simulated clock begins long ago
	body, send := io.Pipe()
	answer := make(chan string)
	go func() {
		got := s.answer(access.Visitor{}, httptest.NewRecorder(), httptest.NewRequest("PUT", "/slow", body))
		body.Close()
		answer <- got
	}()
	must(send.Write(make([]byte, 1<<20+1))) // the last byte is read after the others are written
	partial := must(filepath.Glob(s.path + "/" + access.TempPrefix + "*"))[0]
	crashed = partial + "0"
	write(crashed, string(must(os.ReadFile(partial))))
	return crashed, func() {
		send.Close()
		if got := <-answer; got != "done" {
			s.Errorf("the running upload: %s", got)
		}
	}
}

func TestAnUploadWithoutRoomRemovesCrashedOnesAndNamesTheOthers(t *testing.T) {
	put := httptest.NewRequest("PUT", "/huge", nil)
	put.ContentLength = 1 << 62
	for _, r := range []*http.Request{put, httptest.NewRequest("POST", fmt.Sprint("/huge?drive=upload&time=0&offset=0&size=", 1<<62), nil)} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			refusal := func(want string) {
				t.Helper()
				got := s.answer(access.Visitor{}, httptest.NewRecorder(), r)
				if !strings.HasPrefix(got+".", want) {
					t.Errorf("%s: got %q, want %q", r.Method, got, want)
				}
			}
			_, finish := s.runningAndCrashed()
			refusal("507 unfinished uploads in this folder hold 2")
			time.Sleep(time.Hour)
			refusal("507 an interrupted upload")
			refusal("507 unfinished uploads in this folder hold 1")
			finish()
			refusal("507 .")
		})
	}
}

func TestAListRemovesACrashedPutButNothingThatCanGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		crashed, finish := s.runningAndCrashed()
		defer finish()
		const resumable = "/a?drive=upload&size=4&time=0&offset="
		s.want(`"offset":2`, "POST", resumable+"0", "01")
		for _, age := range []time.Duration{time.Minute, time.Hour} {
			time.Sleep(age)
			s.want("200", "GET", "/?drive=list", "")
			if _, err := os.Stat(crashed); (err == nil) != (age == time.Minute) {
				t.Errorf("after %v: %v", age, err)
			}
		}
		s.want(`"done":true`, "POST", resumable+"2", "23")
	})
}

func TestOneVisitorLeavesSearchesForOthers(t *testing.T) {
	for _, name := range []string{"anna", ""} {
		s := newSite(t)
		search := func(name string, w http.ResponseWriter) string {
			return s.answer(access.Visitor{Name: name}, w, httptest.NewRequest("GET", "/?drive=search&text=hit", nil))
		}
		answers, end := make(chan string, 2*maxSearches), make(chan struct{})
		var running sync.WaitGroup
		begun := 0
		for range maxSearches {
			w := flushed{httptest.NewRecorder(), sync.OnceFunc(func() {
				answers <- "begun"
				<-end
			})}
			running.Go(func() { answers <- search(name, w) })
			if <-answers == "begun" {
				begun++
			}
		}
		others := search("otto", httptest.NewRecorder())
		close(end)
		running.Wait()
		if later := search(name, httptest.NewRecorder()); begun != 3 || others != "done" || later != "done" {
			t.Errorf("%q has begun %d; another's: %s; a later one: %s", name, begun, others, later)
		}
	}
}

func TestCurlSavesAZIPFileUnderItsName(t *testing.T) {
	s := newSite(t)
	server := httptest.NewServer(s)
	defer server.Close()
	for name, saved := range map[string]string{
		"plain": "", "Café": "", "蜜 蟻": "", "'a'; b, c": "", "100%41": "",
		`say "hi"`: "say 'hi'", `"Best" of`: "'Best' of", `it's 12"`: "it's 12'",
		`a"; filename=b`: "a'; filename=b", "a\r\nX: b\\c": "a__X: b_c",
	} {
		write(s.path+"/"+name+"/f", "")
		curl := exec.Command("curl", "-q", "--noproxy", "*", "-fsSOJ", fmt.Sprintf("%s/%s?drive=zip", server.URL, url.PathEscape(name)))
		curl.Dir = t.TempDir()
		out, err := curl.CombinedOutput()
		if _, missing := os.Stat(curl.Dir + "/" + cmp.Or(saved, name) + ".zip"); err != nil || missing != nil {
			t.Errorf("%q: saved %v; %v %s", name, must(os.ReadDir(curl.Dir)), err, out)
		}
	}
}
