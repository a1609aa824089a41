package collecting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/webdav"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// rig has a link. Requests share nothing but its files, as those of different gateways do.
type rig struct {
	*testing.T
	link   Link
	folder string
}

func newRig(t *testing.T, size int64, files int) *rig {
	volume := t.TempDir()
	must(0, os.Mkdir(volume+"/inbox", 0o755))
	return &rig{t, Link{ID: "id", Expires: time.Now().Add(time.Hour), Size: size, Files: files, Mount: volume}, volume + "/inbox"}
}

// do returns "STATUS BODY".
func (g *rig) do(r *http.Request) string {
	dir, w := served.New(g.folder), httptest.NewRecorder()
	view := must(dir.View(context.Background(), access.Visitor{}))
	defer view.Close()
	err := Serve(w, r, g.link, view, dir.Work(r), r.URL.Path[1:])
	if err != nil {
		return fmt.Sprint(err.(*webdav.Failure).Status, " ", err)
	}
	return fmt.Sprint(w.Code, " ", w.Body)
}

func (g *rig) want(text string, r *http.Request) {
	g.Helper()
	if got := g.do(r); !strings.Contains(got, text) {
		g.Errorf("%s %s: got %s, want %s", r.Method, r.URL, got, text)
	}
}

func put(name, body string) *http.Request {
	return httptest.NewRequest("PUT", "/"+name, strings.NewReader(body))
}

func post(visitor, rest, body string) *http.Request {
	r := httptest.NewRequest("POST", "/"+visitor+strings.Repeat("x", minSecret)+"/"+rest, strings.NewReader(body))
	r.Header.Set("X-Drive", "1")
	return r
}

func piece(visitor, name string, size, offset int, body string) *http.Request {
	return post(visitor, fmt.Sprintf("%s?drive=upload&size=%d&offset=%d", name, size, offset), body)
}

func cancel(visitor, name string, size int) *http.Request {
	return post(visitor, fmt.Sprintf("%s?drive=cancel&size=%d", name, size), "")
}

// files returns the folder's content. All partial files are joined under "partial".
func (g *rig) files() map[string]string {
	all := map[string]string{}
	for _, e := range must(os.ReadDir(g.folder)) {
		name := e.Name()
		if access.Own(name) {
			name = "partial"
		}
		content, _ := os.ReadFile(g.folder + "/" + e.Name()) // none for a folder
		all[name] += string(content)
	}
	return all
}

func (g *rig) holds(want map[string]string, left Room) {
	g.Helper()
	if got, room := g.files(), must(g.link.Room()); !maps.Equal(got, want) || room != left {
		g.Errorf("the folder has %q and room for %v; want %q and %v", got, room, want, left)
	}
}

func TestAnUploadResumesAndArrivesOnce(t *testing.T) {
	g := newRig(t, 100, 5)
	g.holds(nil, Room{100, 5})
	g.want(`"offset":3,"done":false`, piece("a", "f", 10, 0, "012"))
	broken := piece("a", "f", 10, 3, "34")
	broken.ContentLength = 7
	g.want("0 unexpected EOF", broken)
	g.holds(map[string]string{"partial": "01234"}, Room{90, 4})
	g.want(`"offset":5`, piece("a", "f", 10, 0, "012"))
	g.want(`"offset":5`, piece("a", "f", 10, 8, "89"))
	g.want("400", piece("a", "f", 10, 5, "567890"))
	g.want(`"offset":0`, post("a", "f?drive=upload&size=10&offset=5&sample=another", "xxxxx"))
	g.want("200", post("a", "f?drive=cancel&size=10&sample=another", ""))
	for range 2 { // the first answer is lost
		g.want(`"offset":10,"done":true`, piece("a", "f", 10, 5, "56789"))
	}
	g.want("200", cancel("a", "f", 10))
	g.want("201", put("empty", ""))
	g.holds(map[string]string{"f": "0123456789", "empty": ""}, Room{90, 3})
}

func TestAVisitorCannotTouchAnothersUpload(t *testing.T) {
	g := newRig(t, 100, 5)
	g.want(`"offset":2`, piece("a", "f", 4, 0, "aa"))
	g.want(`"offset":0`, piece("b", "f", 4, 2, "bb"))
	g.want("200", cancel("c", "f", 4))
	g.want(`"done":true`, piece("b", "f", 4, 0, "bbbb"))
	g.want(`"done":true`, piece("a", "f", 4, 2, "aa"))
	g.holds(map[string]string{"f": "bbbb", "f (2)": "aaaa"}, Room{92, 3})
}

