// This file turns errors into text, and escapes names so that none looks like a further line of the
// message.

package human

import (
	"io/fs"
	"os"
	"strings"

	"github.com/honeyant/honeyant"
)

// ErrorText is honeyant.Plain, with the newlines escaped in the paths that err is about and in the
// given ones. A path may be shown from another directory, so each of its names counts too.
func ErrorText(err error, paths ...string) string {
	text := honeyant.Plain(err)
	for _, path := range append(objects(err), paths...) {
		for _, name := range append([]string{path}, strings.Split(path, "/")...) {
			text = strings.ReplaceAll(text, name, strings.ReplaceAll(name, "\n", `\n`))
		}
	}
	return text
}

func objects(err error) (paths []string) {
	switch e := err.(type) {
	case *honeyant.Error:
		return append(objects(e.Err), e.Object)
	case *fs.PathError:
		return append(objects(e.Err), e.Path)
	case *os.LinkError:
		return append(objects(e.Err), e.Old, e.New)
	case interface{ Unwrap() error }:
		return objects(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			paths = append(paths, objects(inner)...)
		}
	}
	return paths
}
