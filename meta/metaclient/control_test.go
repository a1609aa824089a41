package metaclient_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// crowded is a connection on which each call waits behind others.
type crowded struct{ rpc.Caller }

func (c crowded) Call(ctx context.Context, node honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	time.Sleep(2 * time.Second)
	return c.Caller.Call(ctx, node, m, req)
}

func TestRenewalsDoNotWaitBehindOperations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		o := c.options()
		o.Control = o.Caller
		o.Caller = crowded{o.Caller}
		s := c.open(o)
		synctest.Wait()
		if silence := s.Silence(); silence > 0 {
			t.Errorf("the session has been silent for %v", silence)
		}
	})
}
