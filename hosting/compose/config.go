// This file reads a project from the output of Compose's `config`, which resolves its files,
// variables and inheritance. The result is the same for Compose 1.29 and 2.

package compose

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// readDeadline bounds `config`.
const readDeadline = 2 * time.Minute

// Config is the part of a project that a Line starts.
type Config struct {
	Name     string
	Version  string
	Services map[string]*Service
	Volumes  map[string]struct {
		Volume   `yaml:",inline"`
		External any
	}
	Networks map[string]struct {
		Name     string
		External any
	}

	Secrets, Configs map[string]struct{ File string }

	First bool     `yaml:"-"` // Compose 1 has read it
	Sum   [32]byte `yaml:"-"` // of all its settings

	Arguments string `yaml:"-"` // see spec.ImageUse
}

// Service is an entry of a project's file.
type Service struct {
	Image       string
	User        string
	Build       any
	PullPolicy  string `yaml:"pull_policy"`
	Volumes     []Mount
	VolumesFrom words `yaml:"volumes_from"`
	DependsOn   words `yaml:"depends_on"`
	Links       words
	Profiles    words
	Ports       []port
	Devices     []device
	Networks    words
	Tmpfs       words
	Scale       int
	Restart     string
	Deploy      struct {
		Replicas int
		Restart  struct {
			Condition string
			Attempts  int `yaml:"max_attempts"`
		} `yaml:"restart_policy"`
	}

	Tag    string `yaml:"-"` // the name of its image on this machine
	Chosen *Image `yaml:"-"` // the one that is to run. The caller sets it.
	Renews bool   `yaml:"-"` // each start pulls or builds the image
	// Implied has the paths that need a volume although the file names none. The caller sets it.
	Implied []string `yaml:"-"`
	// Filled says that the caller has prepared those volumes, so the engine must not.
	Filled bool `yaml:"-"`

	disposable bool // its anonymous volumes cannot be, or are not to be, used again
}

// words is a string, a list, or the keys of a map.
type words []string

// UnmarshalYAML implements yaml.Unmarshaler.
func (w *words) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*w = words{n.Value}
	}
	for i, item := range n.Content {
		if n.Kind == yaml.SequenceNode || i%2 == 0 {
			*w = append(*w, item.Value)
		}
	}
	return nil
}

// Mount is an entry of a service's volumes.
type Mount struct {
	Type     string         `json:"type"`
	Source   string         `json:"source"`
	Target   string         `json:"target"`
	ReadOnly bool           `json:"read_only,omitempty" yaml:"read_only"`
	Volume   map[string]any `json:"volume,omitempty"`
}

// UnmarshalYAML also takes the short form, which Compose 1 keeps.
func (m *Mount) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.ScalarNode {
		type long Mount
		return n.Decode((*long)(m))
	}
	parts := strings.SplitN(n.Value, ":", 3)
	*m = Mount{Type: "volume", Target: parts[0]}
	if len(parts) > 1 {
		m.Source, m.Target = parts[0], parts[1]
	}
	if path.IsAbs(m.Source) {
		m.Type = "bind"
	}
	m.ReadOnly = len(parts) > 2 && slices.Contains(strings.Split(parts[2], ","), "ro")
	return nil
}

// Read asks Compose.
func (l *Line) Read(ctx context.Context) (*Config, error) {
	text, err := l.print(ctx)
	if err != nil {
		return nil, err
	}
	return l.decode(text)
}

func (l *Line) print(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, readDeadline)
	defer cancel()
	var out bytes.Buffer
	cmd := l.Compose(ctx, "config")
	cmd.Stdin, cmd.Stdout = strings.NewReader(l.input), &out
	err := Run(cmd)
	return out.Bytes(), err
}

var notInName = lazyregexp.New(`[^-_a-z0-9]`)

func (l *Line) decode(text []byte) (*Config, error) {
	c := &Config{Sum: sha256.Sum256(text)}
	if err := yaml.Unmarshal(bytes.ReplaceAll(text, []byte("$$"), []byte("$")), c); err != nil {
		return nil, err
	}
	joint := "-"
	c.First = c.Name == ""
	if c.First {
		home := l.home(cmp.Or(l.firstFile(), cmp.Or(l.impliedFiles(true)...)))
		name := cmp.Or(flagValue(l.flags, "-p", "--project-name"), l.variable("COMPOSE_PROJECT_NAME"), path.Base(home))
		c.Name = strings.TrimLeft(notInName.ReplaceAllString(strings.ToLower(name), ""), "-_")
	}
	if c.First || slices.Contains(l.flags, "--compatibility") || l.variable("COMPOSE_COMPATIBILITY") == "true" {
		joint = "_"
	}
	started := l.started(c)
	maps.DeleteFunc(c.Services, func(name string, _ *Service) bool { return !started[name] })
	for name, s := range c.Services {
		s.Tag = cmp.Or(s.Image, c.Name+joint+name)
		policy := cmp.Or(cmp.Or(values(l.up, "--pull")...), s.PullPolicy, "missing")
		s.Renews = !c.First && !slices.Contains([]string{"missing", "if_not_present", "never"}, policy) ||
			s.Build != nil && slices.Contains(l.up, "--build")
		scaled := slices.ContainsFunc(values(l.up, "--scale"), func(v string) bool { return strings.HasPrefix(v, name+"=") && v != name+"=1" })
		s.disposable = scaled || max(s.Scale, s.Deploy.Replicas) > 1 || slices.Contains(l.up, "-V") || slices.Contains(l.up, "--renew-anon-volumes")
	}
	return c, nil
}

// started returns the services that the line names, or those of its profiles, and what they need.
func (l *Line) started(c *Config) map[string]bool {
	var due []string
	for i, arg := range l.up {
		isValue := i > 0 && slices.Contains([]string{"--exit-code-from", "--attach", "--no-attach"}, l.up[i-1])
		if c.Services[arg] != nil && !isValue {
			due = append(due, arg)
		}
	}
	if len(due) == 0 {
		profiles := append(values(l.flags, "--profile"), strings.Split(l.variable("COMPOSE_PROFILES"), ",")...)
		active := func(profile string) bool { return slices.Contains(profiles, profile) }
		for name, s := range c.Services {
			if s != nil && (!c.First || len(s.Profiles) == 0 || slices.ContainsFunc(s.Profiles, active)) {
				due = append(due, name)
			}
		}
	}
	started := map[string]bool{}
	for ; len(due) > 0; due = due[1:] {
		name := referred(due[0])
		if s := c.Services[name]; s != nil && !started[name] {
			started[name] = true
			due = slices.Concat(due, s.DependsOn, s.Links, s.VolumesFrom)
		}
	}
	return started
}

// InOrder returns the names of the services, each after those that it depends on. Its image may be
// built from theirs.
func (c *Config) InOrder() (names []string) {
	seen := map[string]bool{}
	var visit func(due []string)
	visit = func(due []string) {
		for _, name := range due {
			if s := c.Services[name]; s != nil && !seen[name] {
				seen[name] = true
				visit(s.DependsOn)
				names = append(names, name)
			}
		}
	}
	visit(slices.Sorted(maps.Keys(c.Services)))
	return names
}

// referred returns the name in a reference such as "service:db:ro" or "db:alias".
func referred(reference string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(reference, "service:"), ":")
	return name
}
