package handlers

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/rpc"
)

func TestFactsComeFromThoseThatAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := func(self honeyant.NodeID, missing ...api.MissingMount) *factSource {
			mounts := &fakeMounts{missing: missing}
			return &factSource{self: self, log: discard, mounts: mounts, losses: noLosses(), machine: func() alerts.Facts { return alerts.Facts{} }}
		}
		leader := source(1)
		leader.control = callerFunc(func(ctx context.Context, to honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
			if to == 3 { // it hangs
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return source(to, api.MissingMount{Path: "/mnt"}).serve(ctx, 1, m, req)
		})
		all := leader.gather(t.Context(), machines("up", "up", "up", "down"))
		if len(all) != 2 || len(all[1].MissingMounts()) != 0 || len(all[2].MissingMounts()) != 1 {
			t.Errorf("got %+v", all)
		}
	})
}
