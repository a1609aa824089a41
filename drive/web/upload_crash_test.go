package web

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/webdav"
)

// crashUpload begins an upload, lets leave do to its file what a gateway did before it died, and
// starts a new gateway. It returns the upload's address, up to the offset.
func (s *site) crashUpload(size int, leave func(partial string) error) (url string) {
	url = fmt.Sprintf("/a?drive=upload&size=%d&time=0&offset=", size)
	s.want(`{"offset":0,"done":false}`, "POST", url+"0", "")
	must(0, leave(must(filepath.Glob(s.path + "/" + access.TempPrefix + "*"))[0]))
	s.dir = webdav.New(s.path)
	return url
}

func TestACrashInTheCheckForRoomDeliversNoZeros(t *testing.T) {
	const size = 3 << 20
	content := strings.Repeat("abc", size/3)
	for _, offset := range []int{0, size} {
		s := newSite(t)
		url := s.crashUpload(size, func(partial string) error { return os.Truncate(partial, size) })
		s.want(`{"offset":0,"done":false}`, "POST", fmt.Sprint(url, offset), "")
		s.want(`"entries":[]`, "GET", "/?drive=list", "")
		s.want(`"done":true`, "POST", url+"0", content)
		s.holds("a", content)
	}
}

func TestACrashAfterTheLastPieceCostsNoByte(t *testing.T) {
	s, content := newSite(t), strings.Repeat("\x00", 32<<10)+strings.Repeat("a", 2<<20)
	url := s.crashUpload(len(content), func(partial string) error { return os.WriteFile(partial, []byte(content), 0) })
	s.want(`"done":true`, "POST", url+"0", "")
	s.holds("a", content)
}

func TestAFileOfZerosIsUploaded(t *testing.T) {
	s, half := newSite(t), strings.Repeat("\x00", 1<<20)
	url := fmt.Sprintf("/a?drive=upload&size=%d&time=0&offset=", 2*len(half))
	s.want(`"done":false`, "POST", url+"0", half)
	s.want(`"done":true`, "POST", fmt.Sprint(url, len(half)), half)
	s.holds("a", half+half)
}

func TestASmallFileThatBreaksOffLeavesNothing(t *testing.T) {
	s := newSite(t)
	r := httptest.NewRequest("POST", "/a?drive=upload&size=6&time=0&offset=0", strings.NewReader("abc"))
	r.ContentLength = 6
	r.Header.Set("X-Drive", "1")
	err := Serve(httptest.NewRecorder(), r, s.dir, Visit{Writable: true})
	if left := must(os.ReadDir(s.path)); err == nil || len(left) > 0 {
		t.Errorf("%v; the folder has %v", err, left)
	}
}

func TestASmallFileFinishesItsEarlierTry(t *testing.T) {
	s := newSite(t)
	url := s.crashUpload(3, func(string) error { return nil })
	s.want(`"done":true`, "POST", url+"0", "abc")
	if left := must(os.ReadDir(s.path)); len(left) != 1 {
		t.Errorf("the folder has %v", left)
	}
}
