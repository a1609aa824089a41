// This file runs a migration as a temporary service; see spec.MigrationRun. It is stored only where
// no service is, and only it is removed. It has left the directory before anything else starts
// there, or data are restored.

package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/human"
)

const (
	// unablePatience is how long all machines may say that they cannot run the migration.
	unablePatience = 15 * time.Second
	// claimPatience is how long a machine may take to begin, before all are asked what they lack.
	claimPatience = time.Second
	// leaveDeadline is how long the service may take to end, before the procedure counts as stuck.
	leaveDeadline = 2 * time.Minute
)

// migrationService has the application's command only so that a machine without it stays out.
func migrationService(r *spec.ReleaseRecord, uid uint32) spec.Service {
	appSpec, named := r.Spec, r.Named()
	appSpec.Port, named.Paused = 0, true
	appSpec.PortAccess, appSpec.OpenPorts, appSpec.AllowFrom = "", nil, nil
	if appSpec.Kind == spec.PHPApp {
		appSpec.Command = []string{spec.PHPMigrationCommand}
	}
	return supervisor.Definition(named, &appSpec, uid)
}

// forgetRun keeps the run of an earlier application with the same name from passing for this one.
func (m *migration) forgetRun(ctx context.Context) error {
	if m.plan.Earlier != 0 { // it is this application's, and must outlast a deploy that never begins
		return nil
	}
	return m.registry().Put(ctx, spec.MigrationKey(m.plan.App), nil)
}

// run returns once the migration has ended, in whatever way.
func (m *migration) run(ctx context.Context) error {
	s := m.plan.Service
	text, _ := json.Marshal(s) // strings and numbers cannot fail
	err := m.registry().Swap(ctx, spec.ServiceKey(s.Path), 0, text)
	if err != nil && !errors.Is(err, honeyant.Conflict) { // else the step is repeated
		return err
	}
	began := time.Now()
	w := runWatch{limit: max(migrationLimit, m.plan.Start.Trial), began: began, able: began, busy: began}
	return await(ctx, func() (bool, error) {
		run, err := spec.LoadMigrationRun(ctx, m.registry(), s.Release)
		if err != nil || run.Ended {
			m.Failure = run.Failure
			return true, err
		}
		var machines []spec.Machine
		if run.Claim == "" && time.Since(began) > claimPatience {
			err = spec.HostingMachinesMethod.Query(ctx, m.Call, &machines)
		}
		if why := w.giveUp(run, machines, s.Path); why != "" && err == nil {
			_, err = spec.UpdateMigrationRun(ctx, m.registry(), s.Release, func(now *spec.MigrationRun) {
				if now.Claim == run.Claim {
					now.Ended, now.Failure = true, why
				}
			})
		}
		return false, err
	})
}

// runWatch has the clocks of the wait for a migration.
type runWatch struct {
	limit time.Duration
	began time.Time
	able  time.Time // when a machine could last have taken it
	busy  time.Time // when one has last prepared for it, such as by fetching an image
}

// giveUp returns why the wait should end, or "".
func (w *runWatch) giveUp(run spec.MigrationRun, machines []spec.Machine, path string) string {
	if time.Since(w.began) > w.limit {
		return fmt.Sprintf("The migration has not ended within %s. To give it more time, add a longer --trial.", human.Duration(w.limit))
	}
	if run.Claim != "" {
		return ""
	}
	var lack string
	for _, m := range machines {
		i := slices.IndexFunc(m.Report.Services, func(r spec.ServiceReport) bool { return r.Path == path })
		switch {
		case !m.Up || !m.Report.Allowed.Services:
		case i < 0:
			w.able = time.Now()
		case len(m.Report.Services[i].Lacks) > 0:
			p := m.Report.Services[i].Lacks[0]
			lack = fmt.Sprintf("%s cannot run the migration: %.500s. %.300s", m.Name, strings.TrimSuffix(p.Text, "."), p.Do)
		case m.Report.Services[i].Preparing:
			w.able, w.busy = time.Now(), time.Now()
		default:
			w.able = time.Now()
		}
	}
	if time.Since(w.able) > unablePatience || time.Since(w.busy) > controller.FirstStart {
		return cmp.Or(lack, "No machine has begun the migration. See: honeyant service ls")
	}
	return ""
}

// endService also waits for the stand-bys, each of which could still take the directory.
func (m *migration) endService(ctx context.Context) error {
	s := m.plan.Service
	stored, err := m.registry().Get(ctx, spec.ServiceKey(s.Path))
	var there spec.Service
	if err == nil && json.Unmarshal(stored.Value, &there) == nil && there.Release == s.Release {
		err = m.registry().Swap(ctx, spec.ServiceKey(s.Path), stored.Version, nil)
	}
	if err != nil {
		return err
	}
	began := time.Now()
	return await(ctx, func() (bool, error) {
		var owner honeyant.NodeID
		var board []api.ServiceStatus
		if err := errors.Join(api.ServiceListMethod.Query(ctx, m.Call, &board), spec.ServiceOwnerMethod.Call(ctx, m.Call, s.Path, &owner)); err != nil {
			return false, err
		}
		standsBy := func(b api.ServiceStatus) bool { return b.Path == s.Path && len(b.Standby) > 0 }
		gone := owner == 0 && !slices.ContainsFunc(board, standsBy)
		if !gone && time.Since(began) > leaveDeadline {
			return false, errors.New("the machine that has run the migration has not stopped it; see: honeyant service ls")
		}
		return gone, nil
	})
}
