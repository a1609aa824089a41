// This file reads the settings file. Each value stays the text that was written, since the flag of
// its name parses it.

package source

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

const (
	// SettingsFile has flags of `deploy`. It is no part of a release.
	SettingsFile = ".honeyant.yaml"
	// CommandKey stands for the words after --.
	CommandKey = "command"
	// TargetsKey has the settings of further applications.
	TargetsKey = "targets"

	maxSettings = 64 << 10
)

// separators join the name and the value of an item, which YAML may have as a pair.
var separators = map[string]string{"worker": "=", "scale": "=", "header": ": "}

// SecretKeys are where people would put variables.
var SecretKeys = []string{"env", "env-file", "environment", "secrets"}

// Setting is a flag with its values.
type Setting struct {
	Key    string   `json:"key"`
	Values []string `json:"values"`
	Line   int      `json:"-"`
}

// Errorf returns an error that names the setting's place in the file.
func (s Setting) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s, line %d: %w", SettingsFile, s.Line, fmt.Errorf(format, args...))
}

// Section is some settings. A key may come several times.
type Section []Setting

// Has reports whether the section has a key, if only with an empty list.
func (all Section) Has(key string) bool {
	return slices.ContainsFunc(all, func(s Setting) bool { return s.Key == key })
}

// Values returns those of a key.
func (all Section) Values(key string) (values []string) {
	for _, s := range all {
		if s.Key == key {
			values = append(values, s.Values...)
		}
	}
	return values
}

// Value returns that of a key which takes one, or "".
func (all Section) Value(key string) string { return strings.Join(all.Values(key), ",") }

// Settings has the sections of a SettingsFile by their targets. That of the top level is "".
type Settings map[string]Section

// ReadSettings returns nil if the directory has no SettingsFile. It follows no link.
func ReadSettings(dir string) (Settings, error) {
	name := filepath.Join(dir, SettingsFile)
	info, err := os.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Lstat(filepath.Join(dir, ".honeyant.yml")); err == nil {
			return nil, fmt.Errorf("rename .honeyant.yml to %s", SettingsFile)
		}
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular() || info.Size() > maxSettings:
		return nil, fmt.Errorf("%s must be a file of up to %d KiB, and no link", SettingsFile, maxSettings>>10)
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return ParseSettings(data)
}

// ParseSettings checks the form of a SettingsFile, and that it has none of the SecretKeys.
func ParseSettings(data []byte) (Settings, error) {
	text, err := saved.Text(data)
	if err != nil {
		return nil, fmt.Errorf("%s, %w", SettingsFile, err)
	}
	var first, second yaml.Node
	decoder := yaml.NewDecoder(strings.NewReader(text))
	err = decoder.Decode(&first)
	if err == nil {
		err = decoder.Decode(&second)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, fmt.Errorf("%s: %w. Indent with spaces, and put quotes around a value that begins with * or has a colon", SettingsFile, err)
	case len(second.Content) > 0 && second.Content[0].ShortTag() != "!!null":
		return nil, Setting{Line: second.Line}.Errorf("a second document begins here; put its settings below %s", TargetsKey)
	}
	all := Settings{"": nil}
	if len(first.Content) == 0 {
		return all, nil
	}
	return all, all.read("", first.Content[0])
}

func (all Settings) read(target string, section *yaml.Node) error {
	all[target] = nil
	return eachPair(section, func(s Setting, value *yaml.Node) (err error) {
		if s.Key == TargetsKey && target == "" {
			return eachPair(value, all.readTarget)
		}
		if slices.Contains(SecretKeys, s.Key) { // whatever form its value has
			return s.Errorf("the file holds no variables, since they may be secret; give --env-file once, or use honeyant app env")
		}
		s.Values, err = valuesOf(s, value)
		if err == nil && s.Key == CommandKey && value.Kind == yaml.ScalarNode {
			s.Values = nil
			if line := strings.TrimSpace(value.Value); line != "" {
				s.Values = spec.LineCommand(line)
			}
		}
		all[target] = append(all[target], s)
		return err
	})
}

func (all Settings) readTarget(s Setting, section *yaml.Node) error {
	if !spec.IsAppName(s.Key) {
		return s.Errorf("the target %q needs a name of small letters, digits and dashes, such as staging", s.Key)
	}
	return all.read(s.Key, section)
}

// eachPair visits a mapping, which may be empty.
func eachPair(n *yaml.Node, visit func(key Setting, value *yaml.Node) error) error {
	if n.Kind != yaml.MappingNode && n.ShortTag() != "!!null" {
		return Setting{Line: n.Line}.Errorf("write KEY: VALUE, with a space after the colon")
	}
	lines := map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		s := Setting{Key: pair[0].Value, Line: pair[0].Line}
		if first, twice := lines[s.Key]; twice {
			return s.Errorf("%q is in line %d already; give several values as a list, as in [one, two]", s.Key, first)
		}
		lines[s.Key] = s.Line
		if err := visit(s, resolved(pair[1])); err != nil {
			return err
		}
	}
	return nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func valuesOf(s Setting, n *yaml.Node) (values []string, _ error) {
	items := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode && n.Style&yaml.TaggedStyle == 0 {
		items = n.Content
	}
	for _, item := range items {
		item = resolved(item)
		if item.Kind != yaml.MappingNode || separators[s.Key] == "" {
			text, err := textOf(s, item)
			if err != nil {
				return nil, err
			}
			values = append(values, text)
			continue
		}
		err := eachPair(item, func(name Setting, value *yaml.Node) error {
			text, err := textOf(name, value)
			values = append(values, name.Key+separators[s.Key]+text)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

// textOf refuses a key without a value, which would otherwise remove a login by a slip.
func textOf(s Setting, n *yaml.Node) (string, error) {
	s.Line = n.Line
	switch {
	case n.Style&yaml.TaggedStyle != 0:
		return "", s.Errorf("put quotes around a value that begins with !")
	case n.Kind != yaml.ScalarNode:
		return "", s.Errorf("%q takes text or a list; check the indentation, and put quotes around a value with a colon", s.Key)
	case n.ShortTag() == "!!null":
		return "", s.Errorf("%q has no value; give it one, or delete the line. To remove a setting, write ''", s.Key)
	}
	return n.Value, nil
}
