package rollout

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/hosting/failover"
)

func TestServiceThatKeepsExitingIsNotRehearsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := admin.ServiceStatus{Node: "n1", Standby: []string{"b"}, Problems: []admin.ServiceProblem{{Kind: failover.Exits, Text: "It has exited."}}}
		r := rehearsal{ListedService: &ListedService{ServiceStatus: s}, call: func(context.Context, string, any, any) error { return nil }}
		if err := r.run(t.Context()); !strings.Contains(fmt.Sprint(err), "It has exited.") {
			t.Error(err)
		}
	})
}
