// This file finds a project's Compose files, and reads its port and warnings from Compose's output.
// It parses the files itself only if Compose is missing, or with --all-variables.

package source

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// Both are in the order in which Compose 2 looks.
const (
	mains     = "compose.yaml compose.yml docker-compose.yml docker-compose.yaml"
	overrides = "compose.override.yml compose.override.yaml docker-compose.override.yml docker-compose.override.yaml"
)

// ComposeName is that of an application's project. With the bare name, each machine would take the
// containers of a project that a person runs there for its own, and kill them.
func ComposeName(app string) string { return "honeyant-" + app }

// FindCompose returns the name of a directory's Compose file, or "".
func FindCompose(dir string) (file string) { return firstIn(dir, mains) }

func firstIn(dir, names string) string {
	for name := range strings.FieldsSeq(names) {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Mode().IsRegular() {
			return name
		}
	}
	return ""
}

// FindOverride returns the name of the file that Compose adds to that one, or "".
func FindOverride(dir string) (file string) { return firstIn(dir, overrides) }

// IsOverride reports whether Compose adds a file of that name by itself.
func IsOverride(name string) bool { return slices.Contains(strings.Fields(overrides), name) }

// ComposeFiles returns those that Compose is to read in a directory. env has its variables.
func ComposeFiles(dir string, env map[string]string) ([]string, error) {
	if list := env["COMPOSE_FILE"]; list != "" {
		return strings.Split(list, cmp.Or(env["COMPOSE_PATH_SEPARATOR"], ":")), nil
	}
	if FindCompose(dir) == "" {
		return nil, fmt.Errorf("%s has no compose.yaml", dir)
	}
	return strings.Fields(FindCompose(dir) + " " + FindOverride(dir)), nil
}

// ComposeProject is what Compose has printed, or what some files say.
type ComposeProject struct {
	// Partial means that the files name others, which were not read.
	Partial bool

	env      map[string]string
	services map[string][]service // one for each file that has it
	texts    [][]byte
}

type service struct {
	Image       string
	NetworkMode string `yaml:"network_mode"`
	EnvFile     any    `yaml:"env_file"`
	Extends     any
	Environment any
	Profiles    []string
	Ports       []any
	Expose      []any
	Volumes     []any

	ContainerName string `yaml:"container_name"`
}

// SkimCompose takes the files in a directory as if Compose had printed them.
func SkimCompose(dir string, env map[string]string) (*ComposeProject, error) {
	p := &ComposeProject{env: env, services: map[string][]service{}}
	files, err := ComposeFiles(dir, env)
	if err != nil {
		return nil, err
	}
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = p.add(text)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", name, err)
		}
	}
	return p, nil
}

// ParseCompose reads what `docker compose config` has printed.
func ParseCompose(text []byte, env map[string]string) (*ComposeProject, error) {
	p := &ComposeProject{env: env, services: map[string][]service{}}
	return p, p.add(text)
}

func (p *ComposeProject) add(text []byte) error {
	var file struct {
		Include  []any
		Services map[string]service
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		return err
	}
	p.texts = append(p.texts, text)
	p.Partial = p.Partial || len(file.Include) > 0
	for name, s := range file.Services {
		p.Partial = p.Partial || s.Extends != nil
		p.services[name] = append(p.services[name], s)
	}
	return nil
}

// each visits the entries of the services that start, in the order of their names.
func (p *ComposeProject) each(visit func(name string, s service)) {
	profiles := strings.Split(p.env["COMPOSE_PROFILES"], ",")
	active := func(profile string) bool { return slices.Contains(profiles, profile) }
	rests := func(s service) bool { return len(s.Profiles) > 0 && !slices.ContainsFunc(s.Profiles, active) }
	for _, name := range slices.Sorted(maps.Keys(p.services)) {
		if slices.ContainsFunc(p.services[name], rests) {
			continue
		}
		for _, s := range p.services[name] {
			visit(name, s)
		}
	}
}

func (p *ComposeProject) expand(value any) string {
	if value == nil {
		return ""
	}
	return dotenv.Interpolate(fmt.Sprint(value), p.env)
}

// NamesEnvFile reports whether any service has the project's .env as its env_file.
func (p *ComposeProject) NamesEnvFile() bool { return slices.Contains(p.EnvFiles(), EnvFile) }

// EnvFiles returns each env_file of the services.
func (p *ComposeProject) EnvFiles() (names []string) {
	for _, s := range slices.Concat(slices.Collect(maps.Values(p.services))...) {
		files, isList := s.EnvFile.([]any)
		if !isList {
			files = []any{s.EnvFile}
		}
		for _, file := range files {
			if long, ok := file.(map[string]any); ok {
				file = long["path"]
			}
			if file != nil {
				names = append(names, path.Clean(p.expand(file)))
			}
		}
	}
	return names
}

// environment returns what a service lists under that key. A bare name has a nil value.
func (s service) environment() map[string]any {
	if all, isMap := s.Environment.(map[string]any); isMap {
		return all
	}
	all := map[string]any{}
	list, _ := s.Environment.([]any) // or it has none
	for _, line := range list {
		name, value, assigned := strings.Cut(fmt.Sprint(line), "=")
		all[name] = nil
		if assigned {
			all[name] = value
		}
	}
	return all
}

// Fixes returns those of some variables to which a service gives a value that has none of theirs.
func (p *ComposeProject) Fixes(names []string) []string {
	fixed := map[string]bool{}
	p.each(func(_ string, s service) {
		for name, value := range s.environment() {
			isIn := func(other string) bool { return p.env[other] != "" && strings.Contains(p.expand(value), p.env[other]) }
			if value != nil && slices.Contains(names, name) && !slices.ContainsFunc(names, isIn) {
				fixed[name] = true
			}
		}
	})
	return slices.Sorted(maps.Keys(fixed))
}

var variable = lazyregexp.New(`\$\{?(\w+)`)

// Settings returns the variables that choose an image, a port or a volume. They describe the
// outside of a container: with "${PORT}:3000", its program must still listen at 3000.
func (p *ComposeProject) Settings() (names []string) {
	p.each(func(_ string, s service) {
		for _, m := range variable.FindAllStringSubmatch(fmt.Sprintln(s.Image, s.Ports, s.Volumes), -1) {
			names = append(names, m[1])
		}
	})
	return names
}

// ComposeCommand returns the command of an application's service.
func ComposeCommand(app string) []string {
	return []string{"docker", "compose", "-p", ComposeName(app), "up"}
}
