package agent

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

func TestAMigrationReloadsNoUnit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		var reloads, refusals atomic.Int32
		systemctl := func(ctx context.Context, args ...string) (string, error) {
			switch {
			case args[0] == "daemon-reload":
				reloads.Add(1)
			case args[0] == "start" && refusals.Add(-1) >= 0:
				return "", errors.New("the unit still stops")
			}
			return r.systemctl(ctx, args...)
		}
		setProcedure := func(ended bool) {
			p := controller.NewProcedure(spec.MigrationKind, "/db", nil)
			p.Ended = ended
			text, _ := json.Marshal(p)
			if err := r.colony.Put(t.Context(), spec.ProcedureKey(p.Dir), text); err != nil {
				t.Fatal(err)
			}
		}
		r.reporter = spec.NewReporter()
		r.reporter.SetAllowed(spec.AllowedRoles{Services: true})
		go NewUnits(r.reporter, &Systemd{Dir: r.dir, Systemctl: systemctl}, r.mount, slog.New(slog.DiscardHandler)).Run(t.Context(), r.colony)
		r.expect("start db", 1)

		setProcedure(false)
		for range 2 {
			r.define("/db", false)
			r.expect("stop db", 1)
			refusals.Store(2)
			r.define("/db", true)
			time.Sleep(100 * time.Millisecond)
			if refusals.Load() >= 0 {
				t.Error("a start that has met the stop is not repeated soon")
			}
			r.expect("start db", 1)
		}
		if n := reloads.Load(); n != 1 {
			t.Errorf("%d reloads, with the first", n)
		}

		r.define("/db", false)
		r.expect("stop db", 1)
		setProcedure(true)
		r.expect("stop db", 0)

		r.define("/db", true)
		r.expect("start db", 1)
		setProcedure(false)
		r.reporter.SetAllowed(spec.AllowedRoles{})
		r.expect("stop db", 0)
	})
}
