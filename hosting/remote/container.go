//go:build linux && !desk

// This file runs a command in one of a project's running containers. It marks the command's
// processes so that they can be found, since they outlive `docker exec`.

package remote

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func (e *entrance) enterContainer(ctx context.Context, s *spec.Service, c Command) error {
	all, err := compose.Of(e.mount+e.path, s.Command).OfCopy(s.Release).Containers(ctx)
	if err != nil {
		return err
	}
	id, err := chooseContainer(all, c.Container, s.Port)
	if err != nil {
		return err
	}
	if len(e.args) == 0 {
		e.args = anyShell
	}
	e.markContainer(c.Mark)
	line := []string{"docker", "exec", "--interactive", "--env", e.mark}
	if c.Terminal != nil {
		line = append(line, "--tty", "--env", "TERM")
	}
	e.args = slices.Concat(line, []string{id}, e.args)
	return nil
}

// markContainer also leads the command to the engine. An empty mark stands for a new one.
func (e *entrance) markContainer(mark string) {
	if engine, named := os.LookupEnv("DOCKER_HOST"); named {
		e.env["DOCKER_HOST"] = engine
	}
	e.mark = cmp.Or(mark, "HONEYANT_COMMAND="+rand.Text())
}

// chooseContainer returns the ID of the one with a name. Without a name it is the only one, or the
// one that publishes the port.
func chooseContainer(all []compose.Container, name string, port int) (string, error) {
	var names, ids []string
	for _, c := range all {
		if c.State != "running" {
			continue
		}
		if name == "" && c.Publishes(port) || name != "" && c.Service() == name {
			return c.ID, nil
		}
		names = append(names, c.Service())
		ids = append(ids, c.ID)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	switch {
	case len(names) == 0:
		return "", failure(honeyant.NotExist, "none of its containers runs now; see why with: honeyant app logs")
	case len(names) == 1 && name == "":
		return ids[0], nil
	}
	return "", failure(honeyant.Invalid, "choose one of its running containers with --container: %s", strings.Join(names, ", "))
}

// Marked returns the processes that began with a variable.
func Marked(mark string) []int {
	if mark == "" {
		return nil
	}
	all, _ := proc.All() // then none is known
	return slices.DeleteFunc(all, func(pid int) bool { return !slices.Contains(proc.Of(pid).Environment(), mark) })
}
