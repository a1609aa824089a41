package handlers

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// alertCommands list, set and test the alerts. They run on the leader.
type alertCommands struct {
	dir     string
	leading Leading
	roster  *roster
}

func (ac *alertCommands) listAlerts(ctx context.Context, _ api.None) (alerts.Report, error) {
	w, err := watcherOf(ac.leading)
	if err != nil {
		return alerts.Report{}, err
	}
	r, err := w.Report(ctx)
	if honeyant.IsClient(ac.roster.known(), callerOf(ctx)) {
		hideHostedAlerts(&r)
		for i := range r.Ways { // even a host's name may be all that it takes to post there
			way := &r.Ways[i]
			way.To = "(hidden)"
			if way.Fault != "" {
				way.Fault = "(hidden)"
			}
		}
	}
	return r, err
}

func (ac *alertCommands) changeAlerts(ctx context.Context, req alerts.SetRequest) (alerts.Report, error) {
	w, err := watcherOf(ac.leading)
	if err != nil {
		return alerts.Report{}, err
	}
	err = w.Change(ctx, func(s *alerts.Settings, ways *alerts.Ways) error {
		for _, word := range req.Set {
			if err := s.Set(ways, word); err != nil {
				return err
			}
		}
		if s.Budget.Amount > 0 {
			if _, err := alerts.LoadPrices(ac.dir).Rates.Convert(s.Budget, "USD"); err != nil {
				return err
			}
		}
		for _, name := range slices.Sorted(maps.Keys(req.Plans)) {
			id := name
			if name != alerts.AllNodes {
				one, _, err := ac.roster.find(name)
				if err != nil {
					return err
				}
				id = one.ID.String()
			}
			s.SetPlan(id, req.Plans[name])
		}
		if req.Forget != 0 {
			return s.Forget(req.Forget)
		}
		if req.Remind != "" {
			_, err := s.Remind(req.At, req.Remind, time.Now())
			return err
		}
		return nil
	})
	if err != nil {
		return alerts.Report{}, err
	}
	if service, ok := ac.leading.Jobs(); ok {
		service.Workers().Wake(alerts.JobName)
	}
	return w.Report(ctx)
}

func (ac *alertCommands) testAlerts(ctx context.Context, _ api.None) (map[string]string, error) {
	w, err := watcherOf(ac.leading)
	if err != nil {
		return nil, err
	}
	return w.Test(ctx)
}

// watcherOf returns the leader's watcher, once it runs.
func watcherOf(l Leading) (*alerts.Watcher, error) {
	if w, ok := l.Watcher(); ok {
		return w, nil
	}
	return nil, errNewLeader("")
}
