// This file implements `service upgrade`, as a procedure during which the server stays stopped. It
// restarts on data that the new version has been tested on, or on the snapshot taken after it
// stopped, so no commit is lost.

package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/database"
)

// UpgradeKind names the procedure of UpgradeScript.
const UpgradeKind = "upgrade"

// OnMachine has database.Serve called on a machine, in a server's directory, for its output.
type OnMachine func(ctx context.Context, machine, dir string, r database.Request) ([]byte, error)

// Upgrade is the plan of one, and what it has in the journal. Machines go by their names.
type Upgrade struct {
	Recipe   string   `json:"recipe"`
	From     string   `json:"from"`
	To       string   `json:"to"`
	Exporter string   `json:"exporter,omitempty"` // has From, if that is needed
	Machines []string `json:"machines"`           // have To; the first does the work
	Snapshot string   `json:"snapshot"`
}

// PlanUpgrade chooses the newest version that a machine could run. It changes nothing.
func (c *Colony) PlanUpgrade(ctx context.Context, server spec.Service, on OnMachine) (*Upgrade, error) {
	r, err := database.RecipeNamed(server.Recipe)
	if err != nil {
		return nil, refusal("%s is no database of a recipe; see: honeyant service ls", c.Mount+server.Path)
	}
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, c.Call, &machines); err != nil {
		return nil, err
	}
	u := &Upgrade{Recipe: r.Name, Snapshot: "upgrade." + r.Name + "." + time.Now().UTC().Format(snapshotTime)}
	var failures []error
	for _, m := range machines {
		v, err := offerOf(ctx, &m, server, on)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		u.consider(m.Name, v, r)
	}
	switch {
	case !database.IsNewer(u.To, u.From):
		failures = slices.Insert(failures, 0, fmt.Errorf("no machine that could run it has a newer version than %s %s; see: honeyant help distributions", r.Title, u.From))
		return nil, refusal("%v", errors.Join(failures...))
	case r.NeedsExport() && u.Exporter == "":
		return nil, refusal("only %s %s can read the data, and no machine that could run it has that version. Add one for a while; see: honeyant help distributions", r.Title, u.From)
	}
	return u, c.checkNoRestores(ctx, server.Path)
}

// offerOf returns nothing for a machine that is down or runs no services.
func offerOf(ctx context.Context, m *spec.Machine, server spec.Service, on OnMachine) (v database.Versions, _ error) {
	if !m.Up || !m.Heard || !m.Report.Allowed.Services {
		return v, nil
	}
	i := slices.IndexFunc(m.Report.Services, func(r spec.ServiceReport) bool { return r.Path == server.Path })
	if i < 0 {
		return v, fmt.Errorf("%s: the service has not come up there yet", m.Name)
	}
	for _, lack := range m.Report.Services[i].Lacks {
		if !database.IsOtherVersion(lack) {
			return v, fmt.Errorf("%s: %s. %s", m.Name, lack.Text, lack.Do)
		}
	}
	answer, err := on(ctx, m.Name, server.Path, database.Request{Step: database.Offer, Database: spec.AppDatabase{Recipe: server.Recipe}})
	if err != nil {
		return v, err
	}
	err = json.Unmarshal(answer, &v)
	return v, err
}

func (u *Upgrade) consider(machine string, v database.Versions, r *database.Recipe) {
	u.From = cmp.Or(u.From, v.Data)
	if v.Runs && r.NeedsExport() {
		u.Exporter = machine
	}
	if database.IsNewer(v.Newest, u.To) {
		u.To, u.Machines = v.Newest, nil
	}
	if v.Newest == u.To {
		u.Machines = append(u.Machines, machine)
	}
}

// checkNoRestores protects a rollback that still has to read a snapshot with the old version.
func (c *Colony) checkNoRestores(ctx context.Context, server string) error {
	apps, err := registry.ListJSON[spec.App](ctx, c.registry(), registry.Apps)
	if err != nil {
		return err
	}
	for _, app := range apps {
		if app.Database == nil || app.Database.Server != server {
			continue
		}
		if err := (&Application{Colony: c, App: app}).checkNoProcedure(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Upgrade returns when the server may start again.
func (c *Colony) Upgrade(ctx context.Context, dir string, u *Upgrade, on OnMachine) error {
	p := controller.NewProcedure(UpgradeKind, dir, u)
	err := c.Changes.Perform(ctx, p, UpgradeScript(on), c.Say)
	switch {
	case errors.Is(err, controller.ErrStuck):
		return fmt.Errorf("%w\nThe server stays stopped, and the colony keeps trying. Its data are in the snapshot %s", err, u.Snapshot)
	case err != nil && p.Ended:
		return fmt.Errorf("%w\nThe database stays at version %s, with all of its data", err, u.From)
	}
	return err
}

// UpgradeScript converts once. A second process may meet the work of the first, so it goes back.
func UpgradeScript(on OnMachine) controller.Script {
	return func(c *controller.Client, p *controller.Procedure) ([]controller.Step, error) {
		var u Upgrade
		if err := json.Unmarshal(p.Order, &u); err != nil {
			return nil, err
		}
		if len(u.Machines) == 0 || u.Snapshot == "" {
			return nil, errors.New("the record of the upgrade is damaged")
		}
		dir := path.Join(c.Mount, p.Dir)
		a := &Application{Colony: &Colony{Call: c.Call, Mount: c.Mount, Changes: c}}
		resume := func(ctx context.Context) error { return c.EndPause(ctx, p.PauseID()) }
		convert := func(ctx context.Context) error {
			if p.Takers > 1 {
				return errors.New("the upgrade was cut off")
			}
			return u.convert(ctx, p.Dir, on)
		}
		return []controller.Step{
			{
				Say: "Stopping the server...",
				Do: func(ctx context.Context) error {
					return c.Pause(ctx, controller.Request{ID: p.PauseID(), Pause: []string{p.Dir}, Upgrade: true})
				},
				Undo: resume,
			},
			{Say: "Taking a snapshot...", Do: func(ctx context.Context) error { return a.takeSnapshot(ctx, dir, u.Snapshot) }},
			{
				Say: fmt.Sprintf("Bringing the data to version %s on %s, and trying them...", u.To, u.Machines[0]),
				Do:  convert,
				Undo: func(ctx context.Context) error {
					return RestoreSnapshot(ctx, c.Call, snapshot.Wanted{Path: dir, Name: u.Snapshot, Replace: true})
				},
			},
			{Say: "Starting the server...", Do: resume, Final: true},
		}, nil
	}
}

// convert hides the kind of a failure, since a step that has lost a machine would be repeated.
func (u *Upgrade) convert(ctx context.Context, dir string, on OnMachine) (err error) {
	r := database.Request{Step: database.Export, Database: spec.AppDatabase{Recipe: u.Recipe}, Version: u.To}
	if u.Exporter != "" {
		_, err = on(ctx, u.Exporter, dir, r)
	}
	if err == nil {
		r.Step = database.Convert
		_, err = on(ctx, u.Machines[0], dir, r)
	}
	if err != nil {
		return errors.New(err.Error())
	}
	return nil
}
