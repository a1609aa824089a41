// This file writes an application's settings as a SettingsFile. It leaves out each that seems to
// hold a secret, which changes nothing, since the colony keeps what the file lacks.

package source

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	secretWord = `(?:passw(?:or)?d|passphrase|[-_]pass|[-_]pwd|secret|token|[-_]key|apikey|credentials?|authorization|[-_]auth)`
	// plainValue begins a value that is neither a variable, a flag nor an absolute path.
	plainValue = `["']?[^\s$"'/{&|;-]`
	// minSecret keeps a short value of a variable from matching by chance.
	minSecret = 6
)

var (
	secretName = lazyregexp.New(`(?i)` + secretWord + `|^key$|salt|dsn`)
	secretText = lazyregexp.New(`(?i)` + strings.Join([]string{
		`://[^\s/:@]*:[^\s/@$][^\s/@]*@`,            // in an address
		secretWord + `["']?\s*[=:]\s*` + plainValue, // in an assignment or a header
		`(?:^|\s)(?:-[\w-]*|header_up \S*|header \S*)` + secretWord + `\s+` + plainValue,
		`\b(?:mysql|mariadb)\S*\s(?:.*\s)?(?-i:-p)` + plainValue,
		`\bredis-cli\s(?:.*\s)?-a\s+` + plainValue,
		`\s(?:-u|--user)[ =]["']?[^\s:]+:` + plainValue,
		`\bbearer\s+` + plainValue, `\bbasic_?auth\b`, `\$2[aby]\$\d\d\$`, `\b(?:[sr]k_live|gh[pos])_\w`,
	}, "|"))
)

// SettingsOf returns the settings that make an application what it is. mount is the colony's.
func SettingsOf(app spec.App, s spec.AppSpec, mount string) (all Section) {
	add := func(key string, values ...string) {
		if len(values) > 0 && values[0] != "" {
			all = append(all, Setting{Key: key, Values: values})
		}
	}
	addIf := func(isSet bool, key, value string) {
		if isSet {
			add(key, value)
		}
	}
	tagged := taggedSettings(s)
	isProject := s.Kind == spec.ComposeApp && !tagged.Has("dockerfile")
	add("name", app.Name)
	add("site", s.Sites...)
	addIf(s.Internal, "internal", "true")
	addIf(s.Kind == spec.PHPApp, "php", "true")
	addIf(isProject, "compose", "true")
	addIf(s.Procfile, "procfile", "true")
	if s.Kind == spec.CommandApp && !s.Procfile {
		add(CommandKey, s.Command...)
	}
	all = append(all, tagged...)
	addIf(s.CopiesOff && s.Copies == 0, "copies", "off")
	add("public", s.Public)
	addIf(s.Private == Publish, "private", Publish)
	addIf(s.Kind == spec.CommandApp && s.Port != 0, "port", strconv.Itoa(s.Port))
	addIf(s.AskedPort != 0, "port", strconv.Itoa(s.AskedPort))
	addIf(s.Opening().All, "open-port", "true")
	add("open-port", s.OpenPorts...)
	add("allow-from", spec.TypedCallers(s.AllowFrom, mount)...)
	if app.Database != nil {
		add("db", app.Database.Recipe)
	}
	if !s.Procfile {
		add("migrate", s.Migration.Line)
		add("migrate-in", s.Migration.Container)
		add("worker", workerItems(s.Workers)...)
	}
	addIf(s.Migration.Live, "migrate-live", "true")
	add("scale", workerItems(s.Scale)...)
	add("check", s.Checks...)
	addIf(s.DotEnv || isProject && !s.InPlace, "dotenv", strconv.FormatBool(s.DotEnv))
	for _, flag := range spec.LooseFlags(&app, &s) {
		add(strings.TrimPrefix(flag, "--"), "true")
	}
	add("data", app.Roles.Data...)
	add("code", app.Roles.Code...)
	excluded, included := splitPatterns(app.Exclude)
	add("exclude", excluded...)
	add("include", included...)
	s.Options.EachFlag(add)
	return all
}

// taggedSettings returns the plain fields whose tag names their flag.
func taggedSettings(s spec.AppSpec) (all Section) {
	for field, value := range reflect.ValueOf(s).Fields() {
		if key := field.Tag.Get("flag"); key != "" && !value.IsZero() {
			all = append(all, Setting{Key: key, Values: []string{fmt.Sprint(value)}})
		}
	}
	return all
}

func workerItems[T any](workers map[string]T) (items []string) {
	for name, value := range workers {
		items = append(items, fmt.Sprint(name, "=", value))
	}
	slices.Sort(items)
	return items
}

func splitPatterns(lines []string) (excluded, included []string) {
	for _, line := range lines {
		if pattern, isIncluded := strings.CutPrefix(line, "!"); isIncluded {
			included = append(included, pattern)
		} else {
			excluded = append(excluded, line)
		}
	}
	return excluded, included
}

// IsPlain reports whether a setting has only names or paths, and so no secret.
func (s Setting) IsPlain() bool {
	return slices.Contains([]string{"name", "site", "db", "login", "scale", "data", "code", "exclude", "include"}, s.Key)
}

// HasSecret reports whether a setting looks as if it had a password, or has the value of a variable
// that is named like one.
func (s Setting) HasSecret(env map[string]string) bool {
	if s.IsPlain() {
		return false
	}
	text := strings.Join(s.Values, " ")
	for name, value := range env {
		if len(value) >= minSecret && secretName.MatchString(name) && strings.Contains(text, value) {
			return true
		}
	}
	return secretText.MatchString(text)
}

// Text returns the section as YAML. env has the application's variables.
func (all Section) Text(env map[string]string) string {
	var text strings.Builder
	for _, s := range all {
		if s.HasSecret(env) {
			fmt.Fprintf(&text, "# %s is left out, because it seems to hold a secret. Use a variable for that.\n", s.Key)
			continue
		}
		encoder := yaml.NewEncoder(&text)
		encoder.SetIndent(2)
		_ = encoder.Encode(map[string]*yaml.Node{s.Key: s.node()}) // texts cannot fail
		_ = encoder.Close()                                        // the same
	}
	return text.String()
}

func (s Setting) node() *yaml.Node {
	switch {
	case s.Key == CommandKey:
		if line := s.Values[len(s.Values)-1]; line != "" && line == strings.TrimSpace(line) && slices.Equal(spec.LineCommand(line), s.Values) {
			return scalar(line)
		}
		if line := strings.Join(s.Values, " "); slices.Equal(spec.LineCommand(line), s.Values) {
			return scalar(line)
		}
	case s.Key == "caddy":
		return scalar(strings.Join(s.Values, "\n") + "\n")
	case len(s.Values) == 1:
		return scalar(s.Values[0])
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, value := range s.Values {
		list.Content = append(list.Content, scalar(value))
	}
	return list
}

// scalar leaves numbers and switches without quotes.
func scalar(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if n.ShortTag() == "!!null" {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}
