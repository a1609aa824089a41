package api_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

type question struct {
	Path string `json:"path"`
}

type answer struct {
	SizeBytes int `json:"size_bytes"`
}

func serve(t *testing.T) *api.Client {
	t.Helper()
	dir := t.TempDir()
	methods := api.Methods{
		"size": api.Typed(func(_ context.Context, q question) (answer, error) {
			if q.Path == "" {
				return answer{}, honeyant.E("test.Size", honeyant.NotExist, "path", errors.New("there is none"))
			}
			return answer{len(q.Path)}, nil
		}),
		"wait": func(ctx context.Context, _ json.RawMessage) (any, error) { <-ctx.Done(); return nil, ctx.Err() },
	}
	s, err := api.Listen(dir, methods, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	info, err := os.Stat(filepath.Join(dir, api.SocketName))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket has mode %v, %v; only its owner may command the daemon", info.Mode(), err)
	}
	return api.NewClient(dir)
}

func TestCallCarriesAnswersAndKinds(t *testing.T) {
	c := serve(t)
	ctx := t.Context()
	var a answer
	if err := c.Call(ctx, "size", question{"/a/b"}, &a); err != nil || a.SizeBytes != 4 {
		t.Errorf("answer %+v, %v", a, err)
	}
	err := c.Call(ctx, "size", question{}, &a)
	if !errors.Is(err, honeyant.NotExist) || !strings.Contains(err.Error(), "there is none") {
		t.Errorf("the daemon's error came as %v", err)
	}
	if api.Unreachable(err) {
		t.Error("an answered error counts as unreachable")
	}
}

func TestCallRefusesWhatItDoesNotKnow(t *testing.T) {
	c := serve(t)
	if err := c.Call(t.Context(), "fly", nil, nil); !errors.Is(err, honeyant.Unsupported) {
		t.Errorf("unknown method: %v", err)
	}
	if err := c.Call(t.Context(), "size", map[string]string{"pth": "x"}, nil); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("unknown key: %v", err)
	}
}

func TestCallEndsWithItsContext(t *testing.T) {
	c := serve(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- c.Call(ctx, "wait", nil, nil) }()
	cancel()
	if err := <-done; err == nil {
		t.Error("a cancelled call succeeded")
	}
}

func TestNoDaemonIsUnreachableAndSaysWhatToDo(t *testing.T) {
	err := api.NewClient(t.TempDir()).Call(t.Context(), "size", nil, nil)
	if !api.Unreachable(err) || !strings.Contains(err.Error(), "honeyant serve") {
		t.Errorf("got %v", err)
	}
}

// Who may not use the socket, or gives up himself, is not told to start a daemon that runs.
func TestWhyThereIsNoAnswer(t *testing.T) {
	c := serve(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, err := range map[string]error{
		"call":   c.Call(ctx, "wait", nil, nil),
		"stream": c.Stream(ctx, "/v1/wait", nil, func([]byte) error { return nil }),
	} {
		if !errors.Is(err, context.Canceled) || api.Unreachable(err) || err.Error() != "interrupted" {
			t.Errorf("%s given up: %v", name, err)
		}
	}
	if os.Geteuid() == 0 {
		t.Skip("root may use every socket")
	}
	dir := t.TempDir()
	s, err := api.Listen(dir, api.Methods{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := os.Chmod(filepath.Join(dir, api.SocketName), 0); err != nil {
		t.Fatal(err)
	}
	err = api.NewClient(dir).Call(t.Context(), "size", nil, nil)
	if !errors.Is(err, honeyant.Permission) || api.Unreachable(err) || !strings.Contains(err.Error(), "sudo") {
		t.Errorf("a socket of somebody else: %v", err)
	}
}

// A left-over socket of a daemon that was killed does not keep the next one from starting.
func TestListenReplacesALeftOverSocket(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, api.SocketName), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := api.Listen(dir, api.Methods{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Close(), s.Close()); err != nil {
		t.Error(err)
	}
}
