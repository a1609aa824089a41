package sim

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
)

// A node may write a file anew while the directory is copied that its next life gets.
func TestCopyOfALivingDirectory(t *testing.T) {
	from, stop, done := t.TempDir(), make(chan struct{}), make(chan error)
	go func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				done <- nil
				return
			default:
			}
			if err := config.WriteFile(filepath.Join(from, "peers"), []byte(strconv.Itoa(i)), 0o600); err != nil {
				done <- err
				return
			}
		}
	}()
	var fault error
	for i := 0; i < 300 && fault == nil; i++ {
		to := filepath.Join(t.TempDir(), "next")
		fault = errors.Join(copyDir(from, to), os.RemoveAll(to))
	}
	close(stop)
	if err := errors.Join(fault, <-done); err != nil {
		t.Fatal(err)
	}
}
