// This file reads a project's .env as Compose does, so that a deploy knows its ports and files
// beforehand. What is read here reaches no container.

package dotenv

import (
	"io"
	"maps"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/sirupsen/logrus"
)

// The library logs each variable that is not set, and its option against that misses nested ones.
func init() { logrus.SetOutput(io.Discard) }

// Interpolate expands a text with Compose's own code. Compose reports the errors when it runs.
func Interpolate(text string, env map[string]string) string {
	expanded, _ := template.Substitute(text, func(name string) (string, bool) {
		value, set := env[name]
		return value, set
	})
	return expanded
}

// Skim returns the variables of a file as Compose sees them, beneath those of its environment. It
// skips what it cannot read: to complain is Compose's part.
func Skim(file []byte, environment map[string]string) map[string]string {
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimPrefix(string(file), "\ufeff"))
	r := reader{rest: text, env: map[string]string{}, skims: true, fixed: environment}
	maps.Copy(r.env, environment)
	for r.skipComments(); r.rest != ""; r.skipComments() {
		before := len(r.rest)
		if r.variable() != nil && len(r.rest) == before {
			r.line()
		}
	}
	return r.env
}

// interpolate leaves a value as it is that could grow beyond all bounds.
func (r *reader) interpolate(text string) (string, error) {
	const longest = 4096
	if len(text) > longest {
		return text, nil
	}
	expanded := Interpolate(text, r.env)
	if len(expanded) > longest {
		return text, nil
	}
	return expanded, nil
}
