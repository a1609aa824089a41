// This file writes the override that puts a project's volumes into the colony. They stay volumes,
// since the engine fills only those with the image's files and owner. Each gets a name of its own,
// so Compose never replaces an older volume.

package compose

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
)

// Store is a volume, or else a path of the machine, that containers mount.
type Store struct {
	Volume   string // its key in the file, or the result of Anonymous
	Name     string // of the volume in the engine, if that is known
	Path     string
	External bool // somebody else has made the volume
	ReadOnly bool // of a path
}

// Anonymous returns the key of a service's volume that has no name. It is a valid file name.
func Anonymous(service, target string) string {
	return url.QueryEscape(service) + "@" + url.QueryEscape(path.Clean(target))
}

// CutAnonymous is the inverse of Anonymous.
func CutAnonymous(key string) (service, target string, ok bool) {
	key, _ = url.QueryUnescape(key) // then it is empty
	return strings.Cut(key, "@")
}

// mounts returns a service's own mounts, with the implied ones.
func (c *Config) mounts(s *Service) []Mount {
	all := slices.Clone(s.Volumes)
	taken := c.targets(s)
	for _, target := range slices.Sorted(slices.Values(s.Implied)) {
		target = path.Join("/", target)
		if !slices.Contains(taken, target) {
			m := Mount{Type: "volume", Target: target}
			if s.Filled {
				m.Volume = map[string]any{"nocopy": true}
			}
			all = append(all, m)
			taken = append(taken, target)
		}
	}
	return all
}

// targets returns where the file gives a service a mount. Compose has refused cycles.
func (c *Config) targets(s *Service) (all []string) {
	for _, m := range s.Volumes {
		all = append(all, path.Clean(m.Target))
	}
	for _, tmpfs := range s.Tmpfs {
		all = append(all, path.Clean(referred(tmpfs)))
	}
	for _, from := range s.VolumesFrom {
		if other := c.Services[referred(from)]; other != nil {
			all = append(all, c.targets(other)...)
			for _, target := range other.Implied {
				all = append(all, path.Join("/", target))
			}
		}
	}
	return all
}

// Mounts reports whether the file gives a service a mount at a path.
func (c *Config) Mounts(s *Service, target string) bool { return slices.Contains(c.targets(s), target) }

// each visits the mounts that would lie on the machine, and can be redirected.
func (c *Config) each(visit func(service string, m Mount, s Store)) {
	for _, name := range slices.Sorted(maps.Keys(c.Services)) {
		service := c.Services[name]
		borrows := slices.ContainsFunc(service.VolumesFrom, func(from string) bool { return strings.HasPrefix(from, "container:") })
		for _, m := range c.mounts(service) {
			v := c.Volumes[m.Source]
			switch {
			case m.Type == "bind":
				visit(name, m, Store{Path: path.Clean(m.Source), ReadOnly: m.ReadOnly})
			case m.Type != "volume" || m.Source == "" && (service.disposable || borrows):
			case m.Source == "":
				visit(name, m, Store{Volume: Anonymous(name, m.Target)})
			case path.IsAbs(v.Bound()):
				visit(name, m, Store{Path: path.Clean(v.Bound()), ReadOnly: m.ReadOnly})
			case v.Plain():
				visit(name, m, Store{Volume: m.Source, Name: cmp.Or(v.Name, c.Name+"_"+m.Source), External: v.External != nil && v.External != false})
			}
		}
	}
}

// Stores lists what Override can redirect.
func (c *Config) Stores() (all []Store) {
	c.each(func(_ string, _ Mount, s Store) {
		if !slices.Contains(all, s) {
			all = append(all, s)
		}
	})
	return all
}

// Override returns a file that gives services other images, and stores other places: a Path, or the
// Name of an existing volume. It returns nil if nothing changes.
func (c *Config) Override(images map[string]string, places map[Store]Store) ([]byte, error) {
	type entry struct {
		Image   string  `json:"image,omitempty"`
		Volumes []Mount `json:"volumes,omitempty"`
	}
	services, volumes := map[string]entry{}, map[string]any{}
	for name, image := range images {
		services[name] = entry{Image: image}
	}
	c.each(func(service string, m Mount, s Store) {
		to, moved := places[s]
		if !moved {
			return
		}
		name := fmt.Sprintf("honeyant-%.10x", sha256.Sum256([]byte(to.Name+to.Path)))
		volume := map[string]any{"name": to.Name, "external": true}
		if to.Name == "" {
			volume = map[string]any{"name": name, "external": false, "driver": "local",
				"driver_opts": map[string]string{"type": "none", "o": "bind", "device": to.Path}}
		}
		switch {
		case m.Type == "bind":
			m.Source = to.Path
		case m.Source == "":
			m.Source = name
			volumes[name] = volume
		default:
			volumes[m.Source] = volume
			return
		}
		e := services[service]
		e.Volumes = append(e.Volumes, m)
		services[service] = e
	})
	if len(services)+len(volumes) == 0 {
		return nil, nil
	}
	file := map[string]any{"services": services, "volumes": volumes}
	if c.First && c.Version != "" {
		file["version"] = c.Version
	}
	text, err := json.MarshalIndent(file, "", "  ")
	return bytes.ReplaceAll(text, []byte("$"), []byte("$$")), err
}
