// A Compose project says its ports itself, and a release may change them.
//
// Invariant: they are read with the environment that the release will have.

package rollout

import (
	"errors"
	"os"
	"path"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/ui/typed/dotenv"
)

func (a *Application) findPort(next *hosting.ReleaseRecord, r *source.Request) error {
	s := &next.Spec
	if s.Kind != hosting.ComposeApp {
		return nil
	}
	dir, err := os.MkdirTemp("", "honeyant-project-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := unpack(dir, r.Compose); err != nil {
		return err
	}
	env := dotenv.Skim(a.projectDotEnv(s), next.Env)
	switch {
	case len(s.Sites) > 0:
		s.Port, a.Exposed, err = source.PublishedPort(dir, a.App.Name, env, s.AskedPort)
	case s.AskedPort != 0:
		s.Port, err = source.PortWithoutSite(dir, env, s.AskedPort)
	}
	if len(s.Sites) == 0 { // then all ports stay as the file has them
		a.Exposed = source.OpenPorts(dir, env)
	}
	if err != nil {
		return refusal("%w", err)
	}
	a.variables(s, r.Database).tellOfFixed(dir, env)
	return nil
}

// projectDotEnv returns the .env that the next release will have, which may be the live one's.
func (a *Application) projectDotEnv(s *hosting.AppSpec) []byte {
	if a.dotEnv != nil || !s.DotEnv {
		return a.dotEnv
	}
	tree, err := a.tree()
	if err != nil {
		return nil
	}
	defer tree.Close()
	m := a.currentManifest(tree)
	if m == nil {
		return nil
	}
	e, _ := m.Find(source.EnvFile)
	text, _ := tree.Store.ReadFile(e.Sum) // then it has none
	return text
}

func (v *variables) tellOfFixed(dir string, env map[string]string) {
	project, err := source.ReadCompose(dir, env)
	if err != nil || !v.hasDatabase {
		return
	}
	if fixed := project.Fixes(hosting.DatabaseVariables); len(fixed) > 0 {
		v.notice("The Compose file sets %s itself, and wins over --db. To use the colony's database, remove that setting.", hosting.Listed(fixed))
	}
}

func unpack(dir string, files map[string][]byte) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for name, text := range files {
		err = errors.Join(err, root.MkdirAll(path.Dir(name), 0o700), root.WriteFile(name, text, 0o600))
	}
	return err
}
