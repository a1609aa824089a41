package web

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/thumbnails"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/test/browser"
)

// landscape is a JPEG of a sky above a hill, in colours that depend on n.
func landscape(n int) string {
	m := image.NewRGBA(image.Rect(0, 0, 160, 120))
	for y := range 120 {
		for x := range 160 {
			c := color.RGBA{byte(60 + n*37%120 + y/2), byte(130 + y), 230, 255}
			if dx := x - n*53%160; y > 60+dx*dx/200 {
				c = color.RGBA{byte(40 + n*29%110), byte(190 - y), 60, 255}
			}
			m.SetRGBA(x, y, c)
		}
	}
	var b bytes.Buffer
	must(0, jpeg.Encode(&b, m, nil))
	return b.String()
}

// newFamily gives anna her own folder and one to read, and returns what makes a request hers.
func newFamily(t *testing.T) (s *site, asAnna func(*http.Request)) {
	s = newSite(t)
	file := t.TempDir() + "/users"
	write(file, fmt.Sprintf("anna writes:%[1]s/home/anna\nanna reads:%[1]s/album\n", s.path))
	must(0, users.Set(file, "anna", "secret"))
	for _, name := range []string{"home/anna/sea.jpg", "album/2026/sea.jpg", "home/otto/sea.jpg", "home/sea.jpg", "album/.honeyant/sea.jpg", "album/.honeyant-dav-sea.jpg"} {
		write(s.path+"/"+name, landscape(1))
	}
	for name, target := range map[string]string{"sea-otto.jpg": "../otto/sea.jpg", "sea-mine.jpg": "sea.jpg", "otto": "../otto", "loop": ".", "store": "../../" + thumbnails.Dir} {
		must(0, os.Symlink(target, s.path+"/home/anna/"+name))
	}
	must(0, syscall.Mkfifo(s.path+"/home/anna/sea-pipe.jpg", 0o644))
	who := access.Visitor{Name: "anna", Users: users.Open(file)}
	return s, func(r *http.Request) { *r = *r.WithContext(access.WithVisitor(r.Context(), who)) }
}

func TestOnlyWhoMayReadAPictureGetsItsThumbnail(t *testing.T) {
	s, asAnna := newFamily(t)
	const thumbnail, isJPEG = "?drive=thumbnail", "200 \xff\xd8"
	s.want(isJPEG, "GET", "/home/otto/sea.jpg"+thumbnail, "") // it is in the store now
	etag := fmt.Sprintf("%q", thumbnails.Version(must(os.Stat(s.path+"/home/otto/sea.jpg"))))
	cached := func(r *http.Request) { r.Header.Set("If-None-Match", etag) }
	s.want("304", "GET", "/home/otto/sea.jpg"+thumbnail, "", cached)
	for _, name := range []string{"home/otto/sea.jpg", "home/sea.jpg", "home/anna/sea-otto.jpg", "home/anna/otto/sea.jpg", "album/.honeyant/sea.jpg", "home/anna/sea-pipe.jpg", "album"} {
		s.want("404", "GET", "/"+name+thumbnail, "", asAnna, cached)
	}
	for _, name := range []string{"home/anna/sea.jpg", "home/anna/sea-mine.jpg", "album/2026/sea.jpg"} {
		s.want(isJPEG, "GET", "/"+name+thumbnail, "", asAnna)
	}
	for _, stored := range must(filepath.Glob(s.path + "/" + thumbnails.Dir + "/*/sea.jpg")) {
		name := strings.TrimPrefix(stored, s.path)
		s.want("404", "GET", name, "")
		s.want("404", "GET", strings.Replace(name, thumbnails.Dir, "home/anna/store", 1), "")
		s.want("404", "POST", name+"?drive=upload&size=0&time=0&offset=0&replace", "")
	}
	if list := s.want("200", "GET", "/?drive=list", ""); bytes.Contains(list, []byte("thumbnails")) {
		t.Errorf("the store is listed: %s", list)
	}
	write(s.path+"/home/otto/sea.jpg", "no picture")
	s.want("415", "GET", "/home/otto/sea.jpg"+thumbnail, "", cached)
	write(s.path+"/huge.gif", "GIF89a\xff\xff\xff\xff")
	s.want("413", "GET", "/huge.gif"+thumbnail, "")
}

func TestTheColonysDrivesShareTheirThumbnails(t *testing.T) {
	mount := t.TempDir()
	write(mount+"/files/team/a.jpg", landscape(1))
	for dir, name := range map[string]string{"/files": "/team/a.jpg", "/files/team": "/a.jpg"} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", name+"?drive=thumbnail", nil)
		must(0, Serve(w, r, webdav.New(mount+dir), Visit{Colony: &access.Colony{Mount: mount, Dir: dir}}))
		if len(must(os.ReadDir(mount+dir))) != 1 {
			t.Errorf("%s has got a new name", dir)
		}
	}
	if stored := must(filepath.Glob(mount + "/" + thumbnails.Dir + "/*/a.jpg")); len(stored) != 1 {
		t.Errorf("stored: %q", stored)
	}
}

