// This file lets an application's command be a program of its release, such as one in
// node_modules/.bin. env looks for such a program as the application's user, so root never does.

package supervisor

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
)

const envProgram = "/usr/bin/env"

// maySearch reports whether a definition's program may be found in its release.
func maySearch(s *spec.Service) bool {
	return s.Release.App != "" && s.UID != 0 && len(s.Command) > 0 && !strings.Contains(s.Command[0], "/")
}

// StartCommand returns what the guard starts for a definition that is no recipe.
func StartCommand(dir string, s *spec.Service) []string {
	if maySearch(s) && !isInstalled(s.Command[0]) {
		return append([]string{envProgram}, s.Command...)
	}
	return AbsoluteCommand(dir, s.Command)
}

func isInstalled(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// addPrograms gives a release's processes their PATH, and its command the program that it finds.
// Root runs Compose, so a project gets neither.
func (l *launch) addPrograms(ctx context.Context, env map[string]string) error {
	if l.uid() == 0 || l.line() != nil {
		return nil
	}
	r, err := spec.LoadRelease(ctx, registry.Client{Call: l.call}, l.Release.App, l.Release.Number)
	if err != nil {
		return err
	}
	env["PATH"] = isolation.SearchPath(l.Dir, env["PATH"], r.Spec.HasBuild())
	if r.Spec.Procfile {
		l.Args = isolation.WithShell(l.Args)
	}
	if r.Spec.HasBuild() && !strings.Contains(l.Args[0], "/") {
		l.Args = append([]string{envProgram}, l.Args...)
	}
	if path.IsAbs(l.Args[0]) {
		l.Program = l.Args[0]
	}
	return nil
}

// Brings implements Data.
func (k *DataWatch) Brings(ctx context.Context, named spec.Release, program string) (bool, error) {
	r, err := spec.LoadRelease(ctx, registry.Client{Call: k.call}, named.App, named.Number)
	if err != nil || r.Spec.HasBuild() {
		return err == nil, err
	}
	tree, err := openTree(ctx, &Service{Call: k.Call, Path: k.Path, Dir: k.Dir, Release: named}, 0)
	if err != nil {
		return false, err
	}
	defer tree.Close()
	files, err := tree.Store.Manifest(named.Files)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(spec.ProgramDirs, func(dir string) bool {
		_, found := files.Find(path.Join(dir, program))
		return found
	}), nil
}

// checkProgram asks each release only once, since a look each pulse would take leases.
func (h *Host) checkProgram(ctx context.Context, s *spec.Service) *spec.Problem {
	program := s.Command[0]
	if h.inColony(program) || isInstalled(program) {
		return nil
	}
	if maySearch(s) {
		program = cmp.Or(spec.StandIns[program], program)
	}
	missing := &spec.Problem{Text: fmt.Sprintf("the program %s is not installed", program), Do: "Install it there"}
	isInterpreter := program == "php" || slices.Contains(spec.Interpreters, program) // a virtualenv only links to it
	switch {
	case isInstalled(program):
		return nil
	case !maySearch(s) || isInterpreter:
		return missing
	case h.searched != s.Release:
		brings, err := h.Data.Brings(ctx, s.Release, program)
		if err != nil {
			return &spec.Problem{Text: fmt.Sprintf("release %d cannot be searched for %s: %v", s.Release.Number, program, err), Do: "Run there: honeyant doctor"}
		}
		h.searched, h.brought = s.Release, brings
	}
	if h.brought {
		return nil
	}
	return missing
}
