// This file chooses an application's port and who may reach it. A port is opened, or a caller
// admitted, only if a person asks.

package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// The colony's choices, and their service addresses, lie apart from the usual servers' ports and
// from those of outgoing connections.
const firstFreePort, freePorts = 10300, 700

// ErrLoginSkipped refuses a login beside a bare --open-port.
var ErrLoginSkipped = errors.New("a bare --open-port opens every port, also the one behind the site, so others could skip its login. " +
	"Name the ports that anybody may reach, as in --open-port=25,465, or give --open-port=false")

// ports decides on the port of an application's next release.
type ports struct{ app *Application }

func (p ports) choose(ctx context.Context, s *spec.AppSpec, r *source.Request) (err error) {
	a := p.app
	if s.Kind == spec.CommandApp && s.Port == 0 && len(s.Sites) > 0 {
		s.Port, err = p.free(ctx)
		if err != nil {
			return err
		}
		if s.Copies == 0 {
			a.notice("The command must listen on the port in the variable PORT, which is %d. If the command uses a fixed port, add --port.", s.Port)
		}
	}
	if !hasService(s.Kind) && (r.OpenPort != nil || len(r.AllowFrom) > 0) {
		return refusal("--open-port and --allow-from are for a command or a Compose project")
	}
	if err := cmp.Or(p.chooseOpening(s, r), p.chooseCallers(ctx, s, r)); err != nil {
		return err
	}
	if err := p.checkLogin(s); err != nil {
		return err
	}
	a.Ports = ReachablePorts{}
	if s.Kind == spec.CommandApp && len(s.Sites) == 0 {
		a.Ports = a.Ports.withPort(s.Port, s.Opening())
	}
	return nil
}

func (p ports) chooseOpening(s *spec.AppSpec, r *source.Request) error {
	a := p.app
	isNew := a.Current == nil || a.Current.Spec.Port == 0
	hasPort := s.Kind == spec.CommandApp && s.Port != 0 || s.Kind == spec.ComposeApp && len(s.Sites) > 0
	switch {
	case r.OpenPort == nil && isNew && hasPort:
		s.PortAccess = cmp.Or(s.PortAccess, spec.PortClosed)
	case r.OpenPort == nil:
	case len(r.OpenPorts) > 0:
		named, err := spec.ParsePortList(r.OpenPorts.String())
		if err != nil {
			return refusal("--open-port: %w", err)
		}
		s.PortAccess, s.OpenPorts = spec.PortClosed, named
		return a.needLevel(feature.NamedPorts, "--open-port with a list")
	case *r.OpenPort:
		s.PortAccess, s.OpenPorts = spec.PortOpened, nil
	case s.Opening().Flag() != "":
		s.PortAccess, s.OpenPorts = spec.PortClosed, nil
	}
	return nil
}

// checkLogin refuses a login beside a bare --open-port, unless the application has both already.
func (p ports) checkLogin(s *spec.AppSpec) error {
	a := p.app
	isSkipped := func(s *spec.AppSpec) bool { return s.Opening().All && len(s.Options.Login) > 0 }
	switch {
	case !isSkipped(s):
	case a.Level < feature.NamedPorts || a.Current != nil && isSkipped(&a.Current.Spec): // below that level no port can be named
		a.notice("With --open-port, others can skip the login. To end that, deploy with --open-port=false.")
	default:
		return refusal("%w", ErrLoginSkipped)
	}
	return nil
}

// chooseCallers lets a new login hold against neighbours, which the upgrade may have admitted.
func (p ports) chooseCallers(ctx context.Context, s *spec.AppSpec, r *source.Request) error {
	a, before := p.app, s.AllowFrom
	if len(r.AllowFrom) == 0 {
		isNewLogin := len(s.Options.Login) > 0 && a.Current != nil && len(a.Current.Spec.Options.Login) == 0
		if isNewLogin && slices.Contains(before, spec.AllCallers) {
			s.AllowFrom = nil
			a.notice("The login ends --allow-from all, with which other applications would skip it. To admit one, add --allow-from APP.")
		}
		return nil
	}
	named, err := spec.CleanCallers(r.AllowFrom, a.Mount)
	if err != nil {
		return refusal("%w", err)
	}
	if err := a.needLevel(feature.NamedPorts, "--allow-from"); err != nil {
		return err
	}
	s.AllowFrom = named
	notes, err := CheckCallers(ctx, a.registry(), before, named)
	a.Notices = append(a.Notices, notes...)
	return err
}

// CheckCallers returns warnings about a new value of --allow-from. A caller may come later.
func CheckCallers(ctx context.Context, colony registry.Client, before, named []string) (notes []string, _ error) {
	n, err := spec.LoadNeighbours(ctx, colony.List)
	if err != nil {
		return nil, err
	}
	if unknown := slices.DeleteFunc(slices.Clone(named), n.Knows); len(unknown) > 0 {
		notes = append(notes, fmt.Sprintf("--allow-from names %s, which the colony does not have yet.", spec.Listed(unknown)))
	}
	stays := func(name string) bool { return name == spec.AllCallers || slices.Contains(named, name) }
	if lost := slices.DeleteFunc(slices.Clone(before), stays); len(lost) > 0 && len(named) > 0 && named[0] != spec.AllCallers {
		notes = append(notes, fmt.Sprintf("--allow-from replaces the whole list, so it drops %s.", spec.Listed(lost)))
	}
	return notes, nil
}

// free begins at a place that the name decides, so two deploys at once rarely choose the same.
func (p ports) free(ctx context.Context) (int, error) {
	services, err := registry.ListJSON[spec.Service](ctx, p.app.registry(), registry.Services)
	if err != nil {
		return 0, err
	}
	begin := int(crc32.ChecksumIEEE([]byte(p.app.App.Name)) % freePorts)
	for i := range freePorts {
		tried := spec.Service{Port: firstFreePort + (begin+i)%freePorts}
		if !slices.ContainsFunc(services, tried.SharesPort) && failover.CheckFree(tried.Port) == nil {
			return tried.Port, nil
		}
	}
	return 0, refusal("the colony has found no free port; name one with --port")
}

// RestartWithCallers stores the callers in the live release, and restarts that. A new release would
// become the step that the next rollback undoes. The change stays even if the restart fails.
func RestartWithCallers(ctx context.Context, a *Application, callers []string) (spec.Change, error) {
	if err := a.needLive(); err != nil {
		return spec.Change{}, err
	}
	if err := checkCopyIsEmpty(ctx, a); err != nil {
		return spec.Change{}, err
	}
	a.Current.Spec.AllowFrom = callers
	return restartRevised(ctx, a)
}

func restartRevised(ctx context.Context, a *Application) (spec.Change, error) {
	if err := a.store(ctx, a.Current); err != nil {
		return spec.Change{}, err
	}
	named := a.Live.Release
	named.Restarts++
	out, err := a.run(ctx, a.Current, named, controller.Request{Keep: true})
	return out.Change, err
}
