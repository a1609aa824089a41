// Package saved reads text files and secrets as editors and shells of any system save them.
package saved

import (
	"fmt"
	"os"
	"strings"
)

// Trim removes the byte-order mark and the line end that "$(cat FILE)" leaves around a value.
func Trim(value string) string { return strings.TrimSpace(strings.TrimPrefix(value, "\ufeff")) }

// Env returns a variable of the environment, trimmed.
func Env(name string) string { return Trim(os.Getenv(name)) }

// AsUTF8 returns a name under which the SDK of AWS can read a file of profiles once. It takes only
// names, and silently skips what follows a byte-order mark, is UTF-16 or has CR line ends. The
// converted text goes through a pipe, since it holds secrets.
func AsUTF8(path string) (name string, done func(), err error) {
	saved, _ := os.ReadFile(path) // the SDK judges a file that cannot be read
	text, err := Text(saved)
	if err != nil {
		return "", nil, fmt.Errorf("%s: %w", path, err)
	}
	if text == string(saved) {
		return path, func() {}, nil
	}
	r, w, err := os.Pipe()
	if err != nil {
		return "", nil, err
	}
	go func() {
		_, _ = w.WriteString(text) // it fails if nobody reads
		w.Close()
	}()
	return fmt.Sprint("/dev/fd/", r.Fd()), func() { r.Close() }, nil
}
