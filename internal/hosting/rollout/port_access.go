// A command that reads PORT needs no number from a person, and no stranger should reach that port.
//
// Invariant: a new port is closed, and one of an older release changes only when a person asks.

package rollout

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/failover"
	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/records/registry"
	"github.com/honeyant/honeyant/internal/util/feature"
)

// The colony's choices, and their service addresses, lie apart from the usual servers' ports and
// from those of outgoing connections.
const firstFreePort, freePorts = 10300, 700

// ports decides on the port of an application's next release.
type ports struct{ app *Application }

func (p ports) choose(ctx context.Context, s *hosting.AppSpec, r *source.Request) (err error) {
	a := p.app
	if s.Kind == hosting.CommandApp && s.Port == 0 && len(s.Sites) > 0 {
		s.Port, err = p.free(ctx)
		if err != nil {
			return err
		}
		a.notice("The command must listen on the port in the variable PORT, which is %d. If the command uses a fixed port, add --port.", s.Port)
	}
	closable := s.Kind == hosting.CommandApp && s.Port != 0 || s.Kind == hosting.ComposeApp && len(s.Sites) > 0
	isNew := a.Current == nil || a.Current.Spec.Port == 0
	switch {
	case !closable && r.OpenPort != nil:
		return refusal("--open-port is for a command with --site or --port, or a Compose project with --site")
	case !closable:
		s.PortAccess = ""
	case r.OpenPort != nil:
		s.PortAccess = hosting.PortClosed
		if *r.OpenPort {
			s.PortAccess = hosting.PortOpened
		}
		return a.needLevel(feature.ClosedPorts, "--open-port")
	case isNew && a.Level >= feature.ClosedPorts:
		s.PortAccess = hosting.PortClosed
		p.tellOfClosed(s)
	}
	return nil
}

func (p ports) tellOfClosed(s *hosting.AppSpec) {
	if len(s.Sites) == 0 {
		address := hosting.Service{Port: s.Port}.LocalAddress()
		p.app.notice("The colony's machines reach the port %d at %s. To let others connect to it, add --open-port.", s.Port, address)
	}
}

// free begins at a place that the name decides, so two deploys at once rarely choose the same.
func (p ports) free(ctx context.Context) (int, error) {
	services, err := registry.ListJSON[hosting.Service](ctx, p.app.registry(), registry.Services)
	if err != nil {
		return 0, err
	}
	begin := int(crc32.ChecksumIEEE([]byte(p.app.App.Name)) % freePorts)
	for i := range freePorts {
		tried := hosting.Service{Port: firstFreePort + (begin+i)%freePorts}
		if !slices.ContainsFunc(services, tried.SharesPort) && failover.CheckFree(tried.Port) == nil {
			return tried.Port, nil
		}
	}
	return 0, refusal("the colony has found no free port; name one with --port")
}

// ClosePort makes a release live that differs from the present one only in its closed port.
func ClosePort(ctx context.Context, a *Application) error {
	if err := cmp.Or(a.needLive(), a.needLevel(feature.ClosedPorts, "a closed port")); err != nil {
		return err
	}
	next := &hosting.ReleaseRecord{Note: "closed port", Files: a.Current.Files, Spec: a.present(), Env: a.Current.Env}
	next.Spec.PortAccess = hosting.PortClosed
	out, err := a.Try(ctx, next, changes.Request{})
	if err == nil && !changes.Works(out.Change) {
		return errors.New(changes.Explain(out.Change))
	}
	return err
}
