package registry_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
)

func TestFollowMissesNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		colony := registrytest.New()
		put := func(value string) {
			if err := colony.Put(t.Context(), "sites/a", []byte(value)); err != nil {
				t.Error(err)
			}
		}
		var copied string
		var refusals, complaints int
		read := func(ctx context.Context) error {
			if refusals > 0 {
				refusals--
				return errors.New("no leader")
			}
			e, err := colony.Get(ctx, "sites/a")
			copied = string(e.Value)
			if copied == "overtaken" {
				put("during a read")
			}
			return err
		}
		expect := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if copied != want {
				t.Fatalf("the copy is %q, want %q", copied, want)
			}
		}
		put("first")
		go colony.Follow(t.Context(), registry.Sites, read, func(error) { complaints++ })
		expect(0, "first")
		put("overtaken")
		expect(0, "during a read")
		refusals = 5
		put("during an election")
		expect(10*time.Second, "during an election")
		if complaints != 1 {
			t.Errorf("%d complaints about one series of failures", complaints)
		}
	})
}
