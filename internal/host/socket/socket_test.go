package socket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

// serve answers at the socket "s" in a new working directory, and counts the connections.
func serve(t *testing.T, h http.HandlerFunc) *atomic.Int32 {
	t.Chdir(t.TempDir()) // a socket's path must be short
	ln, err := net.Listen("unix", "s")
	if err != nil {
		t.Fatal(err)
	}
	var conns atomic.Int32
	s := &http.Server{Handler: h, ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
		conns.Add(1)
		return ctx
	}}
	go s.Serve(ln)
	t.Cleanup(func() { s.Close() })
	return &conns
}

func TestRequestsArrive(t *testing.T) {
	conns := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.WriteHeader(http.StatusConflict)
		fmt.Fprintf(w, "%s %s %s close=%v", r.Method, r.URL, body, r.Close)
	})
	for _, keep := range []bool{false, true} {
		c := New("s", Options{KeepAlive: keep})
		defer c.Close()
		resp, err := c.Do(t.Context(), http.MethodPut, "/a?b=%20", []byte("text"))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if want := fmt.Sprint("PUT /a?b=%20 text close=", !keep); err != nil || resp.StatusCode != http.StatusConflict || string(got) != want {
			t.Errorf("%s, %q, %v; want %q", resp.Status, got, err, want)
		}
	}
	if conns.Load() != 2 {
		t.Errorf("%d connections", conns.Load())
	}
}

func TestUnansweredSaysWhy(t *testing.T) {
	serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/die" {
			panic(http.ErrAbortHandler)
		}
		<-r.Context().Done()
	})
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	denied := func(context.Context) (net.Conn, error) { return nil, os.ErrPermission }
	for _, c := range []struct {
		ctx          context.Context
		client       *Client
		target, want string
		kind         error
	}{
		{t.Context(), New("absent", Options{}), "/", "start it with", honeyant.Unavailable},
		{t.Context(), New("s", Options{Dial: denied}), "/", "sudo", honeyant.Permission},
		{t.Context(), New("s", Options{}), "/die", "ended before", honeyant.Unavailable},
		{t.Context(), New("s", Options{Limit: 10 * time.Millisecond}), "/", "does not answer", honeyant.Unavailable},
		{late, New("s", Options{}), "/", "does not answer", honeyant.Unavailable},
		{cancelled, New("s", Options{}), "/", "interrupted", context.Canceled},
	} {
		_, err := c.client.Do(c.ctx, http.MethodGet, c.target, nil)
		if err == nil {
			t.Fatalf("an answer instead of %q", c.want)
		}
		if err = c.client.Unanswered(c.ctx, err); !errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}
