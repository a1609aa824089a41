package gateway_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/gateway/server"
)

func TestTheProxyFollowsTheOwner(t *testing.T) {
	_, port, _ := net.SplitHostPort(free(t))
	serve := func(host string) *http.Server {
		l, err := net.Listen("tcp", host+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, host) })}
		go s.Serve(l)
		t.Cleanup(func() { s.Close() })
		return s
	}
	dir, err := os.MkdirTemp("", "follow") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	var owner atomic.Value
	owner.Store("127.0.0.1")
	node, err := api.Listen(dir, api.Methods{"service.host": api.Typed(func(_ context.Context, req api.OwnerRequest) (any, error) {
		if req.Path != "/srv/my: app" {
			t.Errorf("the gateway asks for %q", req.Path)
		}
		return owner.Load(), nil
	})}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	text, err := server.Source{Site: []string{"ADDR"}, Follow: "/srv/my: app:" + port}.Text()
	if err != nil {
		t.Fatal(err)
	}
	addr := load(t, strings.Replace(string(text), port+"\n", port+" {\nsocket "+filepath.Join(dir, api.SocketName)+"\n}\n", 1))
	want := func(host string) {
		t.Helper()
		resp := get(t, "POST", "http://"+addr)
		if body, _ := io.ReadAll(resp.Body); string(body) != host {
			t.Errorf("%s: %q, want %s", resp.Status, body, host)
		}
	}
	first := serve("127.0.0.1")
	want("127.0.0.1")

	first.Close() // a request waits through the fail-over
	owner.Store("")
	serve("127.0.0.2")
	time.AfterFunc(700*time.Millisecond, func() { owner.Store("127.0.0.2") })
	want("127.0.0.2")

	node.Close() // the daemon restarts
	time.Sleep(600 * time.Millisecond)
	want("127.0.0.2")
}

func TestFollowRefusesWhatCannotBeMeant(t *testing.T) {
	for line, want := range map[string]string{"/app": "DIRECTORY PORT", "app 80": "no absolute path", "/app http": "no port", "/app 80 {\nport 1\n}": "socket FILE"} {
		if _, err := adapt(":80 {\nreverse_proxy {\ndynamic honeyant " + line + "\n}\n}"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", line, err)
		}
	}
}
