package selftest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The same name as Linux and as macOS write it.
const composed, decomposed = "/caf\u00e9.txt", "/cafe\u0301.txt"

// fileFaults concern files that the proxy serves itself.
func fileFaults() []Fault {
	many := func(Limits) time.Duration { return 30 * time.Second } // thousands of requests or files
	return []Fault{
		{Number: 44, Name: "stale-gzip", Title: "precompressed copy of an older version", Want: "the new file", port: routeFiles, limit: atOnce, play: playStale},
		{Number: 45, Name: "decomposed", Title: "file name in the other Unicode form", Want: "the file", port: routeFiles, limit: atOnce,
			play: func(ctx context.Context, t *faultRun) {
				t.file(composed, plainBody)
				whole(plainBody)(t, t.follow(ctx, t.here(decomposed)))
			}},
		{Number: 46, Name: "odd-directory", Title: "directory with ?, # and % in its name", Want: "the redirect leads there", port: routeFiles, limit: atOnce,
			play: func(ctx context.Context, t *faultRun) {
				t.file("/a?b#c%41/index.html", plainBody)
				whole(plainBody)(t, t.follow(ctx, t.here("/a?b#c%41")))
			}},
		{Number: 47, Name: "drive-save", Title: "drive: save and rename as clients do", Want: "one file, saved and renamed", port: routeDrive, limit: many, play: playSave},
		{Number: 48, Name: "drive-shares", Title: "drive: users hoard locks and fail logins", Want: "others can log in and lock", port: routeDrive, limit: many, play: playShares},
		{Number: 49, Name: "drive-list", Title: "drive: list 2,000 files", Want: "complete", port: routeDrive, limit: many, play: playList},
		{Number: 50, Name: "drive-full", Title: "drive: upload larger than the disk", Want: "507 at once", port: routeDrive, limit: atOnce,
			play: func(ctx context.Context, t *faultRun) {
				t.file("/a", "")
				// As the Finder uploads: in chunks, with the length in a header of its own.
				a := t.saw(t.send(ctx, t.kept, http.MethodPut, t.here("/a"), io.MultiReader(strings.NewReader("x")),
					"Authorization", basic(user, t.origin.site.password), "X-Expected-Entity-Length", fmt.Sprint(int64(1)<<60)))
				expect(t, "status", a.status, http.StatusInsufficientStorage)
			}},
	}
}

// file creates the file at t.here(name) and returns its path.
func (t *faultRun) file(name, content string) string {
	name = filepath.Join(t.Name, t.token+name)
	if err := t.origin.site.write(name, content); err != nil {
		t.skip("%v", err)
	}
	return filepath.Join(t.origin.site.root(), name)
}

// follow gets an address and follows one redirect within the proxy.
func (t *faultRun) follow(ctx context.Context, address string) answer {
	a := t.do(ctx, http.MethodGet, address, "")
	if to := strings.TrimPrefix(a.header.Get("Location"), t.public()); strings.HasPrefix(to, "/") {
		return t.do(ctx, http.MethodGet, t.public()+to, "")
	}
	return a
}

func playStale(ctx context.Context, t *faultRun) {
	t.file(".txt", plainBody)
	if err := os.Chtimes(t.file(".txt.gz", "old"), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.skip("%v", err)
		return
	}
	expect(t, "body", t.do(ctx, http.MethodGet, t.here(".txt"), "", "Accept-Encoding", "gzip").body, plainBody)
}

// playSave downloads compressed and saves under that tag, both by the decomposed name, and renames
// with the port written differently.
func playSave(ctx context.Context, t *faultRun) {
	path := t.file(composed, strings.Repeat(plainBody, 200))
	tag := t.do(ctx, http.MethodGet, t.here(decomposed), "", "Accept-Encoding", "gzip").header.Get("ETag")
	expect(t, "PUT", t.do(ctx, http.MethodPut, t.here(decomposed), "new", "If-Match", tag).status, http.StatusNoContent)
	saved, _ := os.ReadFile(path)
	expect(t, "saved in the same file", string(saved) == "new", true)
	to := strings.Replace(t.here("/b"), t.front.Host, net.JoinHostPort(t.front.Hostname(), "443"), 1)
	expect(t, "MOVE", t.do(ctx, "MOVE", t.here(composed), "", "Destination", to).status, http.StatusCreated)
}

func playShares(ctx context.Context, t *faultRun) {
	const lock = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`
	const mostLocks, guesses = 2500, 15
	for i := range mostLocks {
		name := fmt.Sprint("/", i)
		t.file(name, "")
		if t.do(ctx, "LOCK", t.here(name), lock, "Timeout", "Second-60", "Authorization", basic(hoarder, t.origin.site.password)).status != http.StatusOK {
			break
		}
	}
	for range guesses {
		t.do(ctx, http.MethodGet, t.here("/0"), "", "Authorization", basic(guesser, "outdated"))
	}
	expect(t, "login", t.do(ctx, http.MethodGet, t.here("/0"), "", "Authorization", basic(guesser, t.origin.site.password)).status, http.StatusOK)
	t.file("/own", "")
	expect(t, "LOCK", t.do(ctx, "LOCK", t.here("/own"), lock, "Timeout", "Second-60").status, http.StatusOK)
}

func playList(ctx context.Context, t *faultRun) {
	const files = 2000
	for i := range files {
		t.file(fmt.Sprint("/", i), "")
	}
	a := t.do(ctx, "PROPFIND", t.here("/"), "", "Depth", "1")
	expect(t, "status", a.status, http.StatusMultiStatus)
	expect(t, "complete", a.clean && a.size > files*int64(len(t.here(""))), true)
}
