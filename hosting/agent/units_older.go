// A runner outlives the upgrades of its daemon. One of 0.6.0 watches no writes, and would start
// without the data that were moved in. It is restarted while it stands by. A running command is
// left to a person, since that runner removes its containers when it ends.

package agent

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
)

// outdatedDeadline bounds what a round does about such runners.
const outdatedDeadline = 10 * time.Second

// replaceOutdated also amends the reports of those runners, so that their services get no promise.
func (k *Units) replaceOutdated(ctx context.Context, all []definition, reports []spec.ServiceReport) {
	ctx, cancel := context.WithTimeout(ctx, outdatedDeadline)
	defer cancel()
	for _, s := range all {
		i := slices.IndexFunc(reports, func(r spec.ServiceReport) bool { return r.Path == s.Path && r.IsOutdated() })
		if i < 0 || k.Daemon == nil {
			continue
		}
		var owner api.Ownership
		err := api.OwnerGetMethod.Call(ctx, k.Daemon, api.OwnerRequest{Path: s.Path, InVolume: true}, &owner)
		restart := "there: systemctl restart " + s.Unit()
		switch r := &reports[i]; {
		case s.Recipe != "":
		case owner.Mine || r.Answers:
			r.LocalData = []spec.Problem{{Text: "it has run since before the upgrade, so its data on the local disk are not known",
				Do: "Copy what any containers have outside their named volumes. Then restart its runner " + restart}}
		default:
			r.Doubts = []spec.Problem{{Text: "its runner is from before the upgrade", Do: "Restart that " + restart}}
		}
		if err == nil && !owner.Mine && k.systemd != nil && !k.renewed[s.Path] {
			_, err = k.systemd.Systemctl(ctx, "try-restart", "--no-block", "--job-mode=fail", s.Unit()+".service")
			k.renewed[s.Path] = err == nil
		}
		if err != nil {
			k.log.Debug("cannot restart an outdated runner", "service", s.Path, "error", err)
		}
	}
}
