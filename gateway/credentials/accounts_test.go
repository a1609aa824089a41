package credentials

import (
	"errors"
	"io/fs"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/api/registry/registrytest"
)

func TestHalfAnAccountIsNotListed(t *testing.T) {
	const users = "acme/ca/users"
	const registration, key = users + "/default/default.json", users + "/default/default.key"
	ctx, s := t.Context(), newStorage(registrytest.New(), t.TempDir(), quiet)
	listed := func(when string, want ...string) {
		t.Helper()
		got, err := s.List(ctx, users, false)
		if !slices.Equal(got, want) || errors.Is(err, fs.ErrNotExist) != (want == nil) {
			t.Errorf("%s: %q, %v", when, got, err)
		}
	}
	must(t, s.Store(ctx, registration, []byte("first")))
	listed("before its key")
	must(t, s.Store(ctx, key, []byte("first")))
	listed("with both files", users+"/default")
	must(t, s.Delete(ctx, registration))
	listed("half deleted")
	must(t, s.Store(ctx, registration, []byte("second")))
	listed("with the key of another registration")
	must(t, s.Store(ctx, key, []byte("second")))
	listed("registered again", users+"/default")
}