func TestAnswersDoNotDependOnTheFolder(t *testing.T) {
	empty, full := newRig(t, 1000, 100), newRig(t, 1000, 100)
	outside := t.TempDir() + "/secret"
	must(0, cmp.Or(os.WriteFile(outside, []byte("secret"), 0o644), os.WriteFile(full.folder+"/a.txt", []byte("old"), 0o644),
		os.Mkdir(full.folder+"/dir", 0o755), os.Symlink(outside, full.folder+"/out"), os.Symlink("nowhere", full.folder+"/dangling")))
	access.Protect(full.folder + "/users")
	for _, name := range []string{"a.txt", "dir", "out", "dangling", "users", "dir/a", "dir/", ""} {
		for _, request := range []func() *http.Request{
			func() *http.Request { return put(name, "new") },
			func() *http.Request { return piece("a", name, 3, 0, "") },
			func() *http.Request { return cancel("a", name, 3) },
		} {
			if a, b := empty.do(request()), full.do(request()); a != b {
				t.Errorf("%s: %s in an empty folder, %s in a full one", request().URL, a, b)
			}
		}
		for _, method := range []string{"GET", "HEAD", "DELETE", "MOVE", "COPY", "PROPFIND", "MKCOL", "POST"} {
			full.want("405", httptest.NewRequest(method, "/"+name+"?drive=list", nil))
		}
	}
	full.holds(map[string]string{
		"a.txt": "old", "dir": "", "out": "secret", "dangling": "",
		"a (2).txt": "new", "dir (2)": "new", "out (2)": "new", "dangling (2)": "new", "users (2)": "new",
	}, Room{985, 95})
}

func TestNamesAreMadeHarmless(t *testing.T) {
	g := newRig(t, 1000, 100)
	long := strings.Repeat("蜜", 83) + ".jpeg"
	for _, name := range []string{".htaccess", "..", ".honeyant", access.TempPrefix + "x", "a%E2%80%AEtxt.exe", "b%00%0A%5C%FF", long, long} {
		g.want("201", put(name, ""))
	}
	want := []string{"_.", "_honeyant", "_honeyant-dav-x", "_htaccess", "a_txt.exe", "b____", strings.Repeat("蜜", 82) + " (2).jpeg", long}
	if got := slices.Sorted(maps.Keys(g.files())); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	for range numbered + 2 {
		g.want("201", put("same", ""))
	}
	if n := len(g.files()); n != len(want)+numbered+2 {
		t.Errorf("%d files", n)
	}
}

func TestBadRequestsTakeNoRoom(t *testing.T) {
	g := newRig(t, 10, 2)
	with := func(r *http.Request, change func(*http.Request)) *http.Request { change(r); return r }
	for _, name := range []string{"", "../a", "a%2Fb", "a" + access.Deleted, strings.Repeat("n", 256)} {
		g.want("400", put(name, "x"))
	}
	g.want("411", with(put("a", "x"), func(r *http.Request) { r.ContentLength = -1 }))
	g.want("400", with(put("a", "x"), func(r *http.Request) { r.Header.Set("Content-Range", "bytes 1-1/2") }))
	g.want("0 unexpected EOF", with(put("a", "x"), func(r *http.Request) { r.ContentLength = 2 }))
	g.want("403", with(piece("a", "f", 1, 0, "x"), func(r *http.Request) { r.Header.Del("X-Drive") }))
	g.want("400", with(piece("a", "f", 1, 0, "x"), func(r *http.Request) { r.URL.Path = "/short/f" }))
	g.want("400", piece("a", "f", -1, 0, ""))
	g.want("400", piece("a", "f", 1, -1, ""))
	g.want("400", piece("a", "f", 1, 2, ""))
	g.want("413 this link has room for 10 more bytes", piece("a", "f", 1<<63-1, 0, ""))
	g.holds(nil, Room{10, 2})
	g.want("201", with(put("a", "longer than stated"), func(r *http.Request) { r.ContentLength = 4 }))
	g.holds(map[string]string{"a": "long"}, Room{6, 1})
}

func TestLimitsHoldForParallelUploads(t *testing.T) {
	for _, link := range []Room{{1000, 7}, {75, 1000}} {
		g := newRig(t, link.Size, link.Files)
		var all sync.WaitGroup
		answers := make([]string, 24)
		for i := range answers {
			all.Go(func() {
				for answers[i] == "" || strings.HasPrefix(answers[i], "503") {
					answers[i] = g.do([]*http.Request{put("f", "0123456789"), piece(fmt.Sprint(i), "f", 10, 0, "0123456789")}[i%2])
				}
			})
		}
		all.Wait()
		refused := slices.DeleteFunc(answers, func(a string) bool { return !strings.HasPrefix(a, "413") })
		if files := g.files(); len(files) != 7 || len(refused) != 17 {
			t.Errorf("%v: %d refused, and the folder has %q", link, len(refused), files)
		}
		must(0, os.Remove(g.folder+"/f"))
		g.want("413", put("f", "0123456789")) // what has arrived counts for good
	}
}

