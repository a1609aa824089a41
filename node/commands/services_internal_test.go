package commands

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/daemon/failover"
)

func TestARunnerWithoutItsMountIsNotHeard(t *testing.T) {
	withRig(t, func(r *rig) {
		sc := &serviceCommands{began: time.Now(), paths: r.paths}
		check := func(local string, running bool) error {
			return sc.checkMount(failover.Report{Place: failover.Place{Local: local}, Running: running})
		}
		r.ok(nil, check("/mnt/app", false))
		r.ok(nil, check("/gone/app", true))
		wantError(t, check("/gone/app", false), honeyant.Unavailable, "not mounted")
		time.Sleep(resumeDeadline)
		wantError(t, check("/gone/app", true), honeyant.Unavailable, "not mounted")
	})
}
