// This file sets up the gateway's service on a machine that allows sites. The service gets all
// rights that any site can need at once, so no later site restarts the gateways. The machine's own
// sites keep their rights.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/version"
)

func newColony(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "colony on MOUNT... | off | why", Short: "set the service up for the colony's sites; the daemon runs this", Hidden: true,
		Args: cobra.MinimumNArgs(1), Long: "Prints what is wrong as JSON, or null.", Example: "  honeyant gateway colony why",
		RunE: func(cmd *cobra.Command, args []string) error {
			c := change{options: o, config: dist.GatewayConfig, service: service(dist.Manager())}
			var err error
			var problem *spec.Problem
			switch args[0] {
			case "on":
				err = c.followColony(cmd.Context(), args[1:])
			case "off":
				err = c.leaveColony(cmd.Context())
			default:
				problem = c.whySilent(cmd.Context())
			}
			if err != nil {
				problem = &spec.Problem{Text: err.Error(), Do: "Mend that; the machine tries again by itself. " + c.service.logAdvice()}
			}
			return json.NewEncoder(os.Stdout).Encode(problem)
		},
	}
}

func (s service) logAdvice() string {
	if s == "systemd" {
		return "The gateway's log there: journalctl -u " + serviceName
	}
	return "The gateway's log there: tail " + openRCLog
}

// anySite stands for all sites that the colony may get.
func anySite(points []string) (all []server.Addition, dirs []string) {
	all = []server.Addition{{Terminal: "any"}}
	var mounts []proc.Mount
	for _, point := range points {
		mounts = append(mounts, proc.Mount{Point: point, Type: "fuse.honeyant"})
	}
	dirs = writable(all, mounts)
	for _, dir := range dirs {
		all = append(all, server.Addition{Dav: dir})
	}
	return all, dirs
}

func (c *change) followColony(ctx context.Context, mounts []string) error {
	file, err := server.BeginChange(ctx, c.config)
	if err != nil {
		return err
	}
	defer file.Close()
	sites, dirs := anySite(mounts)
	if c.service == "systemd" {
		if err := dist.AllowGatewayColony("/", dirs, capabilitiesFor(sites, true)); err != nil {
			return err
		}
	}
	if err := c.service.install(ctx, file.Stored); err != nil {
		return err
	}
	if err := c.service.do(ctx, "enable"); err != nil {
		return err
	}
	status, err := c.client().Status(ctx)
	switch {
	case errors.Is(err, control.ErrNone):
		return c.service.begin(ctx, "start") // at boot it is on its way already
	case err != nil:
		return err
	case status.Config != c.config:
		return fmt.Errorf("a gateway runs that does not read %s; end it with: honeyant gateway stop", c.config)
	case c.service.confines(status.PID, sites):
		return c.service.start(ctx)
	}
	return nil
}

func (c *change) leaveColony(ctx context.Context) error {
	file, err := server.BeginChange(ctx, c.config)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := dist.AllowGatewayColony("/", nil, nil); err != nil {
		return err
	}
	_, err = c.settle(ctx, file.Stored)
	return err
}

// whySilent says why the daemon gets no reports.
func (c *change) whySilent(ctx context.Context) *spec.Problem {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	status, err := c.client().Status(ctx)
	restart := "Run there: systemctl restart " + serviceName
	if c.service != "systemd" {
		restart = "Run there: rc-service " + serviceName + " restart"
	}
	switch {
	case err == nil && status.Version != version.Text():
		return &spec.Problem{Text: "the gateway still runs version " + status.Version, Do: "Run there: honeyant gateway upgrade"}
	case !errors.Is(err, control.ErrNone):
		return &spec.Problem{Text: "the gateway runs, but does not report", Do: restart}
	}
	state, _ := manage(ctx, "systemctl", "is-active", serviceName) // it fails unless active
	if said := c.service.lastError(ctx, "--since=-1min"); said != "" && strings.TrimSpace(state) != "inactive" {
		return &spec.Problem{Text: "the gateway does not start: " + said, Do: "Mend that. " + c.service.logAdvice()}
	}
	return &spec.Problem{Text: "the gateway is stopped", Do: restart}
}

// servesColony reports whether the service is needed, whatever the machine serves for itself.
func servesColony() bool {
	consent, err := spec.LoadAllowedRoles(dist.NodeDir)
	return err == nil && consent.Sites
}
