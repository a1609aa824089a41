package handlers

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/meta"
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

func TestOnlyAStoredServiceHasAKnownUnit(t *testing.T) {
	withRig(t, func(r *rig) {
		r.ok(meta.Do(r.ctx, r.direct, &meta.PutSetting{Name: registry.SettingPrefix + spec.ServiceKey("/db"), Value: []byte("sealed")}))
		ls := &leaderServices{state: r}
		if stored, other := ls.unit("/db"), ls.unit("/app"); stored != "honeyant-service-db" || other != "UNIT" {
			t.Errorf("%s and %s", stored, other)
		}
	})
}
