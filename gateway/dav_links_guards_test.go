package gateway_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/inflight"
)

func TestALinkBelowAPrefixAndBehindAProxy(t *testing.T) {
	dir, who := files(t)
	addr := load(t, fmt.Sprintf("ADDR {\n\thandle_path /files/* {\n\t\tdav %s {\n\t\t\tusers %s\n\t\t}\n\t}\n}\n", dir, who))
	s := newSharer(t, &house{top: dir, users: who, drive: addr})
	s.make(t, "sub/f", "", "content")
	open := "/files" + links.Prefix + s.add("", links.Request{}).Token
	s.want("200 <script>", "GET", "http://"+addr+open, "", "Accept", "text/html")
	s.want(`200 href="./f"`, "GET", "http://"+addr+open+"/sub", "")
	s.want(`200 href="./f"`, "GET", "http://"+addr+"//localhost/.."+open+"/sub", "") // no other host

	locked := "/files" + links.Prefix + s.add("", links.Request{Password: "sesame"}).Token + "/"
	for _, scheme := range []string{"http", "https"} {
		h := s.want("200", "POST", "http://"+addr+locked+"?drive=unlock", "password=sesame",
			"Content-Type", "application/x-www-form-urlencoded", "X-Drive", "1", "X-Forwarded-Proto", scheme)
		cookie, err := http.ParseSetCookie(h.Get("Set-Cookie"))
		if err != nil || cookie.Path != locked || cookie.Secure != (scheme == "https") {
			t.Errorf("by %s: %v, %v", scheme, cookie, err)
		}
	}
}

func TestOddNamesBelowALinkAreRefusedWithoutALocalPath(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	s.make(t, "team/loop", "loop", "")
	url := s.add("team", links.Request{User: boss}).URL()
	for _, name := range []string{
		"%00", "plan%00", "%ff", strings.Repeat("n", 300), "plan/x", "loop", "loop/x",
		"..%2fhandbook%2frules", "%2e%2e/handbook/rules", "%252e%252e/handbook/rules", "..%5chandbook%5crules", "/../handbook/rules",
		"conf/users", "conf/./users", "conf//users/", "conf/%75sers", s.top + "/handbook/rules",
	} {
		for _, query := range []string{"", "?drive=zip", "?drive=list"} {
			status, text, _ := client(t, "GET", url+name+query, "")
			if status != http.StatusNotFound && status != http.StatusBadRequest || strings.Contains(text, s.top) {
				t.Errorf("%.30s%s: %d %.200s", name, query, status, text)
			}
		}
	}
}

// The link's maker may read the targets, but has not shared them.
func TestSymlinksThatComeAndGoLeadNowhere(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, "expose symlinks"))
	for _, name := range []string{"file", "folder/diary", "outer/inner/diary"} {
		s.make(t, "team/"+name, "", "shared")
	}
	swapped := map[string]string{"file": "home/otto/diary", "folder": "home/otto", "outer/inner": "home/otto"}
	boss := links.Request{User: boss}
	folder, outer := s.add("team/folder", boss).URL(), s.add("team/outer", boss).URL()
	urls := []string{s.add("team/file", boss).URL(), folder + "diary", outer + "inner/diary", folder + "?drive=zip"}
	var swapping sync.WaitGroup
	done := make(chan struct{})
	defer swapping.Wait()
	defer close(done)
	for name, target := range swapped {
		s.make(t, "team/"+name+"2", s.at(target), "")
		swapping.Go(func() {
			for {
				select {
				case <-done:
					return
				case <-time.After(100 * time.Microsecond):
				}
				if err := unix.Renameat2(unix.AT_FDCWD, s.at("team/"+name), unix.AT_FDCWD, s.at("team/"+name+"2"), unix.RENAME_EXCHANGE); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 50 {
		for _, url := range urls {
			if status, text, _ := client(t, "GET", url, ""); strings.Contains(text, "content of") {
				t.Fatalf("%s: %d %q", url, status, text)
			}
		}
	}
}

func TestATransferEndsWhenItsLinkExpires(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	const size = 1 << 30
	s.make(t, "team/big", "", "")
	check(t, os.Truncate(s.at("team/big"), size))
	var resp *http.Response
	var l links.Link
	// On a busy machine a link may expire before its transfer begins.
	for life := time.Second / 2; resp == nil || resp.StatusCode != http.StatusOK; life *= 2 {
		if life > 2*time.Minute {
			t.Fatal("no transfer begins")
		}
		l = s.add("team/big", links.Request{For: life})
		r, err := http.NewRequestWithContext(t.Context(), "GET", l.URL(), nil)
		check(t, err)
		resp, _ = http.DefaultClient.Do(r) // the test's context closes it
	}
	defer resp.Body.Close()
	for runningLinks() > 0 {
		if time.Since(l.Expires) > time.Minute {
			t.Fatal("the transfer goes on")
		}
		time.Sleep(10 * time.Millisecond)
	}
	n, err := io.Copy(io.Discard, resp.Body)
	if err == nil || n >= size || !l.Expired() {
		t.Errorf("%d bytes, %v; expired: %t", n, err, l.Expired())
	}
}

// runningLinks returns the number of requests for links that are under way.
func runningLinks() (n int) {
	for _, e := range book.List(inflight.Filter{}) {
		if strings.HasPrefix(e.Path, links.Prefix) {
			n++
		}
	}
	return n
}

func TestStrangersLeaveMemoryForTheZIPFilesOfUsers(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	url := s.add("team", links.Request{}).URL()
	var others [4]access.Share // half of all
	for i := range others {
		check(t, others[i].Take(access.MaxShare))
		defer others[i].Release()
	}
	s.want("503 try again later", "GET", url+"?drive=zip", "")
	s.want("200 PK", "GET", "http://anna:secret@"+s.drive+"/team/?drive=zip", "")
	others[0].Release()
	s.want("200 PK", "GET", url+"?drive=zip", "")
}
