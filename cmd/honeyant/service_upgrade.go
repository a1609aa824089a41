//go:build linux && !desk

// This file defines `service upgrade`, which moves a database to a newer version of its server.
// Nothing changes without --yes, and success means that the new server has answered.

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/internal/shell"
)

func serviceUpgrade(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "upgrade DIR", Short: "Let a database take the newest version that a machine has", Args: cobra.ExactArgs(1),
		Long: "Stops the server, takes a snapshot, upgrades the data with the server's own tools, and tests the result. " +
			"If the upgrade fails or is interrupted, the old version goes on with all of its data. See: honeyant help distributions",
		Example: "  honeyant service upgrade /srv/colony/postgres --yes",
		RunE:    func(cmd *cobra.Command, args []string) error { return upgradeServer(cmd.Context(), o, args[0], yes) },
	}
	c.Flags().BoolVar(&yes, "yes", false, "do it; without this, it only prints the plan")
	return c
}

func upgradeServer(ctx context.Context, o *options, typed string, yes bool) error {
	colony, err := openColony(ctx, o)
	if err != nil {
		return err
	}
	at, err := placeService(ctx, colony.Call, typed)
	if err != nil {
		return withDirectoryHint(ctx, colony.Call, typed, err)
	}
	stored, err := registry.Client{Call: colony.Call}.Get(ctx, spec.ServiceKey(at.path))
	if err != nil {
		return err
	}
	server := spec.Service{Path: at.path}
	_ = json.Unmarshal(stored.Value, &server) // then it has no recipe
	link := databaseLink{o, colony.Mount}
	plan, err := colony.PlanUpgrade(ctx, server, link.onMachine)
	if err != nil {
		return err
	}
	able := "Then only " + plan.Machines[0] + " can run it, and no machine stands by."
	if len(plan.Machines) > 1 {
		able = "Then these machines can run it: " + strings.Join(plan.Machines, ", ") + "."
	}
	command.PrintText(os.Stderr, "", fmt.Sprintf("%s goes from version %s to %s, and is stopped meanwhile. %s", at.local(), plan.From, plan.To, able))
	if !yes {
		return command.Usagef("nothing was changed; to go on, add --yes")
	}
	if err := colony.Upgrade(ctx, at.path, plan, link.onMachine); err != nil {
		return err
	}
	if err := link.await(ctx, server); err != nil {
		return fmt.Errorf("%w\nTo return to version %s: honeyant restore %s --yes --force", err, plan.From, shell.Word(at.local()+"@"+plan.Snapshot))
	}
	return o.done(fmt.Sprintf("%s runs version %s. Its old data stay until you run: honeyant snapshot rm %s", command.Clean(at.local()), plan.To, plan.Snapshot))
}

// onMachine is a deploy.OnMachine.
func (l databaseLink) onMachine(ctx context.Context, machine, dir string, r database.Request) ([]byte, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	step := remote.Command{Target: remote.Target{Path: dir}, Recipe: r.Database.Recipe, Machine: machine}
	if info, err := os.Stat(l.mount + dir); err == nil && spec.IsOwnUser(spec.OwnerOf(info)) {
		step.OwnUser = spec.OwnerOf(info)
	}
	var out bytes.Buffer
	err = l.run(ctx, step, bytes.NewReader(text), &out)
	return out.Bytes(), err
}
