package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/collecting"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/test/browser"
)

// shareRig is a colony's drive with the users anna and otto.
type shareRig struct {
	*testing.T
	colony *access.Colony
	path   string
	dir    *webdav.Dir
}

func newShareRig(t *testing.T) *shareRig {
	colony := &access.Colony{Registry: registrytest.New(), Mount: t.TempDir(), Dir: "/drive"}
	g := &shareRig{T: t, colony: colony, path: colony.Mount + "/drive", dir: webdav.New(colony.Mount + "/drive")}
	write(g.path+"/Trip/a.txt", "a")
	must(0, cmp.Or(g.users().Add(t.Context(), "anna", "", "/"), g.users().Add(t.Context(), "otto", "", "/")))
	return g
}

func (g *shareRig) users() accounts.Store { return accounts.Store{Registry: g.colony.Registry} }

func (g *shareRig) stored() []links.Link {
	return must(links.Store{Registry: g.colony.Registry}.List(g.Context()))
}

func (g *shareRig) serve(user string, w http.ResponseWriter, r *http.Request) {
	if !IsCall(r) {
		ServePage(w, r)
		return
	}
	if err := Serve(w, r, g.dir, Visit{User: user, Writable: true, Colony: g.colony}); err != nil {
		http.Error(w, err.Error(), err.(*webdav.Failure).Status)
	}
}

// want makes a call, and looks for a text in "STATUS BODY".
func (g *shareRig) want(text, user, url, body string) []byte {
	g.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "https://example.org"+url, strings.NewReader(body))
	r.Header.Set("X-Drive", "1")
	g.serve(user, w, r)
	if got := fmt.Sprint(w.Code, " ", w.Body); !strings.Contains(got, text) {
		g.Errorf("%s by %q: got %s, want %s", url, user, got, text)
	}
	return w.Body.Bytes()
}

func (g *shareRig) mine(user string) []ownLink {
	var answer struct{ Links []ownLink }
	must(0, json.Unmarshal(g.want("200", user, "/?drive=links", ""), &answer))
	return answer.Links
}

func TestAUserSeesAndRevokesOnlyHisLinks(t *testing.T) {
	g := newShareRig(t)
	g.want(`"url":"https://example.org/.honeyant/link/`, "anna", "/Trip/a.txt?drive=share", "")
	g.want(`"password":true`, "anna", "/Trip?drive=share", `{"days":2,"password":"sesame","collect":true,"size":500,"files":3}`)
	stored, mine := g.stored(), g.mine("anna")
	if len(mine) != 2 || mine[0].Path != "Trip/a.txt" || mine[0].URL != stored[0].URL() || mine[0].State != links.Working ||
		*mine[1].Room != (collecting.Room{Size: 500, Files: 3}) || stored[1].Expires.Sub(stored[1].Created) != 48*time.Hour {
		t.Fatalf("%+v", mine)
	}
	if list := g.want("200", "anna", "/?drive=links", ""); strings.Contains(string(list), stored[1].Hash) {
		t.Errorf("the list has the password's hash: %s", list)
	}
	g.want(`{"links":[]}`, "otto", "/?drive=links", "")
	for _, id := range []string{mine[0].ID, "none", ""} {
		g.want("404 you have no such link", "otto", "/?drive=unshare&id="+id, "")
		g.want("404 you have no such link", "otto", fmt.Sprint("/?drive=extend&until=", mine[0].Latest, "&id=", id), "")
	}
	must(0, os.Remove(g.path+"/Trip/a.txt"))
	g.want(`"state":"gone"`, "anna", "/?drive=links", "")
	g.want("200", "anna", "/?drive=unshare&id="+mine[0].ID, "")
	if left := g.stored(); len(left) != 1 || left[0].Kind != links.Collect {
		t.Errorf("%+v", left)
	}
	must(0, cmp.Or(g.users().Remove(t.Context(), "anna"), g.users().Add(t.Context(), "anna", "", "/")))
	g.want(`{"links":[]}`, "anna", "/?drive=links", "")
}

