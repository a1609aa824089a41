// An application's project needs more than an override can say: Compose 1 takes no port away. So it
// runs from one file, which is what `config` has printed, with other ports and more variables.
//
// Invariant: every value reaches its container unchanged, and none is on a command line.

package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/ui/typed/dotenv"
)

const envFileHead = source.EnvFileHead

var (
	// machineVariable would lead Compose to other programs or another engine.
	machineVariable = regexp.MustCompile(`^(PATH|HOME|PWD|TMPDIR|LD_.*|PYTHON(PATH|HOME)|DOCKER_(HOST|CONTEXT|CONFIG|CERT_PATH|TLS.*|API_VERSION))$`)
	plainName       = regexp.MustCompile(`^[A-Za-z_][\w.-]*$`)
	// serverImage takes variables such as MYSQL_HOST or PGUSER for its own settings.
	serverImage = regexp.MustCompile(`(^|[/-])(postgres(ql)?|postgis|pgvector|pgvecto-rs|timescaledb|mysql|mariadb|percona|mongo(db)?|redis|valkey|memcached|rabbitmq|clickhouse|elasticsearch|opensearch)(-server|-ha|-stack)?([:@][^/]*)?$`)
)

// App is a release of an application.
type App struct {
	Name string
	Env  map[string]string
	Port int // of its sites; 0 if it has none
	// Own is nil for a project of 0.7.0, whose containers get all of Env.
	Own *OwnVariables
}

// OwnVariables leaves it to a project's files which container gets what.
type OwnVariables struct {
	Shared    []string            // the names in Env that each container gets
	Translate func(string) string // makes a value fit for a container
}

// AppLine is `docker compose up` for the files of an App.
type AppLine struct {
	Line
	app   App
	files *source.ComposeProject
	seen  map[string]string // the variables that Compose sees
}

// Line reads the files in dir, and finds the Compose that this machine has.
func (a App) Line(ctx context.Context, dir string) (*AppLine, error) {
	program, err := findProgram(ctx)
	if err != nil {
		return nil, err
	}
	return a.line(dir, program)
}

func (a App) line(dir string, program []string) (*AppLine, error) {
	a.Env = maps.Clone(a.Env)
	maps.DeleteFunc(a.Env, func(name, _ string) bool { return machineVariable.MatchString(name) || !plainName.MatchString(name) })
	seen := a.Env
	if a.Own != nil {
		text, _ := os.ReadFile(filepath.Join(dir, source.EnvFile)) // it is optional
		seen = dotenv.Skim(text, a.Env)
	}
	files, err := source.ReadCompose(dir, seen)
	if err != nil {
		return nil, err
	}
	l := &AppLine{Line{Dir: dir, program: program, flags: []string{"-p", source.ComposeName(a.Name)}}, a, files, seen}
	for _, file := range files.Files { // the two kinds of Compose would choose differently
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

// ProvideEnvFile writes a .env if the project needs one, unless the application has its own. It has
// only names, whose values Compose takes from its environment.
func (l *AppLine) ProvideEnvFile() error {
	const name = ".env"
	root, err := os.OpenRoot(l.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	var old []byte
	info, err := root.Lstat(name)
	if err == nil && info.Mode().IsRegular() {
		old, err = root.ReadFile(name)
	}
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	ours := strings.HasPrefix(string(old), envFileHead)
	text := envFileHead + strings.Join(slices.Sorted(maps.Keys(l.app.Env)), "\n") + "\n"
	switch {
	case ours && !l.files.NamesEnvFile():
		return root.Remove(name)
	case info != nil && !ours, !l.files.NamesEnvFile(), string(old) == text:
		return nil
	}
	const next = name + ".honeyant" // an empty file would look like the application's
	_ = root.Remove(next)           // it is there only after a crash
	f, err := root.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return root.Rename(next, name)
}

// Read asks Compose. It also returns the one file from which the project runs, which has secrets.
func (l *AppLine) Read(ctx context.Context) (*Config, []byte, error) {
	text, err := l.print(ctx)
	if err == nil {
		text, err = l.adapt(text)
	}
	if err != nil {
		return nil, nil, err
	}
	config, err := l.decode(text)
	return config, text, err
}

// From stores the result of Read in a file that only its owner can read, and returns its line.
func (l *AppLine) From(file string, text []byte) (*Line, error) {
	if err := os.Remove(file); err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	whole := l.Line
	whole.flags = []string{"-p", source.ComposeName(l.app.Name), "--project-directory", filepath.Clean(l.Dir), "-f", file}
	whole.up = []string{"--remove-orphans"} // a release may have dropped a service
	return &whole, os.WriteFile(file, text, 0o600)
}

// adapt works on nodes, since Compose 1 prints the string 1e3 so that it would become a number.
func (l *AppLine) adapt(text []byte) ([]byte, error) {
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
		if l.app.Own == nil {
			l.addVariables(service)
		} else {
			l.addSharedVariables(name, service)
		}
		if l.app.Port != 0 {
			l.publish(printed, name, service, web)
		}
	}
	return yaml.Marshal(&file)
}

// addVariables leaves those that the file sets.
func (l *AppLine) addVariables(service *yaml.Node) {
	if serverImage.MatchString(field(service, "image").Value) {
		return
	}
	env := &yaml.Node{Kind: yaml.MappingNode, Content: slices.Clone(field(service, "environment").Content)}
	settings := l.files.Settings()
	for _, name := range slices.Sorted(maps.Keys(l.app.Env)) {
		if field(env, name).Kind == 0 && !strings.HasPrefix(name, "COMPOSE_") && !slices.Contains(settings, name) {
			set(env, name, quoted(strings.ReplaceAll(l.app.Env[name], "$", "$$")))
		}
	}
	set(service, "environment", env)
}

// addSharedVariables also treats the colony's variables as lines of the .env, where that is a
// service's env_file. They win over that file's own, as they do in ${NAME}.
func (l *AppLine) addSharedVariables(name string, service *yaml.Node) {
	env := &yaml.Node{Kind: yaml.MappingNode, Content: slices.Clone(field(service, "environment").Content)}
	for entry := range slices.Chunk(env.Content, 2) {
		if text := l.app.Own.Translate(entry[1].Value); text != entry[1].Value {
			entry[1] = quoted(text)
		}
	}
	takesAll := l.files.TakesEnvFile(name)
	isServer := serverImage.MatchString(field(service, "image").Value)
	for _, variable := range slices.Sorted(maps.Keys(l.app.Env)) {
		isShared := slices.Contains(l.app.Own.Shared, variable) && !isServer && field(env, variable).Kind == 0
		if isShared || takesAll && !l.files.Sets(name, variable) {
			set(env, variable, quoted(strings.ReplaceAll(l.app.Env[variable], "$", "$$")))
		}
	}
	set(service, "environment", env)
}

// publish opens the site's port only to this machine, since Docker's rules come before those of a
// firewall. It also leaves the gateway its ports.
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
		ports.Content = append(ports.Content, quoted(fmt.Sprintf("127.0.0.1:%d:%d", l.app.Port, web.Target)))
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
