package sharing

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestThePageTellsNothingOfItsLink(t *testing.T) {
	pages := map[string]bool{}
	for _, status := range []int{http.StatusOK, http.StatusForbidden, http.StatusNotFound} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/.honeyant/link/TOKEN/", nil)
		r.Header.Set("Range", "bytes=0-9")
		r.Header.Set("If-None-Match", "*")
		servePage(w, r, status)
		h := w.Result().Header
		if w.Code != status || h.Get("Referrer-Policy") != "no-referrer" || h.Get("Cache-Control") != "no-store" ||
			!strings.Contains(h.Get("Content-Security-Policy"), "script-src 'sha256-") {
			t.Errorf("for %d: %d %v", status, w.Code, h)
		}
		if page := w.Body.String(); strings.Contains(page, "TOKEN") || !strings.HasSuffix(page, "</html>\n") {
			t.Errorf("for %d: %.200s", status, page)
		}
		pages[w.Body.String()] = true
	}
	if len(pages) != 1 {
		t.Errorf("%d different pages", len(pages))
	}
}
