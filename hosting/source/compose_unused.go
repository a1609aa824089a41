// This file finds the variables that a Compose project does not use. One that its files mention
// anywhere counts as used.

package source

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// reference finds ${NAME} and $NAME. It also matches $$, which stands for a dollar sign.
var reference = lazyregexp.New(`\$\$|\$\{?(\w+)`)

// Unused returns the project's variables that reach no container, and that fill no ${NAME}.
// files are the project's as they were written, and dotEnv is its .env.
func (p *ComposeProject) Unused(files map[string][]byte, dotEnv []byte) []string {
	if p.NamesEnvFile() {
		return nil
	}
	used := usedNames{}
	used.addReferences(string(dotEnv))
	for _, text := range files {
		var file yaml.Node
		if yaml.Unmarshal(text, &file) != nil { // an env_file, for example
			used.addReferences(string(text))
		}
		used.addNode(&file)
	}
	p.each(func(_ string, s service) { // Compose prints the values of an env_file here
		for name, value := range s.environment() {
			text, isText := value.(string) // Compose 1 prints the string 1e3 as a number
			if own := p.env[name]; !isText || text == own || text == strings.ReplaceAll(own, "$", "$$") {
				used[name] = true
			}
		}
	})
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.env)), func(name string) bool {
		return used[name] || strings.HasPrefix(name, "COMPOSE_")
	})
}

type usedNames map[string]bool

func (u usedNames) addReferences(text string) {
	for _, m := range reference.FindAllStringSubmatch(text, -1) {
		u[m[1]] = true
	}
}

// addNode also takes bare names, by which an environment, a build or a secret asks for a variable.
// A key with a value of its own does not ask for one.
func (u usedNames) addNode(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode {
		u[n.Value] = true
		u.addReferences(n.Value)
	}
	for i, inner := range n.Content {
		isKey := n.Kind == yaml.MappingNode && i%2 == 0
		if !isKey || n.Content[i+1].Tag == "!!null" {
			u.addNode(inner)
		}
	}
}
