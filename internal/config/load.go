package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
)

// maxFile is far more than thousands of mounts need.
const maxFile = 1 << 20

// Load reads <dir>/honeyant.toml, which may be absent, over the defaults, makes its paths
// absolute and validates it. An error of Kind Invalid wraps Faults: all of them.
func Load(dir string) (*Config, error) {
	path := Layout(dir).ConfigFile()
	if info, err := os.Stat(path); err == nil && info.Size() > maxFile {
		return nil, honeyant.E("config.Load", honeyant.TooLarge, path, fmt.Errorf("the file has %d bytes; the limit is %d KiB", info.Size(), maxFile>>10))
	}
	raw, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, honeyant.E("config.Load", kindOf(err), path, err)
	}
	return Parse(dir, string(raw))
}

// Parse is Load of a text.
func Parse(dir, source string) (*Config, error) {
	c := Default()
	c.Dir = dir
	if offset, found := tooDeep(source); found {
		line := 1 + strings.Count(source[:offset], "\n")
		text := fmt.Sprintf("this is nested more than %d levels deep; no setting needs more than two", maxDepth)
		return nil, Faults{{File: FileName, Line: line, Text: text}}.err("config.Load", dir)
	}
	var tree map[string]any
	if _, err := toml.Decode(source, &tree); err != nil {
		f := Fault{File: FileName, Text: err.Error()}
		var at toml.ParseError
		if errors.As(err, &at) {
			f.Line, f.Text = at.Position.Line, at.Message
		}
		return nil, Faults{f}.err("config.Load", dir)
	}
	var found findings
	fill(c, "", fields(), []string{keyStores, keyMounts}, tree, &found)
	if v, ok := tree[keyStores]; ok {
		c.Stores = table(keyStores, storeFields(), v, &found)
	}
	if v, ok := tree[keyMounts]; ok {
		c.Mounts = table(keyMounts, mountFields(), v, &found)
	}
	faults := found.faults
	c.Unknown, c.Doubts = found.unknown, found.doubts
	c.resolve()
	c.resolveAdvertise()
	told := map[string]bool{}
	for _, f := range faults {
		told[f.Key] = true
	}
	for _, f := range c.faults() { // of a key that could not be read the value is the default
		if !told[f.Key] {
			faults = append(faults, f)
		}
	}
	if len(faults) > 0 { // one of them may come from a misspelt key
		faults = append(faults, c.Unknown...)
	}
	lines := linesOf(source)
	for _, list := range []Faults{faults, c.Unknown, c.Doubts} {
		for i := range list {
			list[i].File = FileName
			list[i].Line = lines[list[i].Key]
		}
		slices.SortStableFunc(list, func(a, b Fault) int { return cmp.Compare(a.Line, b.Line) })
	}
	if err := faults.err("config.Load", dir); err != nil {
		return nil, err
	}
	return c, nil
}

// findings are what is wrong in a file: wrong values, unknown keys and probable slips.
type findings struct{ faults, unknown, doubts Faults }

// fill sets the keys of one table and lists those that do not exist.
func fill[T any](to *T, prefix string, known []field[T], others []string, tree map[string]any, found *findings) {
	for _, key := range slices.Sorted(maps.Keys(tree)) {
		i := slices.IndexFunc(known, func(f field[T]) bool { return f.key == key })
		if i >= 0 {
			if err := known[i].set(to, tree[key]); err != nil {
				found.faults.add(prefix+key, "%v", err)
			} else if doubt := known[i].doubt; doubt != nil && doubt(tree[key]) != "" {
				found.doubts.add(prefix+key, "%s", doubt(tree[key]))
			}
			continue
		}
		if slices.Contains(others, key) {
			continue
		}
		if wantsKey(key, tree[key]) {
			found.faults.add(prefix+key, "this would leave the disk unencrypted; write key_file = \"PATH\" above the first table")
			continue
		}
		var all []string
		for _, f := range known {
			all = append(all, f.key)
		}
		all = append(all, others...)
		hint := "; the keys are " + strings.Join(all, ", ")
		if near := parse.Nearest(key, all); near != "" {
			hint = fmt.Sprintf("; did you mean %q?", near)
		}
		found.unknown.add(prefix+key, "this version has no such key, and ignores it%s", hint)
	}
}

// wantsKey reports whether an unknown key is a misplaced or misspelt key_file, or a table with one.
func wantsKey(key string, value any) bool {
	tables, _ := value.([]map[string]any)
	if one, ok := value.(map[string]any); ok {
		tables = append(tables, one)
	}
	for _, t := range tables {
		for key, value := range t {
			if wantsKey(key, value) {
				return true
			}
		}
	}
	return strings.HasPrefix(strings.ToLower(key), "key") && parse.Nearest(key, []string{"key_file"}) != ""
}

// table reads an array of tables, written as [[key]] or inline.
func table[T any](key string, known []field[T], v any, found *findings) []T {
	var rows []map[string]any
	switch v := v.(type) {
	case []map[string]any:
		rows = v
	case []any:
		for _, e := range v {
			row, ok := e.(map[string]any)
			if !ok {
				found.faults.add(key, "expected [[%s]] with keys under it, not %v", key, e)
				return nil
			}
			rows = append(rows, row)
		}
	default:
		found.faults.add(key, "expected [[%s]] with keys under it, in double brackets", key)
		return nil
	}
	out := make([]T, len(rows))
	for i, row := range rows {
		fill(&out[i], fmt.Sprintf("%s[%d].", key, i), known, nil, row, found)
	}
	return out
}

// linesOf maps keys to line numbers for messages. It handles the usual layouts; other keys are
// reported without a line.
func linesOf(source string) map[string]int {
	at, count, prefix := map[string]int{}, map[string]int{}, ""
	line := 0
	for text := range strings.Lines(source) {
		line++
		text = strings.TrimSpace(text)
		if name, ok := strings.CutPrefix(text, "[["); ok {
			name, _, _ = strings.Cut(name, "]")
			name = strings.TrimSpace(name)
			prefix = fmt.Sprintf("%s[%d].", name, count[name])
			at[strings.TrimSuffix(prefix, ".")] = line
			count[name]++
			continue
		}
		if name, ok := strings.CutPrefix(text, "["); ok {
			name, _, _ = strings.Cut(name, "]")
			name = strings.TrimSpace(name)
			at[name] = line
			prefix = name + "."
			continue
		}
		key, _, ok := strings.Cut(text, "=")
		if ok && !strings.HasPrefix(key, "#") {
			key = prefix + strings.Trim(strings.TrimSpace(key), `"'`)
			if at[key] == 0 {
				at[key] = line
			}
		}
	}
	return at
}
