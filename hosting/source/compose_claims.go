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
	from, isReadOnly := p.bound(entry)
	if isReadOnly || !path.IsAbs(from) || IsMachinePath(from) {
		return ""
	}
	return from
}

// IsMachinePath reports whether an absolute path is one that holds no application's data.
func IsMachinePath(name string) bool { return spec.KeyWithin(name, machinePaths...) }

// bound returns the path of a bind mount as the file has it, or "" for any other mount.
func (p *ComposeProject) bound(entry any) (from string, isReadOnly bool) {
	parts := strings.Split(p.expand(entry), ":")
	from, isReadOnly = parts[0], len(parts) > 2 && slices.Contains(strings.Split(parts[2], ","), "ro")
	long, isLong := entry.(map[string]any)
	if isLong {
		from, isReadOnly = p.expand(long["source"]), p.expand(long["read_only"]) == "true"
	}
	isAnonymous := !isLong && len(parts) == 1
	if isAnonymous || from == "" || long["type"] != "bind" && !strings.ContainsAny(from[:1], "/.~") {
		return "", false
	}
	return path.Clean(from), isReadOnly
}

// PathUse is a path that a project names, and what it does with it.
type PathUse struct {
	Path      string
	IsWritten bool
	HasSecret bool // it is an env_file, or the file of a secret
}

// PathUses is for files that Compose has not printed, since its output lacks each env_file.
func (p *ComposeProject) PathUses() (all []PathUse) {
	p.each(func(_ string, s service) {
		for _, entry := range s.Volumes {
			if from, isReadOnly := p.bound(entry); from != "" {
				all = append(all, PathUse{Path: from, IsWritten: !isReadOnly})
			}
		}
	})
	for _, name := range p.EnvFiles() {
		all = append(all, PathUse{Path: name, HasSecret: true})
	}
	for _, text := range p.texts {
		var file struct {
			Secrets map[string]struct{ File string }
		}
		_ = yaml.Unmarshal(text, &file) // Compose refuses what has another form
		for _, secret := range file.Secrets {
			if name := p.expand(secret.File); name != "" {
				all = append(all, PathUse{Path: path.Clean(name), HasSecret: true})
			}
		}
	}
	return all
}

// Services returns the names of those that start.
func (p *ComposeProject) Services() (names []string) {
	p.each(func(name string, _ service) { names = append(names, name) })
	return slices.Compact(names)
}
