package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/test/browser"
)

func TestANameIsTakenInItsOtherSpellingToo(t *testing.T) {
	s := newSite(t)
	write(s.path+"/\u00e9.txt", "1")
	const decomposed = "/e%CC%81.txt?drive=upload&size=1&time=0&offset=0"
	s.want("412", "POST", decomposed, "2")
	s.want(`"done":true`, "POST", decomposed+"&keep", "2")
	s.holds("\u00e9 (2).txt", "2")
}

func TestThePageTellsOfSurprisesInABrowser(t *testing.T) {
	tab, g := browser.NewTab(t), newShareRig(t)
	const sound = "RIFF\x24\x40\x00\x00WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x40\x1f\x00\x00\x01\x00\x08\x00data\x00\x40\x00\x00"
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { g.serve("anna", w, r) })
	mux.HandleFunc("/a.mov", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, sound, strings.Repeat("\x80", 0x4000)) })
	web := httptest.NewServer(mux)
	defer web.Close()
	shows := func(text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
	}
	g.want("200", "anna", "/Trip?drive=share", "")
	tab.Go(web.URL)
	tab.Click(`document.querySelector("#rows input")`)
	tab.Click(`$("share")`)
	shows("Your other links to this still work: 1")
	tab.Click(`$("link-password")`)
	tab.Type("x")
	tab.Press("Escape")
	shows("no new one was created")

	tab.Eval(`HTMLAnchorElement.prototype.click = () => {}; void actions.download(Array(3000).fill(shown[0]))`)
	shows("comes in 2 ZIP files")
	tab.Eval(`preview({ name: "a.mov", url: "/a.mov" })`)
	shows("only the sound")
}
