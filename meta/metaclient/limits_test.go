package metaclient_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

func TestALongNameIsRefusedWhereverTheLeaderIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		o := c.options()
		o.Local = func() (*meta.Leader, bool) { return c.leaders[0], true }
		near, far := c.open(o), c.open(c.options())
		name := strings.Repeat("x", 1000)
		refused := func(ctx context.Context, op meta.Op) {
			t.Helper()
			for _, s := range []meta.Doer{near, far} {
				if _, err := s.Do(ctx, op); !errors.Is(err, honeyant.NameTooLong) {
					t.Errorf("%v: %.200v", op.Code(), err)
				}
			}
		}
		refused(t.Context(), lookup(name))
		refused(t.Context(), create(name))

		// A change that gets no answer is copied, to be sent again.
		c.r.SetVerify(func(context.Context) error { return honeyant.Unavailable })
		defer c.r.SetVerify(nil)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		refused(ctx, create(name))
	})
}