// hits returns the sorted addresses that a search finds, and its last line.
func (s *site) hits(text string, changes ...func(*http.Request)) (found []string, last searchLine) {
	s.Helper()
	for line := range bytes.Lines(s.want("200", "GET", "/?drive=search&text="+text, "", changes...)) {
		last = searchLine{}
		must(0, json.Unmarshal(line, &last))
		if last.Hit != nil {
			found = append(found, last.Hit.URL)
		}
	}
	slices.Sort(found)
	return found, last
}

func TestASearchFindsWhatListsShow(t *testing.T) {
	s, asAnna := newFamily(t)
	for _, name := range []string{"album/Gru\u0308n #1?.txt", "album/ＴＯＫＹＯ 写真/x", "album/old\xff%", ".snapshots/monday/album/sea.jpg"} {
		write(s.path+"/"+name, "")
	}
	for text, want := range map[string]string{
		"SEA":         "album/2026/sea.jpg home/anna/sea-mine.jpg home/anna/sea.jpg",
		"jpg+mine":    "home/anna/sea-mine.jpg",
		"otto":        "",
		"honeyant":    "",
		"GR%C3%9CN":   "album/Gru%CC%88n%20%231%3F.txt",
		"tokyo":       "album/%EF%BC%B4%EF%BC%AF%EF%BC%AB%EF%BC%B9%EF%BC%AF%20%E5%86%99%E7%9C%9F",
		"old":         "album/old%FF%25",
		"2026%2Fsea.": "",
	} {
		if got, last := s.hits(text, asAnna); strings.Join(got, " ") != want || !last.Done || last.More || last.Partial {
			t.Errorf("%s: %q, %+v; want %s", text, got, last, want)
		}
	}
	exposed := func(r *http.Request) {
		*r = *r.WithContext(access.WithExpose(r.Context(), access.Expose{Snapshots: true}))
	}
	if got, _ := s.hits("sea.jpg", exposed); len(got) != 4 {
		t.Errorf("with all folders: %q", got)
	}
	s.want("400", "GET", "/?drive=search&text=+", "")
	s.want("404", "GET", "/home/otto?drive=search&text=sea", "", asAnna)
	write(s.path+"/album"+strings.Repeat("/d", access.MaxDepth+1)+"/sea", "")
	if _, last := s.hits("sea", asAnna); !last.Partial {
		t.Errorf("a folder that is too deep was left out silently: %+v", last)
	}
}

// flushed calls a function whenever the client would get something.
type flushed struct {
	*httptest.ResponseRecorder
	do func()
}

func (f flushed) Flush() { f.do() }

func TestASearchStreamsAndEndsWithItsRequest(t *testing.T) {
	s := newSite(t)
	for i := range maxHits + 1 {
		write(fmt.Sprintf("%s/%d/hit-%d", s.path, i%20, i), "")
	}
	if got, last := s.hits("hit"); len(got) != maxHits || !last.More {
		t.Errorf("%d hits, %+v", len(got), last)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w := flushed{ResponseRecorder: httptest.NewRecorder()}
	w.do = func() {
		if strings.Contains(w.Body.String(), `"hit"`) {
			cancel()
		}
	}
	defer func() {
		hits := strings.Count(w.Body.String(), `"hit"`)
		if ended := recover(); ended != http.ErrAbortHandler || hits < 1 || hits > maxHits/20+1 || len(searches) > 0 {
			t.Errorf("it ended with %v after %d hits, which must be one folder's; %d still run", ended, hits, len(searches))
		}
	}()
	s.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "/?drive=search&text=hit", nil))
}

func TestANinthSearchIsRefusedUntilOneEnds(t *testing.T) {
	s := newSite(t)
	const target = "/?drive=search&text=hit"
	begun, end := make(chan struct{}), make(chan struct{})
	var running sync.WaitGroup
	for i := range 8 {
		w := flushed{httptest.NewRecorder(), sync.OnceFunc(func() {
			begun <- struct{}{}
			<-end
		})}
		running.Go(func() {
			s.answer(access.Visitor{Name: fmt.Sprint("user", i)}, w, httptest.NewRequest("GET", target, nil))
		})
		select {
		case <-begun:
		case <-time.After(time.Minute):
			t.Fatal("one of the first eight searches has not begun")
		}
	}
	ninth := httptest.NewRecorder()
	s.ServeHTTP(ninth, httptest.NewRequest("GET", target, nil))
	close(end)
	running.Wait()
	if ninth.Code != http.StatusServiceUnavailable {
		t.Errorf("the ninth: %d %s", ninth.Code, ninth.Body)
	}
	s.want("200", "GET", target, "")
}

