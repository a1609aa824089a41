//go:build linux && !desk

// This file defines `service restart`, which succeeds only when the new process has answered.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
)

func serviceRestart(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "restart DIR", Short: "Stop a service, and start it with its present files", Args: cobra.ExactArgs(1),
		Long: "Restarts the service on its machine, and waits until it answers. For the directory of an application, this is honeyant app restart. " +
			"It also starts a service that an incomplete restore has left stopped.\n\n" +
			"A failed restart does not roll back the service's files, so take a snapshot before you change them.",
		Example: "  honeyant service restart /srv/colony/app",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, call := cmd.Context(), o.client().Call
			at, err := placeService(ctx, call, args[0])
			if err != nil {
				return withDirectoryHint(ctx, call, args[0], err)
			}
			colony := changeClient(call, at.mount)
			started, err := deploy.StartIncomplete(ctx, colony, at.path)
			if err != nil {
				return err
			}
			if len(started) > 0 {
				if err := awaitAnswer(ctx, colony, controller.Request{Await: started}); err != nil {
					return err
				}
				return o.done(command.Clean(at.local()) + " has started, and runs.")
			}
			stored, err := registry.Client{Call: call}.Get(ctx, spec.ServiceKey(at.path))
			if err != nil {
				return err
			}
			if err := o.checkRecipeSettings(ctx, at, stored); err != nil {
				return err
			}
			if err := o.restart(ctx, at, stored); err != nil {
				return err
			}
			return o.done(command.Clean(at.local()) + " has restarted, and runs.")
		},
	}
}

// restart lets the requests of an application wait meanwhile. That needs root and a mount.
func (o *options) restart(ctx context.Context, at servicePlace, stored registry.Entry) error {
	var def spec.Service
	_ = json.Unmarshal(stored.Value, &def) // then the leader says what is wrong
	if def.Release.App == "" || at.mount == "" || os.Geteuid() != 0 {
		return awaitAnswer(ctx, changeClient(o.client().Call, at.mount), controller.Request{Restart: []string{at.path}})
	}
	return withApp(ctx, o, def.Release.App, func(a *deploy.Application) error {
		out, err := a.Restart(ctx)
		return checkRuns(out.Change, err)
	})
}

// checkRecipeSettings comes before a database stops: no earlier definition would mend its settings.
// It runs the server's program on the colony's files, and so needs this machine's consent.
func (o *options) checkRecipeSettings(ctx context.Context, at servicePlace, stored registry.Entry) error {
	consent, _ := spec.LoadAllowedRoles(o.dir) // then there is none
	var def spec.Service
	err := json.Unmarshal(stored.Value, &def)
	if err != nil || !consent.Services || at.mount == "" {
		return nil
	}
	p := database.CheckSettings(ctx, at.local(), &def)
	if p == nil {
		return nil
	}
	return command.Usagef("%s\n%s. Nothing was changed", p.Text, p.Do)
}

// checkMove does that before a hand-over. A runner does it too, but not one from before an upgrade.
func (o *options) checkMove(ctx context.Context, s *api.ServiceStatus) error {
	call := o.client().Call
	at, err := placeService(ctx, call, s.Path)
	if err != nil || s.State != failover.Running {
		return nil
	}
	stored, _ := registry.Client{Call: call}.Get(ctx, spec.ServiceKey(at.path)) // then it is no recipe
	if err := o.checkRecipeSettings(ctx, at, stored); err != nil {
		return fmt.Errorf("%s was not moved. %s", s.Path, err.Error()) // with the exit code of a runner's refusal
	}
	return nil
}

// awaitAnswer returns when the services of a request run.
func awaitAnswer(ctx context.Context, colony *controller.Client, r controller.Request) error {
	began := time.Now()
	colony.Waiting = func() error {
		if time.Since(began) > controller.FirstStart {
			return errors.New("the service does not answer yet")
		}
		return nil
	}
	return checkRuns(colony.Try(ctx, r))
}

// checkRuns turns a change that does not work into an error.
func checkRuns(change spec.Change, err error) error {
	if err != nil || controller.Works(change) {
		return err
	}
	return fmt.Errorf("%s does not run:\n%s", change.Subject(), controller.Explain(change))
}
