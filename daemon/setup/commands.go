package setup

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/shell"
)

// ReloadSamba is the command that makes Samba read its shares again.
const ReloadSamba = "systemctl restart smbd"

// Line joins words to a line that a shell splits into the same words, and that steers no terminal.
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if parse.Clean(word) == word {
			quoted[i] = shell.Word(word)
			continue
		}
		var b strings.Builder
		for _, c := range []byte(word) {
			if c < ' ' || c > '~' || c == '\'' || c == '\\' {
				fmt.Fprintf(&b, `\%03o`, c)
			} else {
				b.WriteByte(c)
			}
		}
		quoted[i] = "$'" + b.String() + "'"
	}
	return strings.Join(quoted, " ")
}

// Flags turns a stored export or site into the flags that made it: each key is named after one. A
// key of a later version thus makes the command fail, and not serve more than it did.
func Flags(stored json.RawMessage, except ...string) (flags []string, err error) {
	var fields map[string]any
	if err := json.Unmarshal(stored, &fields); err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		flag := "--" + strings.NewReplacer("_", "-", "admins", "admin").Replace(key)
		values, several := fields[key].([]any)
		if !several {
			values = []any{fields[key]}
		}
		for _, value := range values {
			switch {
			case slices.Contains(except, key), value == nil, value == false, value == "":
			case value == true:
				flags = append(flags, flag)
			default:
				flags = append(flags, fmt.Sprint(flag, "=", value))
			}
		}
	}
	return flags, nil
}
