package s3

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/rclone/gofakes3"
)

// allocated returns the bytes that f asks for.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestLongListsAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	s := serve(t)
	for _, inside := range []string{
		strings.Repeat("<Object/>", 450_000),
		strings.Repeat("<Object>", 450_000),
		"<Object>" + strings.Repeat("<Key/>", 600_000) + "</Object>",
		strings.Repeat("<Object>", maxXMLDepth) + strings.Repeat("</Object>", maxXMLDepth),
		"<Object " + strings.Repeat(`a="" `, 800_000) + "/>",
	} {
		body := "<Delete>" + inside + "</Delete>"
		if n := allocated(func() { s.same(s.signed("POST /pot?delete", body), "MalformedXML") }); n > 5*maxList {
			t.Errorf("%.30s took %d MiB", inside, n>>20)
		}
	}
	full := strings.Repeat("<Object><Key>"+strings.Repeat(strings.Repeat("&amp;", 199)+"/", 4)+"a</Key></Object>", maxPage)
	s.same(s.signed("POST /pot?delete", "<Delete><Quiet>true</Quiet>"+full+"</Delete>")[:3], "200")

	_, err := (&request{r: s.request("POST /", strings.Repeat(" ", maxList+1))}).text(maxList) // has no means to read
	s.same(fmt.Sprint(explain(err).code), "MaxMessageLengthExceeded")
}

// stalled is a client that looks around instead of reading its answer.
type stalled struct {
	http.ResponseWriter
	look func()
}

func (w stalled) WriteHeader(int) { w.look() }

func TestALongListKeepsItsPlaceWhileItIsInMemory(t *testing.T) {
	s := serve(t)
	server, during := s.server.Load(), ""
	taken := func() string { return fmt.Sprint(len(server.bodies), len(server.huge)) }
	r := s.sign(s.request("POST /pot?delete", "<Delete>"+strings.Repeat("<Object><Key>a</Key></Object>"+strings.Repeat(" ", 600), maxPage)+"</Delete>"))
	r.Header.Set("Content-Length", fmt.Sprint(r.ContentLength))
	must(server.Serve(stalled{httptest.NewRecorder(), func() { during = taken() }}, r))
	s.same(during+", then "+taken(), "1 1, then 0 0")
}

func FuzzDocument(f *testing.F) {
	f.Add(`<?xml version="1.0"?><Delete xmlns="a"><Object><Key>a&amp;b</Key></Object><Quiet>true</Quiet></Delete>`)
	f.Add(`<a:Delete><a:Object/><Object/><!-- <Object/> --><Object><![CDATA[<]]></Object></a:Delete>`)
	f.Fuzz(func(t *testing.T, text string) {
		var request gofakes3.DeleteRequest
		if err := (document{"Delete", maxList, 3}).parse([]byte(text), &request); err == nil && len(request.Objects) > 3 {
			t.Errorf("%d objects have passed", len(request.Objects))
		}
	})
}
