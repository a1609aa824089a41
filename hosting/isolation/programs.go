// This file finds the programs of an application's command, workers, jobs, migration and build, and
// of `app exec`. Root only puts the PATH together: each search happens after the change of user.

package isolation

import (
	"cmp"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	// DefaultPath is the PATH of a machine whose daemon has none.
	DefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	// standInDir has a link for each of spec.StandIns that the machine lacks.
	standInDir = "/run/honeyant-bin"
	bash       = "/bin/bash"
)

// SearchPath returns the PATH for a process that runs in dir as the application's user. Never give
// it to a process of root's. own is the application's variable of that name, or "".
//
// A built release's programs come before the machine's, as a virtualenv needs. Otherwise they come
// last, because a directory from a laptop may have programs that work only there.
func SearchPath(dir, own string, built bool) string {
	machine := []string{cmp.Or(own, os.Getenv("PATH"), DefaultPath)}
	var project []string
	for _, name := range spec.ProgramDirs {
		if !strings.Contains(dir, ":") { // PATH has no way to quote it
			project = append(project, filepath.Join(dir, name))
		}
	}
	all := slices.Concat(machine, project)
	if built {
		all = slices.Concat(project, machine)
	}
	if linkStandIns(standInDir) {
		all = append(all, standInDir)
	}
	return strings.Join(all, ":")
}

// linkStandIns reports whether dir has a link that the machine needs. Without one, the program's
// start says which name is missing.
func linkStandIns(dir string) (linked bool) {
	for name, other := range spec.StandIns {
		if _, err := exec.LookPath(name); err == nil {
			continue
		}
		target, err := exec.LookPath(other)
		if err == nil && replaceLink(target, filepath.Join(dir, name)) == nil {
			linked = true
		}
	}
	return linked
}

// replaceLink may run in several processes at once.
func replaceLink(target, link string) error {
	if old, _ := os.Readlink(link); old == target {
		return nil
	}
	dir := filepath.Dir(link)
	next := filepath.Join(dir, "."+rand.Text())
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755), os.Symlink(target, next)); err != nil {
		return err
	}
	return os.Rename(next, link)
}

// Shell returns the command that runs a line. It prefers bash, for which Procfiles are written.
// With +h, bash looks each program up anew, and so finds a virtualenv that the line has just made.
func Shell(line string) []string {
	if _, err := exec.LookPath(bash); err != nil {
		return []string{"/bin/sh", "-c", line}
	}
	return []string{bash, "--norc", "+h", "-c", line}
}

// WithShell gives a result of spec.LineCommand this machine's Shell, if it needs one.
func WithShell(command []string) []string {
	if len(command) == 3 && command[0] == "sh" && command[1] == "-c" {
		return Shell(command[2])
	}
	return command
}
