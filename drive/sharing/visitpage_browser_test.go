package sharing_test

import (
	"archive/zip"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/sharing"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/test/browser"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func write(name, content string) {
	must(0, cmp.Or(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644)))
}

// visitor is a browser before the links of a drive.
type visitor struct {
	*browser.Tab
	t     *testing.T
	drive string
	site  string
	door  sharing.Handler

	breakAt   atomic.Value // the offset of the piece in which the connection breaks
	down      atomic.Bool  // from then on
	resumedAt atomic.Value // the offset of the last large piece
}

func newVisitor(t *testing.T) *visitor {
	mount, logins := t.TempDir(), t.TempDir()+"/users"
	write(logins, "")
	colony := &access.Colony{Registry: registrytest.New(), Mount: mount, Dir: "/drive"}
	v := &visitor{t: t, drive: mount + "/drive", door: sharing.Handler{Colony: colony, Dir: webdav.New(mount + "/drive"), Users: users.Open(logins)}}
	web := httptest.NewServer(v)
	t.Cleanup(web.Close)
	v.site, v.Tab = web.URL, browser.NewTab(t)
	return v
}

func (v *visitor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Referer() != "" {
		v.t.Errorf("%s has the referrer %s", r.URL, r.Referer())
	}
	client := sharing.Client{Address: netip.MustParseAddrPort(r.RemoteAddr).Addr(), Private: true}
	switch offset := r.URL.Query().Get("offset"); {
	case v.down.Load() && offset != "":
		panic(http.ErrAbortHandler)
	case v.breakAt.CompareAndSwap(offset, "none"):
		r.Body = io.NopCloser(io.LimitReader(r.Body, 1000))
		v.door.Serve(httptest.NewRecorder(), r, client)
		v.down.Store(true)
		panic(http.ErrAbortHandler)
	case r.ContentLength > 1e6:
		v.resumedAt.Store(offset)
	}
	if err := v.door.Serve(w, r, client); err != nil {
		w.WriteHeader(cmp.Or(err.(*webdav.Failure).Status, http.StatusRequestTimeout))
	}
}

func (v *visitor) store() links.Store { return links.Store{Registry: v.door.Colony.Registry} }

func (v *visitor) share(name string, r links.Request) links.Link {
	r.Site, r.Drive, r.Mount, r.Operator = v.site, "/drive", v.door.Colony.Mount, true
	r.File = must(os.Open(v.drive + name))
	defer r.File.Close()
	return must(v.store().Add(v.t.Context(), r))
}

// open loads an address, and is sure that the former page is gone.
func (v *visitor) open(url string) {
	v.Go("about:blank")
	v.Go(url)
}

func (v *visitor) shows(text string) {
	v.t.Helper()
	v.Await(fmt.Sprintf(`document.body?.innerText.includes(%q)`, text))
}

// looks takes pictures on a desk and a phone, where nothing may be too wide.
func (v *visitor) looks(name string) {
	v.t.Helper()
	v.Picture("visit-" + name)
	v.Call("Emulation.setDeviceMetricsOverride", browser.Params{"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": true})
	v.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": "dark"}}})
	v.Await(`document.documentElement.scrollWidth <= 360`)
	v.Picture("visit-phone-" + name)
	v.Call("Emulation.clearDeviceMetricsOverride", browser.Params{})
	v.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{}})
}

func (v *visitor) drop(names ...string) {
	for _, kind := range []string{"dragEnter", "dragOver", "drop"} {
		v.Call("Input.dispatchDragEvent", browser.Params{"type": kind, "x": 200, "y": 200, "data": browser.Params{"items": []any{}, "files": names, "dragOperationsMask": 1}})
	}
}

func (v *visitor) holds(name, want string) {
	v.t.Helper()
	got, err := os.ReadFile(v.drive + name)
	if err != nil || string(got) != want {
		v.t.Errorf("%s is %.40q, %v; want %.40q", name, got, err, want)
	}
}

func (v *visitor) await(what string, holds func() bool) {
	v.t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			v.t.Fatalf("no %s", what)
		}
	}
}

const (
	odd = "z <img src=x> #?%41 蜜.txt"
	svg = `<svg xmlns="http://www.w3.org/2000/svg" width="300" height="300"><script>document.title = "ran"</script><circle cx="150" cy="150" r="140" fill="orange"/></svg>`
)

