package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAProbeAsksAsAVisitorDoes(t *testing.T) {
	var strayed atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { strayed.Store(true) }))
	t.Cleanup(other.Close)
	frontLeadsTo := func(to string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.RequestURI == "/start?a=b" {
				w.WriteHeader(http.StatusInternalServerError)
			} else {
				http.Redirect(w, r, to, http.StatusFound)
			}
		}
	}
	for name, c := range map[string]struct {
		site  http.HandlerFunc
		fault string
	}{
		"only HEAD works": {func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodHead {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}, "it answers 500"},
		"a redirect to an error": {frontLeadsTo("/start?a=b"), "it answers 500"},
		"a loop":                 {frontLeadsTo("/"), "in a loop"},
		"another site":           {frontLeadsTo(other.URL), ""},
		"a refusal":              {http.NotFound, ""},
		"a cookie comes first": {func(w http.ResponseWriter, r *http.Request) {
			if len(r.Cookies()) == 0 {
				http.SetCookie(w, &http.Cookie{Name: "seen", Value: "yes"})
				http.Redirect(w, r, "/", http.StatusFound)
			}
		}, ""},
		"half a page": {func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "<html>")
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}, "breaks off"},
		"a quiet stream": {func(w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}, ""},
		"a download that would break off beyond the bound": {func(w http.ResponseWriter, _ *http.Request) {
			w.Write(make([]byte, 2*visitBytes))
			panic(http.ErrAbortHandler)
		}, ""},
	} {
		judge := func(t *testing.T, err error) {
			if (err == nil) != (c.fault == "") || !strings.Contains(fmt.Sprint(err), c.fault) || strayed.Load() {
				t.Errorf("%v, want %q; it has left the site: %v", err, c.fault, strayed.Load())
			}
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(c.site)
			defer server.Close()
			_, err := target{host: "shop.test", address: server.Listener.Addr().String()}.probe(t.Context(), "", true)
			judge(t, err)
		})
		t.Run(name+", inside the gateway", func(t *testing.T) {
			t.Parallel()
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://shop.test/", nil)
			status, err := visit(req, func(r *http.Request) (*http.Response, error) { return answerOf(c.site, r) })
			if status >= http.StatusInternalServerError {
				err = fmt.Errorf("it answers %d", status)
			}
			judge(t, err)
		})
	}
}

func TestAProbeFollowsARedirectToThePlainAddressOfItsSite(t *testing.T) {
	for _, c := range []struct {
		site, to string
		want     int
	}{
		{"https://shop.test/", "http://shop.test/login", http.StatusInternalServerError},
		{"https://shop.test/", "http://Shop.test:80/login", http.StatusInternalServerError},
		{"https://shop.test:8443/", "http://shop.test/login", http.StatusInternalServerError},
		{"https://shop.test/", "http://shop.test:8080/login", http.StatusFound},
		{"https://shop.test/", "http://other.test/login", http.StatusFound},
		{"http://shop.test/", "https://shop.test/login", http.StatusFound}, // a proxy in front has that
	} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, c.site, nil)
		site := func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/login" {
				w.WriteHeader(http.StatusInternalServerError)
			} else {
				http.Redirect(w, r, c.to, http.StatusFound)
			}
		}
		status, err := visit(req, func(r *http.Request) (*http.Response, error) {
			if originOf(r.URL) != originOf(req.URL) {
				t.Errorf("%s has left for %s", c.site, r.URL)
			}
			return answerOf(http.HandlerFunc(site), r)
		})
		if err != nil || status != c.want {
			t.Errorf("%s to %s: %d, want %d: %v", c.site, c.to, status, c.want, err)
		}
	}
}
