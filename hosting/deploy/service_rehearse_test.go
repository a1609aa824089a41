package deploy

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/hosting/failover"
)

func TestServiceThatKeepsExitingIsNotRehearsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := api.ServiceStatus{Node: "n1", Standby: []string{"b"}, Problems: []api.ServiceProblem{{Kind: failover.Exits, Text: "It has exited."}}}
		r := rehearsal{ListedService: &ListedService{ServiceStatus: s}, call: func(context.Context, string, any, any) error { return nil }}
		if err := r.run(t.Context()); !strings.Contains(fmt.Sprint(err), "It has exited.") {
			t.Error(err)
		}
	})
}
