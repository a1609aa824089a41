package doors

import (
	"fmt"
	"os"
	"testing"

	"github.com/honeyant/honeyant/test/browser"
)

// One login leads from the files to the dashboard and the terminal. clients.sh starts the gateway.
func TestOneLoginInABrowser(t *testing.T) {
	host := os.Getenv("HONEYANT_DRIVE")
	if host == "" {
		t.Skip("needs a running gateway: make suite NAME=doors")
	}
	tab := browser.NewTab(t)
	shows := func(text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
	}
	follow := func(link string) {
		shows(link)
		tab.Go(tab.Eval(fmt.Sprintf(`[...document.links].find((a) => a.text === %q).href`, link)).(string))
	}
	tab.Go("https://anna:" + os.Getenv("HONEYANT_DRIVE_PASSWORD") + "@" + host)
	shows("New folder")
	tab.Eval(`upload([{ path: "browser/big", file: new File([new Uint8Array(20e6)], "") }], here())`)
	shows("Uploaded: 1")
	tab.Eval(`go(here() + "browser/")`)
	shows("20 MB")
	follow("Dashboard")
	shows("Seen from n1")
	tab.Picture("dashboard")
	follow("Terminal")
	tab.Await(`connected()`)
	tab.Type(`echo "has $(wc -c <` + os.Getenv("COLONY") + `/m2/files/browser/big) bytes"`)
	tab.Press("Enter")
	shows("has 20000000 bytes")
	tab.Picture("terminal")
	tab.Type("unset HISTFILE; exit")
	tab.Press("Enter")
	shows("The shell has ended")
}
