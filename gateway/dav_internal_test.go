package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

func TestPasswordsAreTakenWhereNobodyReadsAlong(t *testing.T) {
	who := filepath.Join(t.TempDir(), "users")
	if err := users.Set(who, "anna", "secret"); err != nil {
		t.Fatal(err)
	}
	m := &davModule{Anonymous: anonymousRead, users: users.Open(who)}
	for _, c := range []struct {
		name, from, method, password string
		tls                          bool
		proxy                        string // what a trusted one says of its client
		want                         int
	}{
		{"TLS", "192.0.2.1:1", "PUT", "secret", true, "", 0},
		{"plain", "192.0.2.1:1", "PUT", "secret", false, "", http.StatusForbidden},
		{"plain, not asked for one", "192.0.2.1:1", "PUT", "", false, "", http.StatusForbidden},
		{"plain, without need", "192.0.2.1:1", "GET", "", false, "", 0},
		{"this machine", "[::1]:1", "PUT", "secret", false, "", 0},
		{"a proxy with TLS", "192.0.2.1:1", "PUT", "secret", false, "https", 0},
		{"a proxy without", "127.0.0.1:1", "PUT", "secret", false, "http", http.StatusForbidden},
		{"wrong", "192.0.2.1:1", "PUT", "wrong", true, "", http.StatusUnauthorized},
	} {
		r := httptest.NewRequest(c.method, "/a", nil)
		r.RemoteAddr = c.from
		r = r.WithContext(context.WithValue(r.Context(), caddyhttp.VarsCtxKey, map[string]any{caddyhttp.TrustedProxyVarKey: c.proxy != ""}))
		r.Header.Set("X-Forwarded-Proto", c.proxy)
		if c.tls {
			r.TLS = &tls.ConnectionState{}
		}
		if c.password != "" {
			r.SetBasicAuth("anna", c.password)
		}
		w := httptest.NewRecorder()
		var got caddyhttp.HandlerError
		if err := m.login(w, r); errors.As(err, &got) != (c.want != 0) || got.StatusCode != c.want {
			t.Errorf("%s: %v, want %d", c.name, err, c.want)
		}
		if asked := w.Header().Get("WWW-Authenticate") != ""; asked != (c.want == http.StatusUnauthorized) {
			t.Errorf("%s: asked for a password: %v", c.name, asked)
		}
	}
}

func TestAVisitWithoutHTTPSSaysWhatToDo(t *testing.T) {
	for image, want := range map[string]string{"": "--site files.example.org", "yes": "HONEYANT_SITE=files.example.org"} {
		t.Setenv("HONEYANT_IMAGE", image)
		for accept, form := range map[string]string{"text/html": "<code>%s</code>", "*/*": "`%s`"} {
			r, w := httptest.NewRequest("GET", "http://192.0.2.7:9000/", nil), httptest.NewRecorder()
			r.Header.Set("Accept", accept)
			r = r.WithContext(context.WithValue(r.Context(), caddyhttp.ErrorCtxKey, new(davModule).login(w, r)))
			if err := (errorTextModule{}).ServeHTTP(w, r, nil); err != nil {
				t.Fatal(err)
			}
			for _, text := range []string{"over HTTPS only", fmt.Sprintf(form, want), fmt.Sprintf(form, "ssh -L 8080:localhost:9000 192.0.2.7")} {
				if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), text) {
					t.Errorf("%d without %q:\n%s", w.Code, text, w.Body)
				}
			}
		}
	}
}

func TestAFoldersNameIsNoAdvice(t *testing.T) {
	r, w := httptest.NewRequest("PUT", "/", nil), httptest.NewRecorder()
	full := caddyhttp.Error(http.StatusInsufficientStorage, &access.QuotaError{Dir: "a\nb"})
	err := errorTextModule{}.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), caddyhttp.ErrorCtxKey, full)), nil)
	if err != nil || !strings.Contains(w.Body.String(), "Cause: the quota of a b has no room") {
		t.Errorf("%v: %s", err, w.Body)
	}
}
