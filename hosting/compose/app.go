// This file writes the Compose file from which an application runs: the output of `config`, with
// other ports and more variables. An override would not do, since Compose 1 cannot remove a port.
// Every value reaches its container unchanged, and none is on a command line.

package compose

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

var (
	// machineVariable would lead Compose to other programs or another engine.
	machineVariable = lazyregexp.New(`^(PATH|HOME|PWD|TMPDIR|LD_.*|PYTHON(PATH|HOME)|DOCKER_(HOST|CONTEXT|CONFIG|CERT_PATH|TLS.*|API_VERSION))$`)
	plainName       = lazyregexp.New(`^[A-Za-z_][\w.-]*$`)
	// serverImage takes variables such as MYSQL_HOST or PGUSER for its own settings.
	serverImage = lazyregexp.New(`(^|[/-])(postgres(ql)?|postgis|pgvector|pgvecto-rs|timescaledb|mysql|mariadb|percona|mongo(db)?|redis|valkey|memcached|rabbitmq|clickhouse|elasticsearch|opensearch)(-server|-ha|-stack)?([:@][^/]*)?$`)
)

// App is a release of an application.
type App struct {
	Name    string
	Env     map[string]string
	Port    int // of its sites; 0 if it has none
	Opening spec.Opening

	Shared    []string            // the names in Env that each container gets
	Translate func(string) string // makes a value fit for a container; may be nil
	// These are as in spec.AppSpec.
	AllVariables, InPlace, Dockerfile bool
	AskedPort                         int

	// Logs is nil unless the containers are about to start.
	Logs *Logs
	// Copy is the release, if that is about to start in copies. CopyPort then stands for Port on
	// the machine.
	Copy     spec.Release
	CopyPort int
}

// AppLine is `docker compose up` for the files of an App.
type AppLine struct {
	Line
	app     App
	skimmed *source.ComposeProject // its files, with AllVariables
	envFile []byte                 // unless it is read in place
	seen    map[string]string      // the variables that Compose sees
	envLink string                 // the target of the release's .env, if that is a link
	runDir  string                 // the directory in which the project runs

	plan    *source.ImagePlan // only with a Dockerfile
	printed []byte            // the same
}

// Line finds the Compose that this machine has. dir is an outline or a copy of the release, whose
// .env it replaces. With InPlace it may be the application's, and is only read.
func (a App) Line(ctx context.Context, dir string) (*AppLine, error) {
	program, err := findProgram(ctx)
	if err != nil {
		return nil, err
	}
	return a.line(dir, program)
}

func (a App) line(dir string, program []string) (*AppLine, error) {
	if a.Dockerfile {
		return a.dockerfileLine(dir, program)
	}
	a.Env = maps.Clone(a.Env)
	maps.DeleteFunc(a.Env, func(name, _ string) bool { return machineVariable.MatchString(name) || !plainName.MatchString(name) })
	l := &AppLine{Line: Line{Dir: dir, program: program, flags: []string{"-p", source.ComposeName(a.Name)}}, app: a}
	var err error
	l.seen = a.Env
	if !a.InPlace {
		err = l.provideEnvFile()
	}
	if err == nil && a.AllVariables {
		l.skimmed, err = source.SkimCompose(dir, l.seen)
	}
	if err != nil {
		return nil, err
	}
	files, err := source.ComposeFiles(dir, l.seen)
	if err != nil {
		return nil, err
	}
	for _, file := range files { // the two kinds of Compose would choose differently
		l.flags = append(l.flags, "-f", l.absolute(file))
	}
	for _, name := range slices.Sorted(maps.Keys(a.Env)) {
		l.Env = append(l.Env, name+"="+a.Env[name])
	}
	return l, nil
}

// CheckProgram fails unless this machine has Compose.
func CheckProgram(ctx context.Context) error {
	_, err := findProgram(ctx)
	return err
}

