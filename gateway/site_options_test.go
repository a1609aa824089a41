package gateway_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/gateway/server"
)

type siteOptions = spec.SiteOptions

// adjusted checks flags, and serves them.
func adjusted(t *testing.T, s server.Source, o siteOptions) (url string) {
	t.Helper()
	s.Site, s.SiteOptions = []string{"a.test"}, o
	check(t, s.Validate())
	return loadFlags(t, s)
}

// said returns the status and the body, whatever the status is.
func said(t *testing.T, resp *http.Response) string {
	body, err := io.ReadAll(resp.Body)
	check(t, err)
	return resp.Status[:4] + string(body)
}

func originOf(t *testing.T, h http.HandlerFunc) server.Source {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return server.Source{To: []string{s.URL}}
}

func TestMissingPathsOfAStaticSite(t *testing.T) {
	site := server.Source{Root: phpFiles(t, t.TempDir(), map[string]string{
		"index.html": "top", "about.html": "about", "about/team.html": "team", "404.html": "sorry", "d/index.html": "d", ".git/a.html": "secret", ".env": "secret",
	})}
	for _, c := range []struct {
		flags siteOptions
		want  map[string]string
	}{
		{siteOptions{SPA: true}, map[string]string{"/a/b.c": "200 top", "/about": "200 top", "/d/": "200 d", "/x/index.html": "200 top", "/.env": "200 top"}},
		{siteOptions{CleanURLs: true, NotFound: "/404.html"}, map[string]string{
			"/": "200 top", "/about": "200 about", "/about/team": "200 team", "/none": "404 sorry", "/none/": "404 sorry", "/.git/a": "404 sorry", "/404.html": "200 sorry",
		}},
	} {
		url := adjusted(t, site, c.flags)
		for path, want := range c.want {
			if got := said(t, get(t, "GET", url+path)); got != want {
				t.Errorf("%+v: %s gives %q, want %q", c.flags, path, got, want)
			}
		}
		if got := get(t, "POST", url+"/none").StatusCode; got != http.StatusNotFound {
			t.Errorf("%+v: a POST gives %d", c.flags, got)
		}
		got := said(t, get(t, "GET", url+"/none", "Range", "bytes=0-1", "If-None-Match", "*"))
		if c.flags.NotFound != "" && got != "404 sorry" {
			t.Errorf("a part of a missing file is %q", got)
		}
	}
}

func TestARedirectKeepsThePath(t *testing.T) {
	url := adjusted(t, server.Source{}, siteOptions{Redirect: "https://example.org/blog"})
	if got := answer(get(t, "GET", url+"/a%20b/%7Bhost%7D?c={host}"), nil); got != "308 https://example.org/blog/a%20b/%7Bhost%7D?c={host}" {
		t.Errorf("it gives %q", got)
	}
}

func TestHeadersReplaceThoseOfTheApplication(t *testing.T) {
	const policy = `default-src 'self'; x "y" # z`
	flags := siteOptions{Headers: []string{"Content-Security-Policy: " + policy, "X-Powered-By:"}}
	app := originOf(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Security-Policy", "its own")
		w.Header().Set("X-Powered-By", "it")
	})
	for _, site := range []server.Source{app, {Root: t.TempDir()}} {
		h := get(t, "GET", adjusted(t, site, flags)+"/none").Header
		if got := strings.Join(h["Content-Security-Policy"], "|"); got != policy || h["X-Powered-By"] != nil {
			t.Errorf("%+v: %v", site, h)
		}
	}
}

func TestALoginAdmitsOnlyItsNames(t *testing.T) {
	site := originOf(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "in"+r.Header.Get("Authorization")) })
	site.Users = filepath.Join(t.TempDir(), "users")
	check(t, users.Set(site.Users, "anna", "twelve-letters"))
	check(t, users.Set(site.Users, "otto", "twelve-letters"))
	url := adjusted(t, site, siteOptions{Login: []string{"anna"}, Caddy: []string{"respond /own own", "redir /away /"}})
	for login, want := range map[string]string{"anna:twelve-letters@": "in", "Anna:twelve-letters@": "in", "otto:twelve-letters@": "401", "anna:wrong@": "401", ":@": "401", "": "401"} {
		if got := answer(http.Get(strings.Replace(url, "//", "//"+login, 1))); got != want {
			t.Errorf("%q gets %q", login, got)
		}
	}
	for _, path := range []string{"/own", "/away"} {
		if got := answer(get(t, "GET", url+path), nil); got != "401" {
			t.Errorf("%s gives %q", path, got)
		}
	}
}

func TestMaxUploadIsAlsoTheLimitOfAnOwnFPM(t *testing.T) {
	dir := phpFiles(t, t.TempDir(), map[string]string{"index.php": `<?php echo ini_get('upload_max_filesize'), ' ', ini_get('post_max_size');`})
	url := loadFlags(t, server.Source{PHP: dir, FPM: startFPM(t), SiteOptions: siteOptions{MaxUpload: 300_000}})
	for size, want := range map[int]string{300_000: "300000 300000", 300_001: "413"} {
		for _, body := range []io.Reader{bytes.NewReader(make([]byte, size)), io.MultiReader(bytes.NewReader(make([]byte, size)))} {
			if got := answer(http.Post(url, "text/plain", body)); got != want {
				t.Errorf("%d bytes in a %T give %q", size, body, got)
			}
		}
	}
}

