package container

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/host/socket"
)

var quiet = slog.New(slog.DiscardHandler)

func newKeyFile(t *testing.T) string {
	_, text := diskkey.Generate()
	path := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestKeyFileEncryptsTheMachine(t *testing.T) {
	dir, key := t.TempDir(), newKeyFile(t)
	s, err := Read(dir, environ("KEY_FILE="+key+";LISTEN="+socket.FreeAddressFor(t, "127.0.0.1")))
	must(t, err)
	must(t, Enter(t.Context(), s, quiet))
	id, err := identity(dir, "")
	must(t, err)
	if !id.Encrypted() || !s.Member() {
		t.Fatalf("encrypted: %v, member: %v", id.Encrypted(), s.Member())
	}

	s, err = Read(dir, environ("KEY_FILE="+newKeyFile(t)))
	must(t, err)
	must(t, s.Apply()) // the right key must stay
	if found := s.Findings(); len(found) != 1 || !strings.Contains(found[0].Cause, "HONEYANT_KEY_FILE: ") {
		t.Errorf("with another key: %v", found)
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, AwaitKey(ended, dir, quiet))
	must(t, os.Rename(key, key+".moved"))
	err = AwaitKey(ended, dir, quiet)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("without the key it does not wait: %v", err)
	}
	t.Setenv(prefix+"KEY_FILE", key+".moved")
	must(t, AwaitKey(ended, dir, quiet))
}
