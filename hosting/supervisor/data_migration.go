// This file runs a paused release's migration; see spec.MigrationRun. Only the start that has
// claimed it runs it. A later start means that the first has died, and records a failure.

package supervisor

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/wait"
)

// plainWords is a line that needs no shell, which an image may lack.
var plainWords = lazyregexp.New(`^[\w./-]+( +[\w./:=@,+-]+)*$`)

// migrate returns when the service is stopped. An earlier end would count as a crash.
func (l *launch) migrate(ctx context.Context, root *os.Root) error {
	claim := rand.Text()
	run, err := l.noteMigration(ctx, func(run *spec.MigrationRun) {
		switch run.Claim {
		case "", claim:
			run.Claim, run.Machine = claim, l.Self.Name
		default:
			run.Ended = true
			run.Failure = "The migration was cut off on " + run.Machine + ", which has failed or lost touch with the colony."
		}
	})
	if err == nil && !run.Ended {
		failure := l.runMigration(ctx, root)
		l.Say(spec.MigrationEndLine(l.Release))
		l.stopContainers(ctx)
		_, err = l.noteMigration(ctx, func(run *spec.MigrationRun) { run.Ended, run.Failure = true, failure })
	}
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// stopContainers lets a database in one of them save its state. The guard would only kill it.
func (l *launch) stopContainers(ctx context.Context) {
	project := compose.Parse(l.Dir, l.Args)
	if project == nil {
		return
	}
	project.Env = l.UserEnv
	if err := compose.Run(project.Compose(ctx, "stop")); err != nil {
		l.Say("its containers have not stopped in order: " + err.Error())
	}
}

// noteMigration insists, since a migration whose success is not recorded would be undone.
func (l *launch) noteMigration(ctx context.Context, edit func(*spec.MigrationRun)) (spec.MigrationRun, error) {
	for ctx.Err() == nil {
		run, err := spec.UpdateMigrationRun(ctx, registry.Client{Call: l.call}, l.Release, edit)
		if err == nil {
			return run, nil
		}
		l.Say("cannot record the migration yet: " + err.Error())
		_ = wait.For(ctx, checkPace) // the loop sees the end
	}
	return spec.MigrationRun{}, ctx.Err()
}

// runMigration returns why it has failed, or "".
func (l *launch) runMigration(ctx context.Context, root *os.Root) string {
	cmd, err := l.prepareMigration(ctx, root)
	if err != nil {
		return fmt.Sprintf("The migration could not start on %s: %.600s.", l.Self.Name, err)
	}
	cmd.Env = append(os.Environ(), l.UserEnv...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: l.User}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // the guard kills it later
	err = cmd.Run()
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case exited && exit.ExitCode() > 0:
		return fmt.Sprintf("The migration exited with code %d on %s.", exit.ExitCode(), l.Self.Name)
	case err != nil:
		return fmt.Sprintf("The migration has failed on %s: %.600s.", l.Self.Name, err)
	}
	return ""
}

func (l *launch) prepareMigration(ctx context.Context, root *os.Root) (*exec.Cmd, error) {
	r, err := spec.LoadRelease(ctx, registry.Client{Call: l.call}, l.Release.App, l.Release.Number)
	if err != nil {
		return nil, err
	}
	if err := l.prepareRelease(ctx); err != nil {
		return nil, err
	}
	line := isolation.Shell(r.Spec.Migration.Line)
	switch r.Spec.Kind {
	case spec.ComposeApp:
		line, err = l.inContainer(ctx, root, &r.Spec)
	case spec.CommandApp:
		err = l.prepareCommand(ctx, root)
	default: // PHP runs on all machines, so no write may bind it to this one
		err = l.enterSandbox(ctx)
	}
	if err != nil {
		return nil, err
	}
	return exec.CommandContext(ctx, line[0], line[1:]...), nil
}

// inContainer returns a line of `compose run`, which also starts what the container depends on.
func (l *launch) inContainer(ctx context.Context, root *os.Root, spec *spec.AppSpec) ([]string, error) {
	if err := l.prepareProject(ctx, root); err != nil {
		return nil, err
	}
	project := compose.Parse(l.Dir, l.Args)
	if project == nil {
		return nil, errors.New("its command is not Compose")
	}
	project.Env = l.UserEnv
	config, err := project.Read(ctx)
	if err != nil {
		return nil, err
	}
	name, err := migratingContainer(config, spec)
	if err != nil {
		return nil, err
	}
	words := []string{"sh", "-c", spec.Migration.Line}
	if plainWords.MatchString(spec.Migration.Line) {
		words = strings.Fields(spec.Migration.Line)
	}
	run := []string{"run", "--rm", "-T"}
	if spec.Dockerfile { // an entry point may be the server itself, and no file could replace it
		run, words = append(run, "--entrypoint", words[0]), words[1:]
	}
	return slices.Concat(l.Args[:slices.Index(l.Args, "up")], run, []string{name}, words), nil
}

// migratingContainer returns the one that was named, the only one, or the one with the port.
func migratingContainer(config *compose.Config, spec *spec.AppSpec) (string, error) {
	names, named := slices.Sorted(maps.Keys(config.Services)), spec.Migration.Container
	for _, name := range names {
		isUsual := len(names) == 1
		for _, p := range config.Services[name].Ports {
			isUsual = isUsual || spec.Port != 0 && p.Published == fmt.Sprint(spec.Port)
		}
		if name == named || named == "" && isUsual {
			return name, nil
		}
	}
	return "", fmt.Errorf("name its container with --migrate-in: %s", strings.Join(names, ", "))
}