func TestUnfinishedUploadsCountUntilTheyAreGone(t *testing.T) {
	g := newRig(t, 10, 5)
	g.want(`"offset":1`, piece("a", "f", 10, 0, "0"))
	g.want("413", put("g", "x"))
	g.want("200", cancel("a", "f", 10))
	g.holds(nil, Room{10, 5})
	g.want(`"offset":1`, piece("a", "f", 10, 0, "0"))
	must(0, os.Remove(must(filepath.Glob(g.folder + "/.*"))[0])) // as a list does after a day
	g.want("201", put("g", "x"))
	g.want("413", piece("a", "f", 10, 1, "123456789"))

	g = newRig(t, 10, 2*maxUnderWay)
	tally := must(g.link.lock(t.Context()))
	for i := range maxUnderWay {
		k := newKey(fmt.Sprint(i))
		must(0, os.WriteFile(g.folder+"/"+slot{Key: k}.partial(), nil, 0o644))
		must(0, tally.add(slot{Key: k, State: resumable}))
	}
	tally.close()
	g.want("413 this link has 100 unfinished uploads", put("g", ""))
}

func TestAnAbandonedUploadGivesItsRoomBackAfterADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 10, 5)
		g.want(`"offset":1`, piece("a", "f", 10, 0, "0"))
		written := must(os.Stat(must(filepath.Glob(g.folder + "/.*"))[0])).ModTime()
		time.Sleep(time.Until(written.Add(23 * time.Hour)))
		g.want("413", put("g", "x"))
		g.holds(map[string]string{"partial": "0"}, Room{0, 4})
		time.Sleep(2 * time.Hour)
		g.want("201", put("g", "x"))
		g.holds(map[string]string{"g": "x"}, Room{9, 4})
		g.want("413", piece("a", "f", 10, 1, "123456789"))
	})
}

// WebDAV takes a name as it is written before its other spelling. So a file with that one would
// stand in for the folder's own.
func TestAnotherSpellingOfANameIsTaken(t *testing.T) {
	g := newRig(t, 10, 5)
	must(0, cmp.Or(os.WriteFile(g.folder+"/\u00e9", []byte("old"), 0o644), os.WriteFile(g.folder+"/u\u0308", []byte("old"), 0o644)))
	g.want("201", put("e%CC%81", "new"))
	g.want("201", put("%C3%BC", "new"))
	g.holds(map[string]string{"\u00e9": "old", "u\u0308": "old", "e\u0301 (2)": "new", "\u00fc (2)": "new"}, Room{4, 3})
}

// stalled is a body that tells when it is first read, and then waits for the test.
type stalled struct {
	io.Reader
	reached, resume chan struct{}
	once            sync.Once
}

func (s *stalled) Read(p []byte) (int, error) {
	s.once.Do(func() {
		close(s.reached)
		<-s.resume
	})
	return s.Reader.Read(p)
}

// stall begins a request, and returns the function that lets it end.
func (g *rig) stall(r *http.Request) (finish func() string) {
	body, answer := &stalled{Reader: r.Body, reached: make(chan struct{}), resume: make(chan struct{})}, make(chan string)
	r.Body = io.NopCloser(body)
	go func() { answer <- g.do(r) }()
	<-body.reached
	return func() string {
		close(body.resume)
		return <-answer
	}
}

func TestARunningRequestKeepsItsRoomAndItsFile(t *testing.T) {
	g := newRig(t, 8, 5)
	finishPut, finishPiece := g.stall(put("p", "pppp")), g.stall(piece("a", "f", 4, 0, "aaaa"))
	g.want("413", put("g", "x"))
	g.want("503", piece("a", "f", 4, 0, "bb"))
	g.want("503", cancel("a", "f", 4))
	if got := finishPut(); got != "201 " {
		t.Error(got)
	}
	// Its partial file is removed and begun anew. The old request must not deliver the new half.
	must(0, os.Remove(must(filepath.Glob(g.folder + "/.*"))[0]))
	g.want(`"offset":2`, piece("a", "f", 4, 0, "aa"))
	if got := finishPiece(); !strings.HasPrefix(got, "503") {
		t.Error(got)
	}
	g.holds(map[string]string{"p": "pppp", "partial": "aa"}, Room{0, 3})
}

