package webdav

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/webdav"

	"github.com/honeyant/honeyant/drive/access"
)

func TestDeepLocksCountAsSeveral(t *testing.T) {
	h := held{newLocks(), newTree(New(""), nil, httptest.NewRequest("LOCK", "/", nil), ""), map[string]func(){}}
	for i := range maxLocks / 20 {
		root := fmt.Sprint("/", i, strings.Repeat("/d", access.MaxDepth-1))
		if _, err := h.Create(time.Now(), webdav.LockDetails{Root: root, Duration: time.Hour}); err != nil {
			return
		}
	}
	t.Error("all were granted")
}

func TestACopyRemembersFewNames(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(dir+"/a", 0o755), os.WriteFile(dir+"/a/f", nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	copyTo := func(to string) error {
		r := httptest.NewRequest("COPY", "/a", nil)
		r.Header.Set("Destination", to)
		return New(dir).Serve(httptest.NewRecorder(), r, "", nil)
	}
	if err := copyTo("/b"); err != nil {
		t.Fatal(err)
	}
	for range 8 { // all that there is, if the first copy gave its share back
		var other access.Share
		defer other.Release()
		if err := other.Take(access.MaxShare); err != nil || other.Take(1) != access.ErrTooManyNames {
			t.Fatal(err)
		}
	}
	if f, _ := errors.AsType[*Failure](copyTo("/c")); f == nil || f.Status != http.StatusServiceUnavailable {
		t.Errorf("got %v", f)
	}
}

// FuzzRequest sends the parts that this package reads itself. Nothing outside may change.
func FuzzRequest(f *testing.F) {
	const lock = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype><owner>me</owner></lockinfo>`
	f.Add(uint8(0), "d", "1", `<propfind xmlns="DAV:"><prop><getetag/><x xmlns="urn:x"/></prop></propfind>`)
	f.Add(uint8(1), "d/ü", "", `<propertyupdate xmlns="DAV:"><set><prop><lastmodified>7</lastmodified><x xmlns="urn:x"><y/></x></prop></set></propertyupdate>`)
	f.Add(uint8(2), "d/u\u0308", "Second-5, Infinite", lock)
	f.Add(uint8(3), "d", "http://example.com/../e", "")
	f.Add(uint8(4), "d/ü", "/%2e%2e/outside", "")
	f.Add(uint8(5), "../outside", `(<urn:uuid:1> Not ["x"])`, "new")
	f.Fuzz(func(t *testing.T, kind uint8, name, header, body string) {
		top := t.TempDir()
		if err := errors.Join(os.MkdirAll(top+"/in/d", 0o755), os.WriteFile(top+"/in/d/ü", nil, 0o644), os.WriteFile(top+"/outside", nil, 0o644)); err != nil {
			t.Fatal(err)
		}
		requests := [][2]string{
			{"PROPFIND", "Depth"}, {"PROPPATCH", "If-Match"}, {"LOCK", "Timeout"}, {"COPY", "Destination"}, {"MOVE", "Destination"},
			{"PUT", "If"}, {"PUT", "X-OC-Mtime"}, {"UNLOCK", "Lock-Token"}, {"DELETE", "If-None-Match"}, {"GET", "Range"},
		}
		request := requests[int(kind)%len(requests)]
		r := httptest.NewRequest(request[0], "/", strings.NewReader(body))
		r.URL.Path += name
		r.Header.Set(request[1], header)
		err := New(top+"/in").Serve(httptest.NewRecorder(), r, "", func(http.ResponseWriter) error { return nil })
		if _, ok := errors.AsType[*Failure](err); err != nil && !ok {
			t.Errorf("%v is no Failure", err)
		}
		names, _ := os.ReadDir(top)
		if info, err := os.Stat(top + "/outside"); err != nil || info.Size() > 0 || len(names) != 2 {
			t.Errorf("outside: %v, %v", names, err)
		}
	})
}
