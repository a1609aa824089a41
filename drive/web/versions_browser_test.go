package web

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/browser"
)

func TestVersionsInABrowser(t *testing.T) {
	tab, u := browser.NewTab(t), newPastUser(t, t.TempDir())
	const odd = "z <img src=x> #?%41 a long name that has to be wrapped on a phone.txt"
	u.save("team/Trip/deep/"+odd, "from the old folder")
	u.save("team/Trip/list.txt", "a list")
	u.want("200", "POST", "/team/Trip?drive=delete")
	u.save("team/Trip/new", "")
	for _, text := range []string{"first plan", "the second plan", "present"} {
		u.save("team/plan.txt", text)
		time.Sleep(time.Millisecond) // the trash orders by milliseconds
	}
	web := httptest.NewServer(u.site)
	defer web.Close()
	shows := func(selector, text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.querySelector(%q)?.innerText.includes(%q)`, selector, text))
	}
	tab.Go(web.URL + "/team/")
	shows("#end", "Items: 2")
	tab.Press("ArrowDown", "ArrowDown", "v")
	shows(".versions", "A restore keeps")
	tab.Press("ArrowDown", "Enter")
	shows("#view", "first plan")
	tab.Press("ArrowLeft")
	shows("#view", "the second plan")
	tab.Press("Escape")
	tab.Await(`!$("preview").open`)
	tab.Eval(`document.querySelector(".versions li:last-child .restore").click()`)
	shows(".versions", "Restored: team/plan.txt")
	tab.Await(`document.querySelectorAll(".versions li").length === 3`)
	u.holds("team/plan.txt", "first plan")
	tab.Picture("versions")
	tab.Press("Escape")
	tab.Await(`!document.querySelector(".versions")`)

	tab.Call("Emulation.setDeviceMetricsOverride", browser.Params{"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": true})
	tab.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": "dark"}}})
	tab.Eval(`language = "de"; translate(); focusRow(0)`)
	tab.Press("v")
	shows(".versions", "im Papierkorb seit")
	tab.Press("Enter")
	shows(".versions", "list.txt")
	tab.Picture("versions-folder")
	tab.Press("Enter")
	shows(".versions", odd)
	tab.Eval(`document.querySelector(".versions .restore").click()`)
	shows(".versions", "Wiederhergestellt")
	u.holds("team/Trip/deep/"+odd, "from the old folder")
	tab.Picture("versions-phone")
	if tab.Eval(`[...document.querySelectorAll(".versions, .versions ul")].some((e) => e.scrollWidth > e.clientWidth)`) != false {
		t.Error("the panel is too wide for a phone")
	}
	tab.Press("Backspace")
	shows(".versions", "list.txt")
}