func TestTheDeadlineOfASite(t *testing.T) {
	silent := originOf(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	url := adjusted(t, silent, siteOptions{Deadline: 1})
	if got := answer((&http.Client{Timeout: time.Minute}).Get(url)); got != "504" {
		t.Errorf("it gives %q", got)
	}
}

func TestAShortDeadlineRepeatsNoRequest(t *testing.T) {
	var calls atomic.Int32
	silent := originOf(t, func(_ http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		<-r.Context().Done()
	})
	text, err := server.Source{Site: []string{"ADDR"}, Follow: "/app:80", SiteOptions: siteOptions{Deadline: 1}}.Text()
	check(t, err)
	addr := load(t, strings.Replace(string(text), `dynamic honeyant "/app" 80`, "to "+silent.To[0], 1))
	if got := answer(http.Get("http://" + addr)); got != "504" || calls.Load() > 1 {
		t.Errorf("it gives %q after %d calls", got, calls.Load())
	}
}

func TestASiteHasLinesOfItsOwn(t *testing.T) {
	site := originOf(t, func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, map[bool]string{true: "closes", false: "keeps"}[r.Close])
	})
	other := originOf(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "canary") })
	lines := "finish 5m|log_headers response|reverse_proxy /old/* " + site.To[0] + " {|transport http {|keepalive off|}|}|canary /new/* 100% {|reverse_proxy " + other.To[0] + "|}"
	url := adjusted(t, site, siteOptions{Caddy: strings.Split(lines, "|")})
	for path, want := range map[string]string{"/": "keeps", "/old/a": "closes", "/new/a": "canary"} {
		if got := answer(http.Get(url + path)); got != want {
			t.Errorf("%s gives %q", path, got)
		}
	}
	dir := phpFiles(t, t.TempDir(), map[string]string{"d/a.php": "<?php 'secret';"})
	url = adjusted(t, server.Source{PHP: dir}, siteOptions{Caddy: []string{"handle /d/* {", "file_server", "}"}})
	if got := answer(http.Get(url + "/d/a.php")); got != "404" {
		t.Errorf("a file_server of its own gives %q", got)
	}
}

func TestOptionsThatCannotBeMeant(t *testing.T) {
	lines := func(text string) siteOptions { return siteOptions{Caddy: strings.Split(text, "|")} }
	for want, o := range map[string]siteOptions{
		"line 2: this } closes nothing":  lines("respond a|}|b.test {"),
		"is not closed":                  lines("handle {|respond a"),
		"cannot have root":               lines("handle {|\"root\" * /etc|}"),
		"cannot have import":             lines("import /etc/passwd"),
		"cannot have tls":                lines("tls internal"),
		"file_server needs a directory":  lines("file_server"),
		"{$VARIABLE}":                    lines("respond {$HOME}"),
		"line 2: unrecognized directive": lines("respond a|respnod b"),
		"quote":                          lines(`respond "a`),
		"backslash":                      lines(`respond a \`),
		"control characters":             lines("respond a\n}"),
		"KiB together":                   lines(strings.Repeat("#", 9000)),
		"is no header":                   {Headers: []string{"-A: b"}},
		"cannot be stored":               {Headers: []string{"A: {env.HOME}"}},
		"cannot set Content-Length":      {Headers: []string{"Content-Length: 1"}},
		"twice":                          {Headers: []string{"A: b", "a: c"}},
		"are for --root":                 {SPA: true},
		"exactly one":                    {Redirect: "https://b.test"},
		"up to a day":                    {Deadline: 1 << 20},
	} {
		err := server.Source{Site: []string{"a.test"}, To: []string{"http://127.0.0.1:1"}, SiteOptions: o}.Validate()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	for want, s := range map[string]server.Source{
		"just refused":       {Root: "/", SiteOptions: lines("handle_errors {|file_server|}")},
		"that site again":    {SiteOptions: siteOptions{Redirect: "https://A.test:443/x"}},
		"visitors of a.test": {SiteOptions: siteOptions{Redirect: "http://a.test"}},
		"needs a name":       {Root: "/", SiteOptions: siteOptions{Login: []string{""}}},
		"without a query":    {SiteOptions: siteOptions{Redirect: "https://b.test?a"}},
		"a drive has":        {Dav: "/", SiteOptions: siteOptions{Login: []string{"anna"}}},
		"leave --not-found":  {Root: "/", SiteOptions: siteOptions{SPA: true, NotFound: "/a"}},
	} {
		s.Site = []string{"a.test"}
		site := spec.Site{Name: "a.test", Root: s.Root, Dav: s.Dav, SiteOptions: s.SiteOptions}
		refusals := []error{s.Validate()}
		if s.Caddy == nil { // only gateways read lines
			refusals = append(refusals, site.Check())
		}
		for _, err := range refusals {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", want, err)
			}
		}
	}
}