func findProgram(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, readDeadline)
	defer cancel()
	if new(Line).Command(ctx, "docker", "compose", "version", "--short").Run() == nil {
		docker, err := exec.LookPath("docker")
		return []string{docker, "compose"}, err
	}
	program, err := exec.LookPath("docker-compose")
	if err != nil {
		return nil, errors.New("neither `docker compose` nor docker-compose is installed")
	}
	return []string{program}, nil
}

// provideEnvFile ends the .env with the bare names of the application's variables. Compose takes
// their values from its environment, so they reach each service that has the file as its env_file.
func (l *AppLine) provideEnvFile() error {
	file := filepath.Join(l.Dir, source.EnvFile)
	l.envLink, _ = os.Readlink(file) // else it is a plain file, or missing
	own, err := os.ReadFile(file)
	if err != nil && (!os.IsNotExist(err) || l.envLink != "") {
		return err
	}
	l.seen = dotenv.Skim(own, l.app.Env)
	l.envFile = fmt.Appendf(own, "\n%s\n", strings.Join(slices.Sorted(maps.Keys(l.app.Env)), "\n"))
	return writeSecret(file, l.envFile)
}

// writeSecret follows no link, and leaves a file that only its owner can read.
func writeSecret(file string, text []byte) error {
	if err := os.Remove(file); err != nil && !os.IsNotExist(err) {
		return err
	}
	return os.WriteFile(file, text, 0o600)
}

// Print returns the project in dir as this machine's Compose prints it.
func (a App) Print(ctx context.Context, dir string) ([]byte, error) {
	l, err := a.Line(ctx, dir)
	if err != nil {
		return nil, err
	}
	l.bare = true // the service will not have those of a person's shell
	return l.print(ctx)
}

// Read asks Compose. It also returns the one file from which the project runs, which has secrets.
// If the line's directory is an outline below a root, the project's paths lose that root.
func (l *AppLine) Read(ctx context.Context, root string) (*Config, []byte, error) {
	text, err := l.print(ctx)
	if err != nil {
		return nil, nil, errors.New(strings.ReplaceAll(err.Error(), root, ""))
	}
	l.runDir = strings.TrimPrefix(l.Dir, root)
	text, err = l.adapt(bytes.ReplaceAll(text, []byte(root), nil))
	if err != nil {
		return nil, nil, err
	}
	config, err := l.decode(text)
	if err != nil {
		return nil, nil, err
	}
	config.Arguments = l.argumentSum()
	return config, text, nil
}

// From stores the result of Read in files whose names begin with stem. It returns a line that runs
// the project in dir. It reads no file there, except for the .env with InPlace.
func (l *AppLine) From(dir, stem string, text []byte) (*Line, error) {
	file, envFile := stem+".yaml", stem+".env"
	whole := l.Line
	whole.Dir, whole.input = dir, ""
	name := source.ComposeName(l.app.Name)
	if l.app.Copy.InCopies() {
		name = NameOf(l.app.Copy)
	}
	whole.flags = []string{"-p", name, "--project-directory", filepath.Clean(dir), "-f", file}
	whole.up = []string{"--remove-orphans"} // a release may have dropped a service
	if l.app.InPlace {
		return &whole, writeSecret(file, text)
	}
	whole.flags = append(whole.flags, "--env-file", envFile)
	return &whole, errors.Join(writeSecret(envFile, l.envFile), writeSecret(file, text))
}

// adapt works on nodes, since Compose 1 prints the string 1e3 so that it would become a number.
func (l *AppLine) adapt(text []byte) ([]byte, error) {
	if l.app.Dockerfile {
		l.printed = text
		return l.completeLone(nil)
	}
	var file yaml.Node
	if err := yaml.Unmarshal(text, &file); err != nil || len(file.Content) == 0 {
		return nil, errors.Join(errors.New("Compose has printed no project"), err)
	}
	spellOut(&file)
	printed, err := source.ParseCompose(text, l.seen)
	if err != nil {
		return nil, err
	}
	var web source.ComposePort
	if l.app.Port != 0 {
		web, err = printed.Web(l.app.Name, l.app.Port)
	}
	if err != nil {
		return nil, err
	}
	for entry := range slices.Chunk(field(file.Content[0], "services").Content, 2) {
		name, service := entry[0].Value, entry[1]
		set(service, "pull_policy", nil) // the images are pinned
		set(service, "env_file", nil)    // its values are in the environment by now
		l.app.Logs.limit(name, service)
		bindDotEnv(service, l.runDir, l.envLink)
		if l.app.AllVariables {
			l.addVariables(service)
		} else {
			l.addSharedVariables(service)
		}
		if l.app.Port != 0 {
			l.publish(printed, name, service, web)
		}
		closePorts(printed, service, l.app.Opening)
	}
	return yaml.Marshal(&file)
}

