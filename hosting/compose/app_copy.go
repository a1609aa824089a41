// This file lets two releases of a lone Dockerfile run on one machine. Each copy is a project of
// its own. They share the application's network, since an engine has addresses for only a few.

package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// NameOf returns the project in which a release runs. No application's name has an underscore.
func NameOf(r spec.Release) string {
	if !r.InCopies() {
		return source.ComposeName(r.App)
	}
	return fmt.Sprintf("%s_%d_%d", source.ComposeName(r.App), r.Number, r.Restarts)
}

// OfCopy leaves the containers of other releases out, if this one runs in copies.
func (p Project) OfCopy(r spec.Release) Project {
	if r.InCopies() {
		p.Only = NameOf(r)
	}
	return p
}

// Retired returns the projects of an application's other releases whose containers have all ended.
func (p Project) Retired(ctx context.Context, own spec.Release) (retired []Project, _ error) {
	all, err := p.Containers(ctx)
	ended := map[string]bool{}
	for _, c := range all {
		name := c.Labels[nameLabel]
		others, isKnown := ended[name]
		ended[name] = (others || !isKnown) && (c.State == "exited" || c.State == "dead")
	}
	for name, hasEnded := range ended {
		if app, _, _ := strings.Cut(name, "_"); hasEnded && app == source.ComposeName(own.App) && name != NameOf(own) {
			p.Only = name
			retired = append(retired, p)
		}
	}
	return retired, err
}

// KeptPort returns the port of the machine for which a container has been made, or 0. Compose would
// replace that container for any other.
func (p Project) KeptPort(ctx context.Context) (int, error) {
	bindings, err := p.bindings(ctx)
	for _, b := range bindings {
		if r, known := spec.ParsePortRange(b.HostPort); known {
			return int(r.First), nil
		}
	}
	return 0, err
}

func networkOf(app string) string { return source.ComposeName(app) + "_default" }

// ProvideNetwork makes the one that Compose would make for the application without copies.
func ProvideNetwork(ctx context.Context, app string) error {
	isThere := func() bool { return ask(ctx, http.MethodGet, "/networks/"+url.PathEscape(networkOf(app)), nil) == nil }
	if isThere() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	labels := map[string]string{nameLabel: source.ComposeName(app), "com.docker.compose.network": "default"}
	body, _ := json.Marshal(map[string]any{"Name": networkOf(app), "CheckDuplicate": true, "Labels": labels}) // plain values
	resp, err := request(ctx, http.MethodPost, "/networks/create", body)
	switch {
	case err == nil:
		return resp.Body.Close()
	case isThere(): // the other copy has made it
		return nil
	}
	return fmt.Errorf("cannot make the network %s: %w", networkOf(app), err)
}

// joinNetwork makes a printed project use that of ProvideNetwork.
func joinNetwork(project *yaml.Node, app string) error {
	var networks yaml.Node
	err := networks.Encode(map[string]any{"default": map[string]any{"name": networkOf(app), "external": true}})
	set(project, "networks", &networks)
	return err
}

// IsServerImage reports whether a name is that of a well-known database, cache or queue.
func IsServerImage(name string) bool { return serverImage.MatchString(name) }
