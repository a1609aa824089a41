// This file defers references to the variables of --db, whose values only the colony knows. It
// marks them with a byte that no file can contain.

package dotenv

import (
	"maps"
	"slices"
	"strings"
)

// mark stands before and behind the name of an awaited variable.
const mark = "\x00"

// Awaited returns the names of the variables that wait for Complete.
func Awaited(env map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(env)), func(name string) bool { return !strings.Contains(env[name], mark) })
}

// Complete gives the awaited variables their values.
func Complete(env, values map[string]string) {
	for _, name := range Awaited(env) {
		parts := strings.Split(env[name], mark)
		for i := 1; i < len(parts); i += 2 {
			parts[i] = values[parts[i]]
		}
		env[name] = strings.Join(parts, "")
	}
}