func TestReadingLinksInABrowser(t *testing.T) {
	v, downloads := newVisitor(t), t.TempDir()
	for name, content := range map[string]string{"a.html": "<b>Grüße</b>", "b.svg": svg, "c.pdf": "%PDF-1.1", "deep #1/" + odd: "deep", "empty.txt": ""} {
		write(v.drive+"/Trip/"+name, content)
	}
	v.Call("Browser.setDownloadBehavior", browser.Params{"behavior": "allow", "downloadPath": downloads})

	file := v.share("/Trip/b.svg", links.Request{})
	v.open(file.URL())
	v.Await(`$("file").firstChild?.naturalWidth === 300 && document.title === "b.svg – Honeyant"`)
	v.looks("file")
	v.Eval(`$("download").click()`)
	v.await("download", func() bool {
		got, _ := os.ReadFile(downloads + "/b.svg")
		return string(got) == svg
	})

	folder := v.share("/Trip", links.Request{Password: "sesame"})
	v.open(folder.URL())
	v.Await(`document.activeElement.id === "password" && !document.body.innerText.includes("Trip")`)
	v.Type("wrong")
	v.Press("Enter")
	v.shows("The password is wrong.")
	v.looks("password")
	v.Type("sesame")
	v.Press("Enter")
	v.shows("Items: 5")
	v.looks("folder")
	v.Press("ArrowDown", "ArrowDown", "Enter")
	v.shows("<b>Grüße</b>")
	for _, loaded := range []string{`naturalWidth === 300`, `contentDocument?.contentType === "application/pdf"`, `tagName === "PRE"`} {
		v.Eval(`$("next").click()`)
		v.Await(`$("view").firstChild.` + loaded)
	}
	v.Eval(`$("close").click(); focusRow(0)`)
	v.Press("Enter")
	v.shows(odd)
	v.shows("Trip / deep #1")
	inside := v.Eval(`$("rows").querySelector("a").href`).(string)
	v.Press("Backspace")
	v.shows("Items: 5")
	v.Eval(`$("download").click()`)
	v.await("archive", func() bool {
		archive, err := zip.OpenReader(downloads + "/Trip.zip")
		if err != nil {
			return false
		}
		defer archive.Close()
		return string(must(fs.ReadFile(archive, "Trip/deep #1/"+odd))) == "deep"
	})
	v.open(inside)
	v.Await(`$("preview").open && $("view").innerText === "deep"`)
	v.looks("preview")
	v.open(folder.URL() + "none/")
	v.shows("It is no longer there.")

	must(0, v.store().Remove(t.Context(), folder.ID()))
	seen := map[any]bool{}
	expired := v.share("/Trip", links.Request{For: time.Nanosecond})
	for _, url := range []string{folder.URL(), expired.URL(), v.site + links.Prefix + strings.Repeat("a", 26) + "/"} {
		v.open(url)
		v.shows("This link does not work.")
		seen[v.Eval(`document.documentElement.outerHTML`)] = true
	}
	if len(seen) != 1 {
		t.Error("revoked, expired and unknown links look different")
	}
	v.Eval(`$("language").value = "ja"; $("language").dispatchEvent(new Event("change"))`)
	v.shows("このリンクは使えません")
	v.looks("ended")
	v.Await(`Object.values(words).every((texts) => texts.length === languages.length)`)
}

func TestCollectingInABrowser(t *testing.T) {
	v, desk := newVisitor(t), t.TempDir()
	big := strings.Repeat("0123456789", 2_000_000)
	for name, content := range map[string]string{"/big": big, "/Trip/" + odd: "odd", "/Trip/deep/a.txt": "new"} {
		write(desk+name, content)
	}
	write(v.drive+"/Wedding/a.txt", "old")
	link := v.share("/Wedding", links.Request{Collect: true, Size: 30e6, Files: 10})
	v.open(link.URL())
	v.shows("Room left: 30 MB · Files left: 10")
	for _, left := range []string{"8", "6"} { // what has arrived can be sent again
		v.drop(desk + "/Trip")
		v.shows("Files left: " + left)
		v.shows("Uploaded: 2")
	}
	for name, want := range map[string]string{"a.txt": "old", "a (2).txt": "new", "a (3).txt": "new", odd: "odd"} {
		v.holds("/Wedding/"+name, want)
	}

	breakOff := func() {
		v.down.Store(false)
		v.breakAt.Store("16777216")
		v.drop(desk + "/big")
		v.shows("No connection")
	}
	breakOff()
	v.looks("upload")
	v.Eval(`$("cancel").click()`)
	v.shows("Uploaded: 0")
	v.Eval(`load()`)
	v.shows("Room left: 30 MB · Files left: 6")

	breakOff()
	v.Eval(`BeforeUnloadEvent.prototype.preventDefault = () => {}; 0`) // or the browser would ask
	v.open(link.URL())
	v.shows("Room left: 10 MB")
	v.down.Store(false)
	v.drop(desk + "/big")
	v.shows("Uploaded: 1")
	v.holds("/Wedding/big", big)
	if at := v.resumedAt.Load(); at != "16778216" {
		t.Errorf("the upload went on at %v", at)
	}
	v.Await(`localStorage.length === 0`)

	v.Eval(`$("language").value = "de"; $("language").dispatchEvent(new Event("change"))`)
	v.shows("Dateien an „Wedding“ senden")
	v.drop(desk + "/big")
	v.shows("big: Der Link hat keinen Platz")
	v.looks("full")
}
