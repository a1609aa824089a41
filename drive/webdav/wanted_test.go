package webdav_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// What clients have set is in lists that ask for it, and, unless the directory is large, in those
// that ask for everything.
func TestListsHaveWhatIsAskedFor(t *testing.T) {
	s := serve(t)
	s.write("marked", "x")
	s.want(http.StatusMultiStatus, "PROPPATCH", "/marked", `<propertyupdate xmlns="DAV:"><set><prop><mark xmlns="urn:me">red</mark></prop></set></propertyupdate>`)
	const everything, byName, sizes = "", `<propfind xmlns="DAV:"><prop><getetag/><mark xmlns="urn:me"/></prop></propfind>`, `<propfind xmlns="DAV:"><prop><getcontentlength/></prop></propfind>`
	has := func(body, what string, want bool) {
		t.Helper()
		answer := s.want(http.StatusMultiStatus, "PROPFIND", "/", body, "Depth", "1")
		if strings.Contains(answer, what) != want {
			t.Errorf("%q: %s there: %v", body, what, !want)
		}
	}
	has(everything, ">red<", true)
	has(byName, ">red<", true)
	has(sizes, "getcontentlength", true)
	for i := range 10_000 {
		if err := os.WriteFile(filepath.Join(s.dir, fmt.Sprint(i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	has(everything, ">red<", false)
	has(byName, ">red<", true)
	if answer := s.want(http.StatusMultiStatus, "PROPFIND", "/marked", everything, "Depth", "0"); !strings.Contains(answer, ">red<") {
		t.Errorf("the file itself: %s", answer)
	}
}