// crash ends a request at a step. Only its files are closed, as when a process dies.
func (g *rig) crash(at string, r *http.Request) {
	g.Helper()
	died := errors.New("died")
	step = func(name string) {
		if name == at {
			panic(died)
		}
	}
	defer func() {
		step = func(string) {}
		if why := recover(); why != died {
			g.Errorf("at %s: the request ended with %v", at, why)
		}
	}()
	g.do(r)
}

func TestACrashAtAnyStepLosesAndDoublesNothing(t *testing.T) {
	for _, at := range []string{"opened", "synced", "counted", "renamed"} {
		g := newRig(t, 4, 1)
		g.want(`"offset":2`, piece("a", "f", 4, 0, "01"))
		g.crash(at, piece("a", "f", 4, 2, "23"))
		g.want("413", put("g", "x"))
		g.want(`"done":true`, piece("a", "f", 4, 2, "23"))
		g.holds(map[string]string{"f": "0123"}, Room{})
	}
	for _, at := range []string{"opened", "synced"} { // nobody can resume a PUT
		g := newRig(t, 4, 1)
		g.crash(at, put("f", "old!"))
		g.want("201", put("f", "new!"))
		g.holds(map[string]string{"f": "new!"}, Room{})
	}
	for _, at := range []string{"discarding", "removed"} {
		g := newRig(t, 4, 1)
		g.crash("counted", piece("a", "f", 4, 0, "0123"))
		g.crash(at, cancel("a", "f", 4))
		g.want(`"done":true`, piece("a", "f", 4, 0, "0123"))
		g.holds(map[string]string{"f": "0123"}, Room{})
	}
}

func TestAnOldUploadWithoutItsFileIsNotCalledDone(t *testing.T) {
	g := newRig(t, 8, 2)
	g.crash("counted", piece("a", "f", 4, 0, "0123"))
	must(0, os.Remove(must(filepath.Glob(g.folder + "/.*"))[0]))
	tally := must(g.link.lock(t.Context()))
	old := tally.slots[0]
	old.Since -= 24 * 3600
	must(0, tally.set(0, old))
	tally.close()
	g.want(`"offset":0,"done":false`, piece("a", "f", 4, 4, ""))
	for range 2 {
		g.want(`"done":true`, piece("a", "f", 4, 0, "0123"))
	}
	g.holds(map[string]string{"f": "0123"}, Room{})
}

func TestTalliesStayInTheVolumeAndGoWithTheirLinks(t *testing.T) {
	g := newRig(t, 10, 5)
	for i, expired := range []time.Duration{2 * keepTally, time.Hour, -time.Hour} {
		g.link.ID, g.link.Expires = fmt.Sprint(i), time.Now().Add(-expired)
		g.want("201", put("f", "x"))
	}
	if left := must(os.ReadDir(g.link.Mount + "/" + tallyDir)); len(left) != 2 {
		t.Errorf("left are %v", left)
	}

	g, outside := newRig(t, 10, 5), t.TempDir()
	must(0, os.Symlink(outside, g.link.Mount+"/.honeyant"))
	if got := g.do(put("f", "x")); strings.HasPrefix(got, "2") || strings.Contains(got, ".honeyant") {
		t.Error(got)
	}
	if made := must(os.ReadDir(outside)); len(made)+len(g.files()) > 0 {
		t.Errorf("it made %v and %q", made, g.files())
	}
}

// crashedPut leaves the bytes of a PUT behind.
func (g *rig) crashedPut(name, body string) { g.crash("synced", put(name, body)) }

func TestARetryRemovesWhatACrashedPutLeft(t *testing.T) {
	g := newRig(t, 100, 5)
	finish := g.stall(put("p", "pppp"))
	g.crashedPut("f", "old!")
	g.want("201", put("f", "new!"))
	if got := finish(); got != "201 " {
		t.Error(got)
	}
	g.holds(map[string]string{"f": "new!", "p": "pppp"}, Room{92, 3})
}

func TestAFullFolderSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 1<<62, 5)
		time.Sleep(time.Until(must(os.Stat(g.folder)).ModTime()))
		huge := put("huge", "")
		huge.ContentLength = 1 << 61
		const full = "507 the folder is too full for this file; "
		g.want(full+"tell the link's owner", huge)
		g.crashedPut("f", "old!")
		g.want(full+"unfinished uploads take some of its room; try again later, or tell the link's owner", huge)
		finish := g.stall(put("slow", "s"))
		time.Sleep(time.Hour)
		g.want(full+"an interrupted upload was removed", huge)
		if got, left := finish(), g.files(); got != "201 " || !maps.Equal(left, map[string]string{"slow": "s"}) {
			t.Errorf("the slow upload: %s; left are %q", got, left)
		}
		g.want(full+"tell the link's owner", piece("a", "huge", 1<<61, 0, ""))
	})
}
