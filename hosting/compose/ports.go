// This file binds a project's ports to 127.0.0.1 in the output of `config`, since Docker bypasses
// firewalls and an override can only add ports. Entries that are local or opened on purpose stay as
// they are, so Compose replaces no container for them.

package compose

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// closePorts reports whether it has changed the service.
func closePorts(printed *source.ComposeProject, service *yaml.Node, open spec.Opening) (changed bool) {
	entries := field(service, "ports").Content
	ports := &yaml.Node{Kind: yaml.SequenceNode}
	var local []string // a port may be there for both IPv4 and IPv6
	for _, n := range entries {
		if p := portOf(printed, n); p.IsLocal() {
			local = append(local, p.Entry(p.Host))
		}
	}
	for _, n := range entries {
		p := portOf(printed, n)
		if p.IsLocal() || p.IsNamedIn(open) {
			ports.Content = append(ports.Content, n)
			continue
		}
		changed = true
		if entry := p.Entry(source.Loopback); !slices.Contains(local, entry) {
			local = append(local, entry)
			ports.Content = append(ports.Content, quoted(entry))
		}
	}
	if changed {
		set(service, "ports", ports)
	}
	return changed
}

func portOf(printed *source.ComposeProject, n *yaml.Node) source.ComposePort {
	var entry any
	_ = n.Decode(&entry) // ParseCompose has done that
	return printed.Port("", entry)
}

// closedFile is the one file of the project in dir, if that has ports to close. Tests replace it.
var closedFile = func(dir string) string {
	return fmt.Sprintf("/run/honeyant-project-%.10x.yaml", sha256.Sum256([]byte(dir)))
}

// Skim reads the line's files without Compose, which a machine may lack.
func (l *Line) Skim() (*source.ComposeProject, error) {
	files := slices.Concat(values(l.flags, "-f"), values(l.flags, "--file"), l.impliedFiles(false))
	if len(files) == 0 {
		return nil, fmt.Errorf("%s has no compose.yaml", l.Dir)
	}
	for i, file := range files {
		files[i] = l.absolute(file)
	}
	text, _ := os.ReadFile(l.home(files[0]) + "/" + source.EnvFile) // it is optional
	return source.SkimCompose("/", dotenv.Skim(text, map[string]string{"COMPOSE_FILE": strings.Join(files, ":"), "COMPOSE_PATH_SEPARATOR": ":"}))
}

// Closed is Read for a project that is about to start. It also returns the line that publishes only
// the open ports, which is l if the files publish no others.
func (l *Line) Closed(ctx context.Context, open spec.Opening) (*Line, *Config, error) {
	text, err := l.print(ctx)
	if err != nil {
		return nil, nil, err
	}
	config, err := l.decode(text)
	if err != nil {
		return nil, nil, err
	}
	whole, err := l.withNamedServices(ctx, config, text)
	if err != nil {
		return nil, nil, err
	}
	closed, err := closeAll(whole, open)
	if err != nil || closed == nil {
		return l, config, err
	}
	file := closedFile(l.Dir)
	err = writeSecret(file, closed)
	if err == nil && l.User != nil {
		err = os.Chown(file, int(l.User.Uid), -1)
	}
	if err != nil {
		return nil, nil, err
	}
	next := l.from(file, config)
	config, err = l.decode(closed) // its sum tells that containers will be replaced
	return next, config, err
}

// withNamedServices prints all profiles if the line may name a service. Compose 2 starts such a
// service whatever its profile is, but leaves it out of `config`.
func (l *Line) withNamedServices(ctx context.Context, c *Config, text []byte) ([]byte, error) {
	isUnknown := func(arg string) bool { return !strings.HasPrefix(arg, "-") && c.Services[arg] == nil }
	if c.First || !slices.ContainsFunc(l.up, isUnknown) {
		return text, nil
	}
	all := *l
	all.flags = slices.Concat(l.flags, []string{"--profile", "*"})
	return all.print(ctx)
}

// closeAll returns nil if no port is to be closed.
func closeAll(text []byte, open spec.Opening) ([]byte, error) {
	var file yaml.Node
	if err := yaml.Unmarshal(text, &file); err != nil || len(file.Content) == 0 {
		return nil, errors.Join(errors.New("Compose has printed no project"), err)
	}
	spellOut(&file)
	printed, err := source.ParseCompose(text, nil)
	if err != nil {
		return nil, err
	}
	var changed bool
	for entry := range slices.Chunk(field(file.Content[0], "services").Content, 2) {
		set(entry[1], "env_file", nil) // its values are in the environment by now
		changed = closePorts(printed, entry[1], open) || changed
	}
	if !changed {
		return nil, nil
	}
	return yaml.Marshal(&file)
}

// from returns the line with one file instead of its own, and the same name and directory.
func (l *Line) from(file string, c *Config) *Line {
	first := l.firstFile()
	next := *l
	next.flags = nil
	if implied := l.impliedFiles(c.First); len(implied) > 0 {
		first = implied[0]
		next.flags = l.keptEnvFile(first)
	}
	for i := 0; i < len(l.flags); i++ {
		name, _, hasValue := strings.Cut(l.flags[i], "=")
		switch {
		case slices.Contains([]string{"-f", "--file", "-p", "--project-name", "--project-directory"}, name):
			if !hasValue {
				i++
			}
		case !strings.HasPrefix(name, "-f") && !strings.HasPrefix(name, "-p"): // else its value is attached
			next.flags = append(next.flags, l.flags[i])
		}
	}
	next.flags = append(next.flags, "-p", c.Name, "--project-directory", l.home(first), "-f", file)
	return &next
}

// OuterPorts returns those that the project's containers publish to other machines, also the
// stopped ones. They are named as in --open-port.
func (p Project) OuterPorts(ctx context.Context) (spec.PortList, error) {
	bindings, err := p.bindings(ctx)
	if err != nil {
		return nil, err
	}
	var all []spec.PortRange
	for _, b := range bindings {
		r, known := spec.ParsePortRange(cmp.Or(b.HostPort, b.target))
		if known && !(source.ComposePort{Host: b.HostIP}).IsLocal() {
			all = append(all, r)
		}
	}
	return spec.JoinPorts(all), nil
}

// binding is a port that a container was made to publish.
type binding struct{ HostIP, HostPort, target string }

func (p Project) bindings(ctx context.Context) (all []binding, _ error) {
	type details struct {
		HostConfig struct{ PortBindings map[string][]binding }
	}
	containers, err := p.Containers(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range containers {
		found, err := inspect[details](ctx, c.target("json"))
		if err != nil {
			return nil, err
		}
		for inner, bindings := range cmp.Or(found, &details{}).HostConfig.PortBindings {
			for _, b := range bindings {
				b.target, _, _ = strings.Cut(inner, "/")
				all = append(all, b)
			}
		}
	}
	return all, nil
}
