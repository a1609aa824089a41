// This file makes a project of one service from a lone Dockerfile. Compose itself gets none of the
// application's variables, and the build only those that the Dockerfile declares.

package compose

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/hosting/source"
)

// LoneService is the name of that service. The keys of its volumes begin with it.
const LoneService = "web"

const loneProject = `{"services": {"` + LoneService + `": {"build": {"context": "."}}}}`

// dockerfileLine passes the project on standard input, since a file would get into the image.
func (a App) dockerfileLine(dir string, program []string) (*AppLine, error) {
	text, err := os.ReadFile(filepath.Join(dir, source.Dockerfile))
	if err != nil {
		return nil, err
	}
	flags := []string{"-p", source.ComposeName(a.Name), "--project-directory", dir, "-f", "-"}
	line := Line{Dir: dir, program: program, flags: flags, input: loneProject}
	return &AppLine{Line: line, app: a, plan: source.SkimDockerfile(text, a.Env, a.AskedPort)}, nil
}

// argumentSum names the values of the build arguments. It is "" if there are none.
func (l *AppLine) argumentSum() string {
	if l.plan == nil || len(l.plan.Arguments) == 0 {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q %q", l.app.Name, l.plan.Arguments)))
}

// BaseImage returns the name of the one on which the Dockerfile's last stage is built.
func (l *AppLine) BaseImage() string { return l.plan.Base() }

// ForImage returns the file of Read again, now that the ports of the built image are known. It is
// only for an App with a Dockerfile.
func (l *AppLine) ForImage(image *Image) ([]byte, error) {
	return l.completeLone(slices.Collect(maps.Keys(image.Config.ExposedPorts)))
}

// completeLone gives the printed project its variables and its port.
func (l *AppLine) completeLone(ofImage []string) ([]byte, error) {
	var file yaml.Node
	if err := yaml.Unmarshal(l.printed, &file); err != nil {
		return nil, err
	}
	service := &yaml.Node{}
	if len(file.Content) > 0 {
		service = field(field(file.Content[0], "services"), LoneService)
	}
	if field(service, "build").Kind != yaml.MappingNode {
		return nil, fmt.Errorf("Compose has printed no build for the %s", source.Dockerfile)
	}
	env := map[string]string{}
	maps.Copy(env, l.app.Env)
	if l.app.Port != 0 {
		inside, err := l.portInside(ofImage)
		if err != nil {
			return nil, err
		}
		env["PORT"] = fmt.Sprint(inside)
		entry := fmt.Sprintf("%s:%d:%d", source.Loopback, cmp.Or(l.app.CopyPort, l.app.Port), inside)
		set(service, "ports", &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{quoted(entry)}})
	}
	set(service, "environment", literalValues(env))
	set(field(service, "build"), "args", literalValues(l.plan.Arguments))
	l.app.Logs.limit(LoneService, service)
	if l.app.Copy.InCopies() {
		if err := joinNetwork(file.Content[0], l.app.Name); err != nil {
			return nil, err
		}
	}
	return yaml.Marshal(&file)
}

func (l *AppLine) portInside(ofImage []string) (int, error) {
	if l.app.AskedPort != 0 {
		return l.app.AskedPort, nil
	}
	exposed, err := l.plan.Port(ofImage)
	return cmp.Or(exposed, l.app.Port), err
}

// literalValues returns a mapping in which Compose expands nothing.
func literalValues(variables map[string]string) *yaml.Node {
	mapping := &yaml.Node{Kind: yaml.MappingNode}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if plainName.MatchString(name) {
			mapping.Content = append(mapping.Content, quoted(name), quoted(strings.ReplaceAll(variables[name], "$", "$$")))
		}
	}
	return mapping
}
