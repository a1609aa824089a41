//go:build linux && !desk

// `service rm` deletes a definition, and never a file. It says that the service has stopped only
// when no runner reports on it, so that a restore or a deletion can follow at once.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/database"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/shell"
)

func serviceRemove(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "rm DIR", Short: "Stop a service on all machines, and keep its data", Args: cobra.ExactArgs(1),
		Long:    "Waits until the service has stopped, and prints the command that adds it again. A recipe keeps its password. Asks first if running applications have their databases there.",
		Example: "  honeyant service rm /srv/colony/db",
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := removeService(cmd.Context(), o.client().Call, args[0], yes)
			if err != nil {
				return err
			}
			return o.done(text)
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

func removeService(ctx context.Context, call daemonCall, typed string, yes bool) (string, error) {
	at, err := placeService(ctx, call, typed)
	if err != nil {
		return "", err
	}
	if err := deploy.CheckWhole(ctx, call, at.path); err != nil {
		return "", err
	}
	colony := registry.Client{Call: call}
	e, err := colony.Get(ctx, spec.ServiceKey(at.path))
	if err != nil {
		return "", err
	}
	var def spec.Service
	if json.Unmarshal(e.Value, &def) != nil {
		return "", command.Usagef("%s is no service of the colony; see: honeyant service ls. One of `honeyant run` ends when you stop its units", at.local())
	}
	if def.Release.App != "" { // its sites would hold their requests for ever
		return "", command.Usagef("%s belongs to an application; stop that with: honeyant app rm %s", at.local(), def.Release.App)
	}
	if err := confirmLostServer(ctx, call, at, yes); err != nil {
		return "", err
	}
	if err := colony.Put(ctx, e.Key, nil); err != nil {
		return "", err
	}
	again := "To add it again: " + command.Clean(addLine(at.local(), &def))
	data := supervisor.Service{Call: call, Path: at.path}
	local, err := data.Retire(ctx)
	if err != nil {
		return "", fmt.Errorf("the service is removed, but its local data cannot be listed: %w\n%s", err, again)
	}
	s, err := deploy.AwaitStop(ctx, call, at.path, deploy.HandOverDeadline+2*def.StopTimeout)
	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, again)
	}
	text := fmt.Sprintf("The service has stopped. Its data stay in %s.", at.local())
	if s.Node != "" {
		text = fmt.Sprintf("The service is removed. %s does not answer, and still owns %s; see: honeyant help owners", s.Name, at.local())
	}
	for _, item := range local {
		text += fmt.Sprintf(" Only the disk of %s has %s.", item.On.Name, item)
	}
	deploy.ForgetOwner(ctx, call, at.path)
	return command.Clean(text) + "\n" + again, nil
}

// addLine returns the command that makes a definition.
func addLine(dir string, s *spec.Service) string {
	usual := spec.Service{StopSignal: "TERM", StopTimeout: failover.DefaultStopTimeout, Timeout: failover.DefaultTimeout}
	if r, err := database.RecipeNamed(s.Recipe); err == nil {
		usual.Port, usual.User, usual.StopSignal, usual.StopTimeout = r.Port, r.User, r.StopSignal, recipeStopTimeout
	}
	flags := func(s *spec.Service) [][2]string {
		return [][2]string{{"--recipe", s.Recipe}, {"--port", fmt.Sprint(s.Port)}, {"--user", s.User}, {"--up", s.Up}, {"--down", s.Down},
			{"--stop-signal", s.StopSignal}, {"--stop-timeout", config.DurationText(s.StopTimeout)}, {"--timeout", s.Timeout.String()}}
	}
	words := []string{"honeyant", "service", "add", dir}
	if s.HasOwnUser() {
		usual.User = s.User
	}
	if s.User == "" && len(s.Command) > 0 && !compose.Of(dir, s.Command).Docker {
		words = append(words, "--user", "root")
	}
	for _, flag := range flags(s) {
		if !slices.Contains(flags(&usual), flag) {
			words = append(words, flag[:]...)
		}
	}
	words = append(words, s.AccessFlags(strings.TrimSuffix(dir, s.Path))...)
	if len(s.Command) > 0 {
		words = slices.Concat(words, []string{"--"}, s.Command)
	}
	return shell.Join(words...)
}
