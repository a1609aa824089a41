// This file lists a service's containers and their mounts. It does not wake a stopped engine for a
// command that does not use Docker.

package compose

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var anonymousName = lazyregexp.New(`^[0-9a-f]{64}$`)

// Container is one of a Project.
type Container struct {
	ID      string
	State   string
	Created int64 // in Unix time
	Labels  map[string]string
	Ports   []struct{ PublicPort int }
	Mounts  []ContainerMount
}

// ContainerMount is a Mount as the engine has made it.
type ContainerMount struct {
	Type, Name, Driver, Source, Destination string
	RW                                      bool
}

// Service returns its name in the project's file.
func (c *Container) Service() string { return c.Labels["com.docker.compose.service"] }

// Publishes reports whether a port of the machine leads to it.
func (c *Container) Publishes(port int) bool {
	return port != 0 && slices.Contains(c.Ports, struct{ PublicPort int }{port})
}

func (c *Container) target(verb string) string {
	return "/containers/" + url.PathEscape(c.ID) + "/" + verb
}

// engineless reports whether there is no engine to ask.
func (p Project) engineless() bool {
	_, named := engineAddress()
	_, absent := os.Stat(enginePID) // a call would make systemd start a stopped engine
	return p.Dir == "" || !p.Docker && !named && absent != nil
}

// Containers lists the stopped ones too, but not those of `docker compose run`.
func (p Project) Containers(ctx context.Context) ([]Container, error) {
	if p.engineless() {
		return nil, nil
	}
	all, err := p.all(ctx)
	return slices.DeleteFunc(all, func(c Container) bool { return c.Labels["com.docker.compose.oneoff"] == "True" }), err
}

func (p Project) all(ctx context.Context) (all []Container, _ error) {
	err := ask(ctx, http.MethodGet, listTarget, &all)
	return slices.DeleteFunc(all, func(c Container) bool { return !p.has(c.Labels) }), err
}

// Stores returns the places on this machine that the containers have mounted for writing.
func (p Project) Stores(ctx context.Context) (all []Store, _ error) {
	containers, err := p.Containers(ctx)
	for _, c := range containers {
		for _, m := range c.Mounts {
			if m.RW && m.Type == "bind" {
				all = append(all, Store{Path: m.Source})
			}
			if !m.RW || m.Type != "volume" || m.Driver != "local" {
				continue
			}
			v, err := FindVolume(ctx, m.Name)
			switch {
			case err != nil:
				return nil, err
			case v == nil:
			case v.Bound() != "":
				all = append(all, Store{Path: v.Bound()})
			case anonymousName.MatchString(v.Name):
				all = append(all, Store{Volume: Anonymous(c.Service(), m.Destination), Name: v.Name, Path: v.Mountpoint})
			case v.Plain() || strings.HasPrefix(v.Options["device"], "/dev/"):
				all = append(all, Store{Volume: cmp.Or(v.Labels["com.docker.compose.volume"], v.Name), Name: v.Name, Path: v.Mountpoint})
			}
		}
	}
	return all, err
}

// Do applies one of the engine's verbs, such as "pause".
func (c *Container) Do(ctx context.Context, verb string) error {
	return ask(ctx, http.MethodPost, c.target(verb), nil)
}

// Export copies a directory of the container into one of the machine. `docker cp` would lose the
// owners.
func (c *Container) Export(ctx context.Context, dir, into string) error {
	resp, err := request(ctx, http.MethodGet, c.target("archive?path="+url.QueryEscape(dir)), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	tar := exec.CommandContext(ctx, "tar", "--numeric-owner", "-xpf", "-", "-C", into)
	tar.Stdin = resp.Body
	out, err := tar.CombinedOutput()
	if err != nil {
		return fmt.Errorf("tar: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}
