// This file has Compose read a project on the receiving member. If that has no Compose, and the
// project includes other files, the deploy says that those were not read.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// standIn is the value of each variable of a database that is yet to be made. It may be a port.
const standIn = "15432"

// printedProject spares the second draft of a deploy the wait for Compose.
type printedProject struct {
	variables string
	text      []byte
	err       error
}

// readProject reads the next release's project, with the environment that it will have.
func readProject(ctx context.Context, a *Application, next *spec.ReleaseRecord, r *source.Request) (*source.ComposeProject, error) {
	dir, err := os.MkdirTemp("", "honeyant-project-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	dotEnv := a.projectDotEnv(&next.Spec)
	if err := unpack(dir, r, a.offered, dotEnv); err != nil {
		return nil, err
	}
	app := compose.App{Name: a.App.Name, Env: a.App.Database.Variables()}
	for _, name := range spec.DatabaseVariables {
		if r.Database != "" && a.App.Database == nil {
			app.Env[name] = standIn
		}
	}
	own := maps.Clone(next.Env)
	dotenv.Complete(own, app.Env)
	maps.Copy(app.Env, own)
	env := dotenv.Skim(dotEnv, app.Env)
	text, unread := printProject(ctx, a, app, dir, fmt.Sprintf("%q", env))
	if unread == nil {
		return source.ParseCompose(text, env)
	}
	project, err := source.SkimCompose(dir, env)
	if err != nil {
		return nil, refusal("%w", err)
	}
	if project.Partial {
		a.notice("Ports under include or extends are not known, because Compose has not read the project on this member: %v.", unread)
	}
	return project, nil
}

func printProject(ctx context.Context, a *Application, app compose.App, dir, variables string) ([]byte, error) {
	if a.Print == nil {
		return nil, errors.New("there is none")
	}
	if a.printed.variables != variables {
		text, err := a.Print(app, ctx, dir)
		a.printed = printedProject{variables, text, err}
	}
	return a.printed.text, a.printed.err
}

// unpack leaves the files empty whose contents have not arrived yet.
func unpack(dir string, r *source.Request, offered []manifest.Entry, dotEnv []byte) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for name, text := range r.Compose {
		if err := source.CheckComposeSize(name, text); err != nil {
			return refusal("%w", err)
		}
		if err := errors.Join(root.MkdirAll(path.Dir(name), 0o700), root.WriteFile(name, text, 0o600)); err != nil {
			return err
		}
	}
	if err := root.WriteFile(source.EnvFile, dotEnv, 0o600); err != nil {
		return err
	}
	return source.Outline(root, offered, func(e manifest.Entry) error {
		f, err := root.OpenFile(e.Path, os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		return f.Close()
	})
}
