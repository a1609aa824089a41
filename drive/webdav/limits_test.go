package webdav_test

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestRequestsBeyondTheLimitsAreRefused(t *testing.T) {
	s := serve(t)
	s.write("a", "1")
	for _, value := range []string{
		strings.Repeat("x", 64<<10),
		strings.Repeat("<b>", 40) + strings.Repeat("</b>", 40),
		strings.Repeat("<b/>", 2001),
		`<b xmlns="` + strings.Repeat("x", 257) + `"/>`,
	} {
		s.want(http.StatusRequestEntityTooLarge, "PROPPATCH", "/a", `<propertyupdate xmlns="DAV:"><set><prop><mark xmlns="urn:me">`+value+`</mark></prop></set></propertyupdate>`)
	}
	s.want(http.StatusNotFound, "GET", strings.Repeat("/d", 256), "")
	for _, name := range []string{strings.Repeat("/d", 257), strings.Repeat("/"+strings.Repeat("d", 250), 17)} {
		s.want(http.StatusBadRequest, "GET", name, "")
		s.want(http.StatusBadRequest, "MOVE", "/a", "", "Destination", name)
	}
	s.holds("a=1")
}

func TestALongListIsOneDocument(t *testing.T) {
	s := serve(t)
	s.write("d/0", "")
	for files := 1; files <= 2001; files++ {
		if files == 1000 || files > 1998 { // at the ends of pieces
			text := s.want(http.StatusMultiStatus, "PROPFIND", "/d", `<propfind xmlns="DAV:"><prop><getetag/></prop></propfind>`, "Depth", "1")
			var list struct {
				Names []string `xml:"response>href"`
			}
			err := xml.Unmarshal([]byte(text), &list)
			different := map[string]bool{}
			for _, name := range list.Names {
				different[name] = true
			}
			if err != nil || len(list.Names) != files+1 || len(different) != files+1 || strings.Count(text, "multistatus") != 2 {
				t.Errorf("%d files: %d names, %d different, %v", files, len(list.Names), len(different), err)
			}
		}
		if err := os.Link(s.dir+"/d/0", fmt.Sprint(s.dir, "/d/", files)); err != nil {
			t.Fatal(err)
		}
	}
	s.want(http.StatusNoContent, "DELETE", "/d", "")
	s.holds()
}
