package gateway

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/access"
)

func TestAProbeGetsOnlyTheStatusOfAStreamBehindALoginAndEndsIt(t *testing.T) {
	ended := make(chan struct{})
	stream := caddyhttp.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		defer close(ended)
		w.Header().Set("Secret", "yes")
		w.WriteHeader(http.StatusAccepted)
		io.WriteString(w, "secret")
		<-r.Context().Done()
		return nil
	})
	finishing := caddyhttp.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		return new(finishModule).ServeHTTP(w, r, stream)
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = new(loginModule).ServeHTTP(w, r.WithContext(access.AsProbe(r.Context())), finishing) // the stream returns nil
	}))
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+"/", nil)
	req.Close = true
	resp, err := server.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	page, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	if resp.StatusCode != http.StatusAccepted || len(page) > 0 || err != nil || resp.Header.Get("Secret") != "" {
		t.Errorf("%s with %v and %q, %v", resp.Status, resp.Header, page, err)
	}
	select {
	case <-ended:
	case <-ctx.Done():
		t.Error("the stream goes on without the probe")
	}
}
