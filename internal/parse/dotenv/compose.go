// Compose reads a project's .env itself. But a deploy must know its ports and its files beforehand.
//
// Invariant: what is read here reaches no container.

package dotenv

import (
	"maps"
	"os"
	"regexp"
	"strings"
)

var withDefault = regexp.MustCompile(`^(\w+)(:?)([-+?]?)(.*)$`)

// Interpolate expands a text as Compose does. A default within a default is not understood.
func Interpolate(text string, env map[string]string) string {
	return os.Expand(text, func(inner string) string {
		m := withDefault.FindStringSubmatch(inner)
		if m == nil {
			return inner
		}
		value, set := env[m[1]]
		set = set && (value != "" || m[2] == "")
		if m[3] == "-" && !set || m[3] == "+" && set {
			return m[4]
		}
		return value
	})
}

// Skim returns the variables of a file as Compose sees them, beneath those of its environment. It
// skips what it cannot read: to complain is Compose's part.
func Skim(file []byte, environment map[string]string) map[string]string {
	r := reader{rest: lineEnds.Replace(strings.TrimPrefix(string(file), "\ufeff")), env: map[string]string{}, skims: true}
	for r.skipComments(); r.rest != ""; r.skipComments() {
		before := len(r.rest)
		if r.variable() != nil && len(r.rest) == before {
			r.line()
		}
	}
	maps.Copy(r.env, environment)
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
