// Package fstest lets a test's file operations fail, also those of root.
package fstest

import (
	"os/exec"
	"testing"
)

// Immutable makes each change of a file fail with EPERM, until release is called or the test ends.
// It skips the test where the user or the file system cannot do that.
func Immutable(t *testing.T, name string) (release func()) {
	t.Helper()
	if out, err := exec.Command("chattr", "+i", name).CombinedOutput(); err != nil {
		t.Skipf("cannot make a file immutable: %v: %s", err, out)
	}
	release = func() {
		if out, err := exec.Command("chattr", "-i", name).CombinedOutput(); err != nil {
			t.Errorf("%s stays immutable: %v: %s", name, err, out)
		}
	}
	t.Cleanup(release)
	return release
}
