package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/version"
)

// change is one `add` or `rm`. It is stored only after the gateway has accepted it.
type change struct {
	*options
	config  string            // the Caddyfile
	adds    []server.Addition // none for rm
	service service           // "" if none reads the Caddyfile
	pid     int               // of the gateway before the change; 0 if none ran
}

// make applies edit, and returns a sentence on the state of the gateway.
func (c *change) make(ctx context.Context, edit func([]server.Addition) ([]server.Addition, error)) (state string, err error) {
	if err := c.prepare(); err != nil {
		return "", command.Usage(err)
	}
	file, err := server.BeginChange(ctx, c.config)
	if err != nil {
		return "", needsRoot(err)
	}
	defer file.Close()
	next, err := edit(file.Stored)
	if err != nil {
		return "", err
	}
	if c.pid, err = c.running(ctx); err != nil {
		return "", err
	}
	if err := checkOverlaps(file.Stored, next); err != nil {
		return "", err
	}
	markPrivate(file.Stored, nil) // those of an older release have no mark yet
	if err := file.Propose(ctx, next); err != nil {
		return "", needsRoot(err)
	}
	ctx = context.WithoutCancel(ctx) // half a change is worse than a wait; each step has a deadline
	undo, err := c.try(ctx, file.Stored, next)
	if err == nil {
		err = file.Keep()
	}
	if err != nil {
		file.Withdraw()
		if bad := undo(); bad != nil {
			return "", fmt.Errorf("%w\nNothing was stored, but the gateway did not return to what it served: %w", err, bad)
		}
		return "", command.Usagef("%w\nNothing was changed", err)
	}
	markPrivate(next, next)
	return c.settle(ctx, next)
}

func needsRoot(err error) error {
	if errors.Is(err, syscall.EROFS) {
		return command.Usagef("%w. In the browser's terminal only the colony's sites can be changed: honeyant site add", err)
	}
	if errors.Is(err, fs.ErrPermission) {
		return command.Usagef("%w; run this as root, or name your own gateway's Caddyfile with --config", err)
	}
	return err
}

func (c *change) prepare() (err error) {
	if c.config, err = filepath.Abs(cmp.Or(c.config, dist.GatewayConfig)); err != nil {
		return err
	}
	if filepath.Ext(c.config) == ".json" {
		return fmt.Errorf("%s is JSON, and additions go with a Caddyfile: edit it, and run honeyant gateway reload", c.config)
	}
	if c.config == dist.GatewayConfig && c.control == serviceControl {
		c.service = service(dist.Manager())
	}
	return c.service.check(c.adds)
}

// running returns the process of the gateway, or 0. It refuses one that would not see the change.
func (c *change) running(ctx context.Context) (pid int, err error) {
	s, err := c.client().Status(ctx)
	if errors.Is(err, control.ErrNone) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if s.Config == (server.Source{}).Name() {
		return 0, command.Usagef("the running gateway takes its sites from the flags of `run`. End it with `honeyant gateway stop`, and repeat those flags with `add`")
	}
	if !filepath.IsAbs(s.Config) {
		s.Config = filepath.Join(proc.Of(s.PID).WorkingDir(), s.Config)
	}
	if filepath.Clean(s.Config) != c.config {
		return 0, command.Usagef("the running gateway reads %s: name that with --config, or stop it", s.Config)
	}
	if s.Version != version.Text() {
		return 0, command.Usagef("the running gateway has version %s, and this program %s. First run: honeyant gateway upgrade", s.Version, version.Text())
	}
	return s.PID, nil
}

func (c *change) reload(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	_, err := c.client().Reload(ctx)
	return err
}

// try makes the gateway serve the proposal. undo takes it back, once the proposal is withdrawn.
func (c *change) try(ctx context.Context, stored, next []server.Addition) (undo func() error, err error) {
	undo = func() error { return nil }
	if c.pid != 0 {
		// Also before a restart: a refused reload costs the running sites nothing.
		if err := c.reload(ctx); err != nil {
			return undo, err
		}
		undo = func() error { return c.reload(ctx) }
	}
	switch {
	case len(c.adds) == 0, c.service == "" && c.pid != 0:
		return undo, nil
	case c.service == "":
		_, err := server.Validate(server.Source{File: c.config})
		return undo, err
	}
	back := undo
	undo = func() error { return errors.Join(c.service.install(ctx, stored), back()) }
	if err := c.service.install(ctx, next); err != nil {
		return undo, err
	}
	switch {
	case c.pid == 0:
		back = func() error { return c.service.do(ctx, "stop") }
	case c.service.confines(c.pid, c.adds):
		fmt.Fprintln(os.Stderr, "Restarting the gateway, because its service needs more rights.")
		back = func() error { return c.service.start(ctx) }
	default:
		return undo, nil
	}
	if err := c.service.start(ctx); err != nil {
		return undo, err
	}
	pid, err := c.running(ctx) // a person's unit may name another file
	if err == nil && pid == 0 {
		err = fmt.Errorf("the service has started, but no gateway answers in %s", c.control)
	}
	return undo, err
}

// settle makes the service fit what is stored.
func (c *change) settle(ctx context.Context, stored []server.Addition) (state string, err error) {
	switch adding := len(c.adds) > 0; {
	case c.service == "" && !adding:
	case c.service == "" && c.pid == 0:
		state = "It is stored, but no gateway runs. Start it: honeyant gateway run --config " + c.config
	case c.service == "":
		state = "The gateway serves it now, and whenever it runs with --config " + c.config
	case adding:
		state, err = "The gateway serves it now and after reboots.", c.service.do(ctx, "enable")
	case len(stored) > 0 || exists(c.config) || servesColony():
		err = c.service.install(ctx, stored)
	default:
		state = "Nothing is left to serve, so the gateway is stopped."
		err = errors.Join(c.service.install(ctx, nil), c.service.do(ctx, "disable"), c.service.do(ctx, "stop"))
	}
	if err != nil {
		return "", fmt.Errorf("the change is stored, but the service was not set up for it: %w", err)
	}
	return state, nil
}
