// This file closes the ports of services from older releases, whose runners keep them open until a
// restart. A service loses its unnamed callers only if they could bypass a login or a denial of its
// sites.

package convert

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/internal/shell"
)

var portsStep = Step{Name: spec.PortsStep, Find: findPorts, Do: closePorts}

// isCalled reports whether a neighbour has anything to connect to.
func isCalled(s *spec.Service) bool {
	return s.Port != 0 || len(s.Command) > 0 && compose.Of(s.Path, s.Command).Docker
}

func hasPortsToClose(s *spec.Service) bool {
	return s.Recipe == "" && !s.Opening().All && (isCalled(s) || s.HasOwnUser())
}

func findPorts(ctx context.Context, c Colony) (items []Item, _ error) {
	n, err := spec.LoadNeighbours(ctx, c.Registry().List)
	if err != nil {
		return nil, err
	}
	for _, s := range n.Services {
		if !hasPortsToClose(&s) && !s.Release.Paused {
			continue
		}
		item, err := describePorts(ctx, c, n, &s)
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	return items, nil
}

func describePorts(ctx context.Context, c Colony, n *spec.Neighbours, s *spec.Service) (item Item, err error) {
	item.Subject = s.Path
	who, command := "The service "+c.Mount+s.Path, "honeyant service add "+shell.Word(c.Mount+s.Path)
	var ports deploy.ReachablePorts
	if app := s.Release.App; app == "" {
		ports = deploy.ServicePorts(c.Mount+s.Path, s)
	} else {
		who, command = "The application "+app, "honeyant deploy DIR --name "+app
		ports, err = c.AppPorts(ctx, s)
	}
	var sitePort string
	if slices.ContainsFunc(n.Sites, func(site spec.Site) bool { return s.Release.App != "" && site.Release.App == s.Release.App }) {
		sitePort = fmt.Sprint(s.Port)
	}
	// To name the number of a project's site would open that too, which no release has done.
	ports.Closed = slices.DeleteFunc(ports.Closed, func(port string) bool { return port == sitePort })
	if s.Release.App != "" && s.HasOwnUser() && s.Port != 0 && s.PortAccess != spec.PortClosed {
		ports.Closed = spec.PortList{fmt.Sprint(s.Port)}
	}
	var losses, flags []string
	if len(ports.Closed) > 0 {
		losses = append(losses, fmt.Sprintf("closes to other machines at %s", spec.Listed(ports.Closed)))
		flags = append(flags, s.Opening().With(ports.Closed).Flag())
	} else if ports.Unknown || s.HasOwnUser() {
		losses = append(losses, "closes to other machines at any further port at which it listens")
		flags = append(flags, "--open-port=PORT")
	}
	if isCalled(s) && !s.AdmitsAll() && !n.KeepsCallers(*s) {
		losses = append(losses, "refuses each application that calls it, which could skip the login or denial of its site")
		flags = append(flags, "--allow-from APP")
	}
	if len(losses) == 0 {
		return item, err
	}
	item.Text, item.Keep = who+" "+strings.Join(losses, ", and ")+".", command+" "+strings.Join(flags, "\n"+command+" ")
	for _, site := range n.Sites {
		if site.DialsPort(ports.Closed) {
			item.Text += fmt.Sprintf(" If %s leads to it, give that site --follow %s instead of --to.", site.Name, shell.Word(c.Mount+s.Path))
		}
	}
	return item, err
}

// closePorts keeps its change whatever comes of the restart. Taking it back would lose the callers.
func closePorts(ctx context.Context, c Colony, dir string) (string, error) {
	app, isApp := strings.CutPrefix(dir, spec.AppsDir+"/")
	s, callers, err := nextCallers(ctx, c, dir)
	switch {
	case err != nil:
		return "", err
	case isApp && (s == nil || s.Release.App != ""): // a pause may have taken its service away
		return c.withApp(ctx, app, func(a *deploy.Application) (string, error) {
			s, callers, err := nextCallers(ctx, c, dir)
			if err != nil || s == nil {
				return "", err
			}
			change, err := deploy.RestartWithCallers(ctx, a, callers)
			return portsOutcome("The application "+app, callers, change), err
		})
	case s == nil:
		return "", nil
	}
	request := controller.Request{Restart: []string{dir}, Keep: true}
	if !slices.Equal(s.AllowFrom, callers) {
		s.AllowFrom = callers
		request = controller.Request{Services: []spec.Service{*s}, Keep: true}
	}
	change, err := c.Changes.Try(ctx, request)
	return portsOutcome("The service "+c.Mount+dir, callers, change), err
}

// nextCallers returns a nil service if there is nothing to do.
func nextCallers(ctx context.Context, c Colony, dir string) (_ *spec.Service, callers []string, _ error) {
	n, err := spec.LoadNeighbours(ctx, c.Registry().List)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range n.Services {
		switch {
		case s.Path != dir || !hasPortsToClose(&s):
		case isCalled(&s) && n.KeepsCallers(s):
			return &s, []string{spec.AllCallers}, nil
		default:
			return &s, s.AllowFrom, nil
		}
	}
	return nil, nil, nil
}

func portsOutcome(who string, callers []string, change spec.Change) string {
	text := who + " has restarted with closed ports."
	if !controller.Works(change) {
		text = who + " has closed ports, and does not run: " + controller.Explain(change)
	}
	if slices.Contains(callers, spec.AllCallers) {
		text += " It keeps its callers, by --allow-from all."
	}
	return text
}
