package users_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/users"
)

func TestAChangeThatKeepsSizeAndMtimeCounts(t *testing.T) {
	path, long := filepath.Join(t.TempDir(), "users"), time.Unix(1e9, 0)
	f := users.Open(path)
	for _, name := range []string{"anna", "otto"} {
		time.Sleep(20 * time.Millisecond) // a tick of the clock that sets the ctime
		text := strings.Replace(cheap, "anna", name, 1)
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, long, long)); err != nil {
			t.Fatal(err)
		}
		if ok, err := f.Check(t.Context(), home, "anna", "secret"); ok != (name == "anna") || err != nil {
			t.Errorf("the file names %s, and anna logs in: %v, %v", name, ok, err)
		}
	}
}
