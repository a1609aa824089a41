// This file rewrites a symlink that reaches the deployed directory from outside, because that
// directory has another path in the colony. Laravel makes such a link.

package source

import (
	"os"
	"path"
	"path/filepath"
	"strings"
)

// LeadsOut reports whether the target of a link, as it is written, leaves the directory.
func LeadsOut(name, target string) bool {
	return path.IsAbs(target) || !filepath.IsLocal(path.Join(path.Dir(name), target))
}

// relativeTarget follows a target only until it has entered the directory. So the links on the way
// there do not matter, those inside stay, and the target itself need not exist.
func relativeTarget(dir, name, target string) string {
	if !LeadsOut(name, target) {
		return target
	}
	top, _ := filepath.Abs(dir) // else the next step fails
	top, err := filepath.EvalSymlinks(top)
	if err != nil {
		return target
	}
	at := "/"
	if !path.IsAbs(target) {
		at = filepath.Join(top, path.Dir(name))
	}
	steps := strings.Split(target, "/")
	for i, step := range steps {
		at, err = filepath.EvalSymlinks(filepath.Join(at, step))
		if err != nil {
			break
		}
		if inside := path.Join(pathFrom(top, at), path.Join(steps[i+1:]...)); filepath.IsLocal(inside) {
			relative, _ := filepath.Rel(path.Dir(name), inside) // both begin at the top
			return relative
		}
	}
	return target
}

// pathFrom returns the way from top to a path, neither of which has links. It knows top under any
// name, such as in other letters on a Mac.
func pathFrom(top, at string) string {
	a, _ := os.Stat(top) // then they are not the same
	b, _ := os.Stat(at)
	if os.SameFile(a, b) {
		return "."
	}
	way, _ := filepath.Rel(top, at) // both are absolute
	return way
}
