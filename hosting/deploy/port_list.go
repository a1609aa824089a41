// This file lists the ports that stay closed, for a person to read. The machines close ports by
// what Compose and the kernel show them, and not by these lists.

package deploy

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// ReachablePorts has the ports that other machines could reach, apart from that of a site.
type ReachablePorts struct {
	Open, Closed spec.PortList
	// Unknown means that its containers may have more, such as on the machine's own network.
	Unknown bool

	opening spec.Opening
	idle    spec.PortList // the named ports that open nothing
}

func surveyProject(project *source.ComposeProject, ports []source.ComposePort, open spec.Opening) ReachablePorts {
	var opened, closed []spec.PortRange
	unknown := project.Partial || project.UsesHostNetwork()
	isSure := !unknown
	for _, p := range ports {
		r, known := p.Outside()
		isSure = isSure && known
		switch {
		case !known || p.IsLocal():
		case p.IsNamedIn(open):
			opened = append(opened, r)
		default:
			closed = append(closed, r)
		}
	}
	v := ReachablePorts{Open: spec.JoinPorts(opened), Closed: spec.JoinPorts(closed), Unknown: unknown, opening: open}
	for _, named := range open.Ports.Ranges() {
		if isSure && !slices.ContainsFunc(opened, spec.Opening{Ports: spec.PortList{named.String()}}.Covers) {
			v.idle = append(v.idle, named.String())
		}
	}
	return v
}

// withSite lets a person name the port of the project's site too.
func (v ReachablePorts) withSite(port int) ReachablePorts {
	v.idle = slices.DeleteFunc(v.idle, func(named string) bool { return spec.Opening{Ports: spec.PortList{named}}.Has(port) })
	return v
}

// withPort adds the port of a service that has no site.
func (v ReachablePorts) withPort(port int, open spec.Opening) ReachablePorts {
	v.opening = open
	if port != 0 && !open.Has(port) {
		v.Closed = spec.Opening{Ports: v.Closed}.With(spec.PortList{fmt.Sprint(port)}).Ports
	}
	return v
}

// ServicePorts surveys a service of `service add`, whose directory is dir on this machine.
func ServicePorts(dir string, s *spec.Service) ReachablePorts {
	line := compose.Parse(dir, s.Command)
	if line == nil {
		return ReachablePorts{}.withPort(s.Port, s.Opening())
	}
	project, err := line.Skim()
	if err != nil {
		return ReachablePorts{Unknown: true}.withPort(s.Port, s.Opening())
	}
	v := surveyProject(project, project.Entries(), s.Opening())
	if v.Unknown {
		return v.withPort(s.Port, s.Opening())
	}
	return v.withSite(s.Port)
}

// AppPorts surveys the live release of an application, by the files in its directory.
func (c *Colony) AppPorts(ctx context.Context, s *spec.Service) (ReachablePorts, error) {
	r, err := spec.LoadRelease(ctx, c.registry(), s.Release.App, s.Release.Number)
	if err != nil || r.Spec.Kind != spec.ComposeApp || r.Spec.Dockerfile {
		return ReachablePorts{}, err
	}
	dir := c.Mount + s.Path
	dotEnv, _ := os.ReadFile(filepath.Join(dir, source.EnvFile)) // it is optional
	project, err := source.SkimCompose(dir, dotenv.Skim(dotEnv, r.Env))
	if err != nil {
		return ReachablePorts{Unknown: true}, nil
	}
	ports := project.Entries()
	if len(r.Spec.Sites) > 0 {
		_, ports, err = project.PublishedPort(r.App, r.Spec.Port)
	}
	v := surveyProject(project, ports, s.Opening())
	v.Unknown = v.Unknown || err != nil
	return v, nil
}

// ClosedLine says which named ports open nothing, which ports stay closed, and how to open them. It
// is "" if there are none.
func (v ReachablePorts) ClosedLine() string {
	open, closed := v.opening, slices.Clone(v.Closed)
	if v.Unknown && !open.All {
		closed = append(closed, "any other port of its containers")
	}
	var sentences []string
	if len(v.idle) > 0 {
		sentences = append(sentences, fmt.Sprintf("--open-port names %s, which the Compose file does not publish to other machines.", spec.Listed(v.idle)))
	}
	if len(closed) > 0 {
		named := slices.DeleteFunc(slices.Clone(open.Ports), func(port string) bool { return slices.Contains(v.idle, port) })
		named = append(named, "PORT") // a ready list would invite opening the database too
		sentences = append(sentences, fmt.Sprintf("Closed to other machines: %s. To open one: --open-port=%s", spec.Listed(closed), named))
	}
	return strings.Join(sentences, " ")
}
