package users

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
)

// The doors begin to watch a user after the login, so they would never see this change.
func TestAUserWhoIsRemovedDuringTheLoginStaysOut(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	if err := Set(path, "otto", "secret"); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		f := Open(path)
		f.turn <- struct{}{} // somebody else's login
		go func() {
			if right, err := f.Check(t.Context(), netip.Addr{}, "otto", "secret"); right || err != nil {
				t.Errorf("he gets in: %v, %v", right, err)
			}
		}()
		synctest.Wait()
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Error(err)
		}
		<-f.turn
		synctest.Wait()
	})
}