func TestARefusedShareMakesNoLink(t *testing.T) {
	g := newShareRig(t)
	write(g.path+"/.honeyant/key", "")
	must(0, os.Symlink(t.TempDir(), g.path+"/out"))
	for _, options := range []string{`{"pasword":"x"}`, `{"days":-1}`, `{"days":3651}`, `{"days":1e18}`, `{"size":1}`, `{"collect":true,"files":10001}`, `{"days":`} {
		g.want("400", "anna", "/Trip?drive=share", options)
	}
	g.want("400 only a folder", "anna", "/Trip/a.txt?drive=share", `{"collect":true}`)
	for _, name := range []string{"/none", "/.honeyant/key", "/out"} {
		g.want("404", "anna", name+"?drive=share", "")
	}
	g.want("403", "", "/Trip?drive=share", "")
	g.want("403", "stranger", "/Trip?drive=share", "")
	must(0, g.users().SetFolder(t.Context(), "anna", accounts.Folder{Path: "/drive/Trip", ReadOnly: true}))
	g.want("403", "anna", "/Trip?drive=share", `{"collect":true}`)
	if made := g.stored(); len(made) > 0 {
		t.Errorf("%+v", made)
	}
	g.colony = nil
	g.want("404 links need a site of the colony", "anna", "/Trip?drive=share", "")
}

func TestSharingInABrowser(t *testing.T) {
	tab, g := browser.NewTab(t), newShareRig(t)
	const odd = "z <img src=x> #?%41 蜜.txt"
	write(g.path+"/"+odd, "")
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { g.serve("anna", w, r) }))
	defer web.Close()
	shows := func(text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
	}
	set := func(id, value string) {
		tab.Eval(fmt.Sprintf(`Object.assign($(%q), {value: %q}).dispatchEvent(new Event("input", {bubbles: true}))`, id, value))
	}
	copied := func(n int) links.Link {
		t.Helper()
		shows("It works until")
		all := g.stored()
		if got := tab.Eval(`window.copied`); len(all) != n || got != all[n-1].URL() {
			t.Fatalf("the clipboard has %v; the links are %+v", got, all)
		}
		return all[n-1]
	}
	tab.Go(web.URL)
	tab.Eval(`navigator.clipboard.writeText = async (text) => window.copied = text; 0`)
	shows("Items: 2")
	tab.Eval(`document.querySelector("#rows input").click(); $("share").click()`)
	copied(1)
	tab.Picture("share")
	set("link-kind", "collect")
	shows("The earlier link is revoked.")
	set("link-size", "0.5")
	set("link-password", "sesame")
	tab.Picture("share-options")
	tab.Eval(`$("link-make").click()`)
	if l := copied(1); l.Kind != links.Collect || l.Size != 500e6 || l.Files != 100 || l.Hash == "" {
		t.Errorf("%+v", l)
	}
	tab.Press("Escape")
	tab.Await(`!document.querySelector("dialog.share")`)

	tab.Eval(`document.querySelector("#rows input").click(); focusRow(1)`)
	tab.Press("s")
	shows("Share “" + odd + "”")
	copied(2)
	tab.Press("Escape")
	tab.Await(`!document.querySelector("dialog.share")`)
	must(0, os.Remove(g.path+"/"+odd))
	tab.Eval(`$("myLinks").click()`)
	shows("Ended: deleted or moved")
	shows("with password · collects files: 0/100, 0 B/500 MB")
	tab.Picture("links")
	tab.Eval(`document.querySelector(".links .revoke").click()`)
	shows("Revoked: " + odd)
	if left := g.stored(); len(left) != 1 || left[0].Kind != links.Collect {
		t.Errorf("%+v", left)
	}
	tab.Press("Escape")
	tab.Await(`!document.querySelector("dialog.links")`)

	tab.Call("Emulation.setDeviceMetricsOverride", browser.Params{"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": true})
	tab.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": "dark"}}})
	tab.Eval(`$("language").value = "de"; $("language").dispatchEvent(new Event("change"))`)
	tab.Eval(`navigator.clipboard.writeText = () => Promise.reject(); 0`)
	for _, c := range [][3]string{{`document.querySelector("#rows input").click(); $("share").click()`, "Bitte den markierten Link kopieren.", "share"}, {`$("myLinks").click()`, "sammelt Dateien", "links"}} {
		tab.Eval(c[0])
		shows(c[1])
		tab.Await(`(({scrollWidth, clientWidth}) => scrollWidth <= clientWidth)(document.querySelector(".panel"))`)
		tab.Picture("phone-" + c[2])
		tab.Press("Escape")
		tab.Await(`!document.querySelector(".panel")`)
	}
}
