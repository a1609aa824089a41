// This file lists what a Compose project takes of a machine under a fixed name. Two projects with
// the same claim would share data or a network, or keep each other from starting.

package source

import (
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
)

// machinePaths hold no application's data.
var machinePaths = strings.Fields("/dev /proc /sys /run /var/run /etc/localtime /etc/timezone")

// resource is a volume or a network at the top of a file.
type resource struct {
	Name       string
	External   any
	DriverOpts struct{ Device string } `yaml:"driver_opts"`
}

// Claims returns them in words. published has the ports that keep their numbers.
func (p *ComposeProject) Claims(published []ComposePort) (all []string) {
	add := func(what, name string) {
		if name != "" {
			all = append(all, what+" "+name)
		}
	}
	for _, port := range published {
		add("the port", port.published)
	}
	if p.UsesHostNetwork() {
		add("the network", "host")
	}
	p.each(func(_ string, s service) {
		add("the container name", p.expand(s.ContainerName))
		for _, entry := range s.Volumes {
			add("the path", p.writtenPath(entry))
		}
	})
	for _, text := range p.texts {
		var file struct{ Volumes, Networks map[string]resource }
		_ = yaml.Unmarshal(text, &file) // Compose refuses what has another form
		for key, v := range file.Volumes {
			add("the volume", p.expand(v.fixedName(key)))
			add("the path", p.expand(v.DriverOpts.Device))
		}
		for key, n := range file.Networks {
			add("the network", p.expand(n.fixedName(key)))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (r resource) fixedName(key string) string {
	if r.Name == "" && r.External != nil && r.External != false {
		return key
	}
	return r.Name
}

// writtenPath returns the absolute path of a writable bind mount, or "".
func (p *ComposeProject) writtenPath(entry any) string {
	parts := strings.Split(p.expand(entry), ":")
	from, isReadOnly := parts[0], len(parts) > 2 && slices.Contains(strings.Split(parts[2], ","), "ro")
	long, isLong := entry.(map[string]any)
	if isLong {
		from, isReadOnly = p.expand(long["source"]), p.expand(long["read_only"]) == "true"
	}
	isAnonymous := !isLong && len(parts) == 1
	if isAnonymous || isReadOnly || !path.IsAbs(from) || spec.KeyWithin(from, machinePaths...) {
		return ""
	}
	return path.Clean(from)
}

// Services returns the names of those that start.
func (p *ComposeProject) Services() (names []string) {
	p.each(func(name string, _ service) { names = append(names, name) })
	return slices.Compact(names)
}