// addVariables leaves those that the file sets.
func (l *AppLine) addVariables(service *yaml.Node) {
	if serverImage.MatchString(field(service, "image").Value) {
		return
	}
	env := copyOf(field(service, "environment"))
	settings := l.skimmed.Settings()
	for _, name := range slices.Sorted(maps.Keys(l.app.Env)) {
		if field(env, name).Kind == 0 && !strings.HasPrefix(name, "COMPOSE_") && !slices.Contains(settings, name) {
			set(env, name, quoted(strings.ReplaceAll(l.app.Env[name], "$", "$$")))
		}
	}
	set(service, "environment", env)
}

// addSharedVariables leaves those that the file sets.
func (l *AppLine) addSharedVariables(service *yaml.Node) {
	env := copyOf(field(service, "environment"))
	for entry := range slices.Chunk(env.Content, 2) {
		if translate := l.app.Translate; translate != nil && translate(entry[1].Value) != entry[1].Value {
			entry[1] = quoted(translate(entry[1].Value))
		}
	}
	isServer := serverImage.MatchString(field(service, "image").Value)
	for _, variable := range slices.Sorted(maps.Keys(l.app.Env)) {
		isShared := slices.Contains(l.app.Shared, variable) && !isServer && field(env, variable).Kind == 0
		if isShared {
			set(env, variable, quoted(strings.ReplaceAll(l.app.Env[variable], "$", "$$")))
		}
	}
	set(service, "environment", env)
}

// publish gives the site its port, which is open to others only if a person has named its number.
// It also leaves the gateway its ports.
func (l *AppLine) publish(printed *source.ComposeProject, name string, service *yaml.Node, web source.ComposePort) {
	ports := &yaml.Node{Kind: yaml.SequenceNode}
	for _, n := range field(service, "ports").Content {
		var entry any
		_ = n.Decode(&entry) // Parse has done that
		p := printed.Port(name, entry)
		if isWeb := name == web.Service && p.Target == web.Target && !p.UDP; !isWeb && !p.OfGateway() {
			ports.Content = append(ports.Content, n)
		}
	}
	if name == web.Service {
		entry := fmt.Sprint(l.app.Port, ":", web.Target)
		if named := (spec.Opening{Ports: l.app.Opening.Ports}); !named.Has(l.app.Port) {
			entry = source.Loopback + ":" + entry
		}
		ports.Content = append(ports.Content, quoted(entry))
	}
	if len(ports.Content) == 0 {
		ports = nil
	}
	set(service, "ports", ports)
}

// spellOut replaces aliases, and styles in which white space could get lost.
func spellOut(n *yaml.Node) {
	if n.Kind == yaml.AliasNode {
		*n = *n.Alias
	}
	n.Anchor = ""
	if n.Kind == yaml.ScalarNode && n.Style&(yaml.LiteralStyle|yaml.FoldedStyle|yaml.SingleQuotedStyle) != 0 {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, inner := range n.Content {
		spellOut(inner)
	}
}

func quoted(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Style: yaml.DoubleQuotedStyle}
}

// field returns the zero node if a mapping lacks the key.
func field(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return &yaml.Node{}
}

// set removes the key if the value is nil.
func set(mapping *yaml.Node, key string, value *yaml.Node) {
	var content []*yaml.Node
	for entry := range slices.Chunk(mapping.Content, 2) {
		if entry[0].Value != key {
			content = append(content, entry...)
		}
	}
	if value != nil {
		content = append(content, quoted(key), value)
	}
	mapping.Content = content
}
