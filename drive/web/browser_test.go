package web

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/browser"
)

const pdf = `%PDF-1.1
1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj
2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj
3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 200]/Contents 4 0 R>>endobj
4 0 obj<</Length 18>>stream
50 50 100 100 re f
endstream endobj
trailer<</Root 1 0 R>>`

// film records a moment of a canvas and uploads it.
const film = `(async () => {
	const canvas = el("canvas", {}), pen = canvas.getContext("2d"), recorder = new MediaRecorder(canvas.captureStream()), parts = [];
	const painting = setInterval(() => pen.fillRect(Math.random() * 300, 50, 20, 20), 30);
	recorder.ondataavailable = ({ data }) => data.size && parts.push(data) === 4 && recorder.stop();
	await new Promise((stopped) => { recorder.onstop = stopped; recorder.start(100); });
	clearInterval(painting);
	upload([{ path: "d.webm", file: new File(parts, "") }], here());
})()`

func TestTheDriveInABrowser(t *testing.T) {
	tab, s, desk := browser.NewTab(t), newSite(t), t.TempDir()
	const odd = "z <img src=x> #?%41 蜜\u202e.txt"
	big := strings.Repeat("0123456789", 2_000_000)
	for name, content := range map[string]string{
		"a.txt": "<b>Grüße</b>", "b.svg": `<svg xmlns="http://www.w3.org/2000/svg" width="300" height="300"><circle cx="150" cy="150" r="140" fill="orange"/></svg>`,
		"c.pdf": pdf, "deep/big": big, odd: "",
	} {
		write(desk+"/Trip/"+name, content)
	}
	// The connection breaks in the second piece of the big file, and stays down.
	var broken, down atomic.Bool
	var resumedAt atomic.Value
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch offset := r.URL.Query().Get("offset"); {
		case down.Load():
			panic(http.ErrAbortHandler)
		case offset == "16777216" && !broken.Swap(true):
			r.Body = io.NopCloser(io.LimitReader(r.Body, 1000))
			s.ServeHTTP(httptest.NewRecorder(), r)
			down.Store(true)
			panic(http.ErrAbortHandler)
		case broken.Load() && r.ContentLength > 1e6:
			resumedAt.CompareAndSwap(nil, offset)
		}
		s.ServeHTTP(w, r)
	}))
	defer web.Close()
	shows := func(text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
	}
	drop := func(name string) {
		for _, kind := range []string{"dragEnter", "dragOver", "drop"} {
			tab.Call("Input.dispatchDragEvent", browser.Params{"type": kind, "x": 300, "y": 300, "data": browser.Params{"items": []any{}, "files": []string{desk + name}, "dragOperationsMask": 1}})
		}
	}
	tab.Go(web.URL)
	shows("This folder is empty")
	drop("/Trip")
	shows("No connection")
	tab.Picture("upload")
	down.Store(false)
	shows("Uploaded: 5")
	s.holds("Trip/deep/big", big)
	s.holds("Trip/"+odd, "")
	if resumedAt.Load() != "16778216" {
		t.Errorf("the upload went on at %v", resumedAt.Load())
	}

	shows("Items: 1")
	tab.Press("ArrowDown", "Enter")
	shows("z <img src=x> #?%41 蜜\ufffd.txt")
	tab.Eval(film)
	shows("Items: 6")
	tab.Press("ArrowDown", "ArrowDown", "Enter")
	shows("<b>Grüße</b>")
	for i, loaded := range []string{`naturalWidth === 300`, `contentDocument?.contentType === "application/pdf"`, `videoWidth === 300`} {
		tab.Press("ArrowRight")
		tab.Await(`$("view").firstChild.` + loaded)
		tab.Picture(fmt.Sprint("preview-", i))
	}
	tab.Press("Escape", "F2")
	tab.Type("a#1")
	tab.Press("Enter")
	shows("a#1.txt")
	tab.Press("Delete")
	shows("Items: 5")
	tab.Picture("desk")
	tab.Eval(`$("to-trash").click()`)
	shows("Trip/a#1.txt")
	tab.Picture("trash")
	tab.Press("ArrowDown", " ")
	tab.Eval(`$("restore").click()`)
	shows("Items: 0")
	s.holds("Trip/a#1.txt", "<b>Grüße</b>")
	tab.Eval(`history.back()`)
	shows("Items: 6")
	for _, result := range []string{"Items: 7", "The name is taken"} {
		tab.Press("n")
		tab.Type("写真")
		tab.Press("Enter")
		shows(result)
	}
	shows("Items: 7") // Chromium loses a drop onto a row that the reload replaces
	write(desk+"/c.pdf", "newer")
	drop("/c.pdf")
	shows("“c.pdf” exists")
	tab.Picture("question")
	tab.Press("Tab", "Enter") // Replace
	shows("Uploaded: 1")
	shows("Items: 7")
	s.holds("Trip/c.pdf", "newer")

	click := func(selector, text string) {
		t.Helper()
		found := fmt.Sprintf(`[...document.querySelectorAll(%q)].find((e) => (e.ariaLabel ?? e.innerText) === %q)`, selector, text)
		tab.Await(found)
		tab.Eval(found + `.click()`)
	}
	click("#rows input", "c.pdf")
	click("#rows input", "deep")
	click("#tools button", "Move")
	tab.Await(`$("folders").children.length === 2 && $("move-here").disabled`) // not into itself
	tab.Picture("move")
	click("#folders button", "写真")
	tab.Await(`!$("move-here").disabled`)
	click("#places button", "Move here")
	shows("Moved: 2")
	shows("Items: 5")
	s.holds("Trip/写真/deep/big", big)
	downloads := t.TempDir()
	tab.Call("Browser.setDownloadBehavior", browser.Params{"behavior": "allow", "downloadPath": downloads})
	click("#rows input", "写真")
	click("#tools button", "Download")
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if archive, err := zip.OpenReader(downloads + "/写真.zip"); err == nil {
			defer archive.Close()
			if got := must(fs.ReadFile(archive, "写真/c.pdf")); string(got) != "newer" {
				t.Errorf("the archive has %q", got)
			}
			break
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
	click("#notice button", "Undo")
	shows("Items: 7")
	s.holds("Trip/c.pdf", "newer")

	tab.Call("Emulation.setDeviceMetricsOverride", browser.Params{"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": true})
	for _, c := range [][3]string{{"de", "light", "Umbenennen"}, {"ja", "dark", "名前を変更"}} {
		tab.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": c[1]}}})
		tab.Eval(`$("language").value = "` + c[0] + `"; $("language").dispatchEvent(new Event("change"))`)
		tab.Press("ArrowDown", " ")
		shows(c[2])
		tab.Await(`document.documentElement.scrollWidth <= 360`)
		tab.Await(`document.querySelector("td.time").offsetHeight > 0`)
		tab.Picture("phone-" + c[0])
		tab.Press("m")
		tab.Await(`$("places").open && $("folders").children.length > 1 && $("places").scrollWidth <= $("places").clientWidth`)
		tab.Picture("phone-move-" + c[0])
		tab.Press("Escape")
		tab.Await(`!$("places").open`)
	}
	tab.Await(`Object.values(words).every((texts) => texts.length === languages.length)`)
}

func TestALargeFolderInABrowser(t *testing.T) {
	tab, s := browser.NewTab(t), newSite(t)
	for i := range maxEntries + 2000 {
		must(0, syscall.Mknod(fmt.Sprint(s.path, "/file-", i), syscall.S_IFREG|0o644, 0))
	}
	web := httptest.NewServer(s)
	defer web.Close()
	began := time.Now()
	tab.Go(web.URL)
	tab.Await(`$("notice").innerText.includes("Use the filter")`)
	t.Logf("shown after %v", time.Since(began))
	tab.Eval(`$("end").scrollIntoView()`)
	tab.Await(`$("rows").rows.length > rowsAtOnce`)
	tab.Press("/")
	tab.Type("FILE-101")
	tab.Await(`$("end").innerText === "Items: 1,111"`)
}