func TestPhotosAndSearchInABrowser(t *testing.T) {
	tab, s := browser.NewTab(t), newSite(t)
	for i := range 300 {
		write(fmt.Sprintf("%s/Trip/IMG_%03d.jpg", s.path, i), landscape(i))
	}
	write(s.path+"/Trip/Day 2/<b>plan of the day.txt", "Sunrise")
	write(s.path+"/Trip/A drawing with a long name.svg", `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle cx="1" cy="1" r="1" fill="orange"/></svg>`)
	write(s.path+"/Trip/Damaged.jpg", "no picture")
	var asked sync.Map
	stopped := make(chan struct{})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Store(r.URL.Path+" "+r.URL.Query().Get("drive"), true)
		if r.URL.Query().Get("text") != "endless" {
			s.ServeHTTP(w, r)
			return
		}
		fmt.Fprintln(w, `{"hit":{"name":"first","url":"first"},"seen":7}`)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		close(stopped)
	}))
	defer web.Close()
	defer web.CloseClientConnections()
	const ready = `$("rows").rows[%d].querySelector(".thumbnail.ready")`
	tab.Go(web.URL + "/Trip/")
	tab.Await(`$("rows").rows.length && ` + fmt.Sprintf(ready+" && "+ready, 1, 15))
	tab.Picture("grid-desk")
	for _, request := range []string{"/Trip/IMG_150.jpg thumbnail", "/Trip/IMG_000.jpg ", "/Trip/Damaged.jpg "} {
		if _, ok := asked.Load(request); ok {
			t.Errorf("the page has fetched %s", request)
		}
	}
	tab.Press("ArrowDown", "ArrowDown", "ArrowRight", "ArrowRight", "ArrowLeft", " ")
	tab.Await(`columns() > 3 && focusedRow() === columns() + 1 && selected.size === 1`)
	tab.Press("Enter", "ArrowRight")
	tab.Await(`$("view").firstChild?.naturalWidth === 160`)
	tab.Press("Escape")
	tab.Await(`focusedRow() === columns() + 2`)
	tab.Press("g")
	tab.Await(`columns() === 1 && !document.querySelector(".thumbnail")`)
	tab.Press("g")
	tab.Eval(`$("end").scrollIntoView()`)
	tab.Await(`$("rows").rows.length === 303`)
	tab.Eval(`$("end").scrollIntoView()`)
	tab.Await(fmt.Sprintf(ready, 302))

	state := func(text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`$("search-state").innerText === %q`, text))
	}
	tab.Press("f")
	tab.Type("endless")
	tab.Press("Enter")
	state("Found: 1 · Names searched: 7…")
	tab.Eval(`$("search-stop").click()`)
	state("Found: 1 · Stopped.")
	<-stopped
	tab.Press("Escape")
	tab.Await(`!$("search-text")`)
	tab.Press("/")
	tab.Type("DAY")
	tab.Press("Enter")
	state("Found: 2")
	tab.Picture("search-desk")
	tab.Press("ArrowDown", "ArrowDown", "Enter")
	tab.Await(`$("view").innerText === "Sunrise" && $("preview-name").innerText === "<b>plan of the day.txt"`)
	tab.Press("Escape")
	tab.Await(`!$("preview").open`)
	tab.Press("ArrowUp", "Enter")
	tab.Await(`location.pathname === "/Trip/Day%202/" && shown.length === 1 && $("grid").hidden && !$("search-text")`)

	tab.Call("Emulation.setDeviceMetricsOverride", browser.Params{"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": true})
	tab.Eval(`go(home() + "Trip/"); scrollTo(0, 0)`)
	for _, c := range [][2]string{{"de", "light"}, {"ja", "dark"}} {
		tab.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": c[1]}}})
		tab.Eval(`$("language").value = "` + c[0] + `"; $("language").dispatchEvent(new Event("change"))`)
		tab.Await(`shown.length === 303 && columns() === 3 && ` + fmt.Sprintf(ready, 11))
		tab.Eval(`visit.colony = true; showTools()`) // for the most tools
		tab.Picture("grid-phone-" + c[0])
		height := tab.Eval(`$("tools").offsetHeight`)
		tab.Eval(`$("rows").rows[4].querySelector("input").click()`)
		tab.Picture("grid-phone-ticked-" + c[0])
		tab.Await(fmt.Sprintf(`$("tools").offsetHeight === %v && document.documentElement.scrollWidth <= 360`, height))
	}
	tab.Eval(`$("filter").value = "img 01"; $("search").click()`)
	tab.Await(`$("search-stop").disabled && document.querySelectorAll(".search li").length === 13`)
	tab.Picture("search-phone")
	tab.Await(`document.querySelector(".search").scrollWidth <= document.querySelector(".search").clientWidth`)
}
