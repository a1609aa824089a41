package source

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func TestAScanNamesWhatItMayNotReadAndHasTheRest(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	dir := t.TempDir()
	for _, name := range []string{"a", "closed/b", "listed/c", "listed/inner/d", "open/e", "open/secret"} {
		full := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(full), 0o755), os.WriteFile(full, []byte(name), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for name, mode := range map[string]os.FileMode{"..": 0o755, "closed": 0, "listed": 0o444, "open/secret": 0} {
		if err := os.Chmod(filepath.Join(dir, name), mode); err != nil {
			t.Fatal(err)
		}
		defer os.Chmod(filepath.Join(dir, name), 0o755)
	}
	if os.Geteuid() == 0 {
		const nobody = 65534
		if err := syscall.Seteuid(nobody); err != nil {
			t.Fatal(err)
		}
		defer syscall.Seteuid(0)
	}

	m, _, err := Scan(t.Context(), dir)
	unread, _ := errors.AsType[Unreadable](err)
	if got, want := fmt.Sprint([]string(unread)), "[closed listed/c listed/inner open/secret]"; got != want {
		t.Errorf("unreadable: %s, want %s (%v)", got, want, err)
	}
	var entries []string
	for _, e := range m.Entries {
		entries = append(entries, fmt.Sprint(e.Path, "=", e.Size))
	}
	if got, want := fmt.Sprint(entries), "[a=1 closed=0 listed=0 open=0 open/e=6]"; got != want {
		t.Errorf("entries: %s, want %s", got, want)
	}
}

func TestAFileThatHasGoneSinceItsListingIsNamed(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"missing", "pipe"} {
		_, err := describeAll(t.Context(), dir, []manifest.Entry{{Path: name}})
		if err == nil || !strings.HasPrefix(err.Error(), name+" has gone during the deploy") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
