package gateway_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The types of files are the same on every machine, and GET, HEAD and ranges agree, also where the
// bytes are not what the name says.
func TestTypesOfFiles(t *testing.T) {
	root := t.TempDir()
	film := make([]byte, 2000)
	film[0], film[188] = 'G', 'G'
	sjis := "<meta charset=shift_jis><p>\x93\xfa\x96{\x8c\xea" + strings.Repeat(" ", 2000)
	for name, content := range map[string]string{"film.ts": string(film), "code.ts": strings.Repeat("let a = 1\n", 100), "a.tgz": "\x1f\x8b\x08" + strings.Repeat("x", 1000), "old.html": sjis,
		"new.html": "<p>" + strings.Repeat("新しい", 300), "x.php": "%PDF-1.7\n" + strings.Repeat(" ", 1000), "index.html": "<p>" + strings.Repeat("hello ", 200), "LICENSE": strings.Repeat("text ", 300), "odd.qqq": "\x00\x01" + strings.Repeat("\x02", 1000)} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	addr := load(t, "ADDR {\n\troot "+root+"\n\tpublish .\n\tencode\n\thandle /own/* {\n\t\turi strip_prefix /own\n\t\theader Content-Type text/x-mine\n\t\tfile_server\n\t}\n\thandle {\n\t\tfile_server\n\t}\n}\n")
	for path, want := range map[string]string{"film.ts": "video/mp2t", "code.ts": "text/plain; charset=utf-8", "a.tgz": "application/gzip", "old.html": "text/html", "new.html": "text/html; charset=utf-8",
		"x.php": "application/pdf", "": "text/html; charset=utf-8", "LICENSE": "text/plain; charset=utf-8", "odd.qqq": "application/octet-stream", "own/new.html": "text/x-mine"} {
		for _, ask := range [][]string{{"GET"}, {"HEAD"}, {"GET", "Range", "bytes=600-700"}, {"GET", "Accept-Encoding", "gzip"}} {
			resp := get(t, ask[0], "http://"+addr+"/"+path, ask[1:]...)
			if got := resp.Header.Get("Content-Type"); got != want || resp.StatusCode >= 300 {
				t.Errorf("%v /%s: %d %q, want %q", ask, path, resp.StatusCode, got, want)
			}
			if len(ask) == 3 && ask[1] == "Accept-Encoding" && strings.HasPrefix(want, "text/html") != (resp.Header.Get("Content-Encoding") == "gzip") && !strings.HasPrefix(want, "text/") {
				t.Errorf("/%s, %s: Content-Encoding %q", path, want, resp.Header.Get("Content-Encoding"))
			}
		}
	}
}

// Directories whose names have signs of URLs in them open without the last slash, under --root and
// on the drive.
func TestRedirectsKeepNames(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"h#y", "q?x=1", "p%41", "日本 ü", "<i>dir&"} {
		if err := os.Mkdir(filepath.Join(root, dir), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, dir, "index.html"), []byte("<p>here"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	addr := load(t, "ADDR {\n\thandle_path /drive/* {\n\t\tdav "+root+" {\n\t\t\tanonymous read\n\t\t}\n\t}\n\thandle {\n\t\troot "+root+"\n\t\tpublish .\n\t\tfile_server\n\t}\n}\n")
	for _, dir := range []string{"/h%23y", "/q%3Fx=1", "/p%2541", "/%E6%97%A5%E6%9C%AC%20%C3%BC", "/%3Ci%3Edir&"} {
		for _, place := range []string{"", "/drive"} {
			resp := get(t, "GET", "http://"+addr+place+dir+"?a=b")
			if want := place + dir + "/?a=b"; resp.Header.Get("Location") != want {
				t.Errorf("%s%s: %d to %q, want %q", place, dir, resp.StatusCode, resp.Header.Get("Location"), want)
			}
			if resp := get(t, "GET", "http://"+addr+place+dir+"/"); resp.StatusCode != 200 {
				t.Errorf("%s%s/: %d", place, dir, resp.StatusCode)
			}
		}
	}
	if resp := get(t, "GET", "http://"+addr+"//h%23y"); !strings.HasPrefix(resp.Header.Get("Location"), "/h") {
		t.Errorf("leads to another host: %q", resp.Header.Get("Location"))
	}
}

func TestTypesAgreeInEveryHandleBlock(t *testing.T) {
	o := newOrigin(t, func(w http.ResponseWriter, r *http.Request) {
		noType(w, []byte("%PDF-1.4\n"+strings.Repeat(" ", 900)), r)
	})
	addr := load(t, "ADDR {\nhandle /off/* {\ncontent_type off\nreverse_proxy "+o.URL+"\n}\nhandle_path /on/* {\nreverse_proxy "+o.URL+"\n}\n}\n")
	for _, ask := range [][]string{{"GET"}, {"HEAD"}, {"GET", "Range", "bytes=600-700"}} {
		if got := get(t, ask[0], "http://"+addr+"/on/x", ask[1:]...).Header.Get("Content-Type"); got != "application/pdf" {
			t.Errorf("%v: %q", ask, got)
		}
	}
	if h := get(t, "HEAD", "http://"+addr+"/off/x").Header; h.Get("Content-Type") != "" {
		t.Errorf("content_type off: %v", h)
	}
}

func TestOnlyFreshPrecompressedFilesAreServed(t *testing.T) {
	root, now := t.TempDir(), time.Unix(1_700_000_000, 500)
	for name, at := range map[string]time.Time{"index.html": now, "index.html.br": now.Add(-time.Minute), "index.html.gz": now.Truncate(time.Second)} {
		path := filepath.Join(root, name)
		if err := errors.Join(os.WriteFile(path, []byte(name), 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	addr := load(t, "ADDR {\nroot "+root+"\nfile_server {\nprecompressed br gzip\n}\n}\n")
	for _, path := range []string{"/", "/index.html"} {
		for accepted, want := range map[string]string{"br": "index.html", "gzip;q=0.5, br": "index.html.gz"} {
			if got, _ := io.ReadAll(get(t, "GET", "http://"+addr+path, "Accept-Encoding", accepted).Body); string(got) != want {
				t.Errorf("%s with %s: %q", path, accepted, got)
			}
		}
	}
}

func TestAnErrorInAMountNamesItsLine(t *testing.T) {
	_, err := adapt(":1 {\nmount /a/* http://localhost:2/* {\nnonsense\n}\n}\n")
	if err == nil || !strings.Contains(err.Error(), "Caddyfile:3") {
		t.Error(err)
	}
}
