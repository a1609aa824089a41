package web

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/test/browser"
)

func TestAListOffersWhatWillSucceed(t *testing.T) {
	s, asAnna := newFamily(t)
	status := map[bool]string{true: "200", false: "403"}
	for _, folder := range []string{"/", "/home/", "/album/", "/album/2026/", "/home/anna/"} {
		var list struct {
			Place   place
			Entries []entry
		}
		must(0, json.Unmarshal(s.want(`"start":"home/anna"`, "GET", folder+"?drive=list", "", asAnna), &list))
		if own := folder == "/home/anna/"; list.Place.Writable != own || (list.Place.Room != nil) != own {
			t.Errorf("%s: %+v", folder, list.Place)
		}
		s.want(status[list.Place.Writable], "POST", folder+"new?drive=upload&size=0&time=0&offset=0", "", asAnna)
		for _, e := range list.Entries {
			s.want(status[!e.ReadOnly], "GET", folder+e.Name+"?drive=versions", "", asAnna)
			s.want(status[!e.Fixed], "POST", folder+e.Name+"?drive=delete", "", asAnna)
		}
	}
}

func TestAnUploadKeepsBothFiles(t *testing.T) {
	s, long := newSite(t), strings.Repeat("x", 247)
	for _, content := range []string{"1", "2", "3"} {
		s.want(`"done":true`, "POST", "/"+long+"xxxx.jpg?drive=upload&size=1&time=0&offset=0&keep", content)
	}
	s.holds(long+"xxxx.jpg", "1")
	s.holds(long+" (2).jpg", "2")
	s.holds(long+" (3).jpg", "3")
}

func zipped(data []byte) string {
	var names []string
	for _, f := range must(zip.NewReader(bytes.NewReader(data), int64(len(data)))).File {
		names = append(names, f.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestASelectionIsOneArchive(t *testing.T) {
	s, asAnna := newFamily(t)
	write(s.path+"/album/a", "")
	write(s.path+"/album/b", "")
	if got := zipped(s.want("200", "GET", "/album/?drive=zip&only=a/2026/a", "", asAnna)); got != "album/2026/ album/2026/sea.jpg album/a" {
		t.Error(got)
	}
	for only, want := range map[string]string{"anna/otto": "404", "anna/none": "404", "..": "400", "": "400"} {
		s.want(want, "GET", "/home/?drive=zip&only="+only, "", asAnna)
	}
	s.want("404", "GET", "/album/?drive=zip&only=.honeyant", "")
}

func TestRightsAndTakenNamesInABrowser(t *testing.T) {
	tab := browser.NewTab(t)
	s, asAnna := newFamily(t)
	const odd = "a&b+c=d;e"
	write(s.path+"/home/anna/Trip/sea.jpg", "another")
	write(s.path+"/home/anna/"+odd, "")
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asAnna(r)
		s.ServeHTTP(w, r)
	}))
	defer web.Close()
	click := func(selector, text string) {
		t.Helper()
		tab.Click(fmt.Sprintf(`[...document.querySelectorAll(%q)].find((e) => (e.ariaLabel ?? e.innerText) === %q)`, selector, text))
	}
	tab.Go(web.URL)
	click("#rows input", "sea.jpg")
	click("#rows input", odd)
	if got := zipped(s.want("200", "GET", tab.Eval(`archivesOf([...selected]).join()`).(string), "")); got != "anna/"+odd+" anna/sea.jpg" {
		t.Error(got)
	}
	tab.Await(`archivesOf(Array(1000).fill({ url: "/IMG_0001.jpg" })).length === 2`)
	tab.Press("m")
	click("#folders button", "↑ Parent folder")
	tab.Await(`$("folders").lastChild.innerText === "anna" && $("move-here").disabled`)
	click("#folders button", "anna")
	click("#folders button", "Trip")
	click("#places button", "Move here")
	click("#choices .main", "Keep both")
	tab.Await(`$("notice").innerText.includes("Moved: 2") && shown.length === 2`)
	s.holds("home/anna/Trip/sea (2).jpg", landscape(1))
	click("#notice button", "Undo")
	tab.Await(`shown.length === 5`)
	s.holds("home/anna/Trip/sea.jpg", "another")
	must(os.Stat(s.path + "/home/anna/sea.jpg"))

	click("#path a", "Files")
	click("#rows a", "album")
	click("#rows input", "2026")
	tab.Await(`$("space").innerText === say("onlyReading") && [...$("acts").children].filter((e) => !e.hidden).map((e) => e.id).join() === "download"`)
}

func TestAClickOnAPreviewShowsTheOriginalInABrowser(t *testing.T) {
	tab, s := browser.NewTab(t), newSite(t)
	write(s.path+"/scan.jpg", landscape(1)+strings.Repeat("\x00", 400_000))
	web := httptest.NewServer(s)
	defer web.Close()
	tab.Go(web.URL)
	tab.Click(`document.querySelector("#rows a")`)
	tab.Await(`$("view").firstChild?.naturalWidth > 0 && $("view").firstChild.src.includes("drive=preview")`)
	tab.Click(`$("view").firstChild`)
	tab.Await(`$("view").firstChild.src.includes("/scan.jpg?state=") && $("view").firstChild.naturalWidth > 0`)
}

func TestBackClosesTheViewerAndThenLeavesTheFolderInABrowser(t *testing.T) {
	tab, s := browser.NewTab(t), newSite(t)
	write(s.path+"/Trip/a.jpg", landscape(1))
	web := httptest.NewServer(s)
	defer web.Close()
	tab.Go(web.URL)
	tab.Click(`document.querySelector("#rows a.folder")`)
	tab.Click(`document.querySelector("#rows a.img")`)
	tab.Eval(`history.back()`)
	tab.Await(`!$("preview").open`)
	if at := tab.Eval(`location.pathname`); at != "/Trip/" {
		t.Fatalf("Back leads to %s", at)
	}
	for range 2 {
		tab.Click(`document.querySelector("#rows a.img")`)
		tab.Click(`$("close")`)
	}
	tab.Eval(`history.back()`)
	tab.Await(`shown[0]?.name === "Trip"`)
}
