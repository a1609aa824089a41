// This file provides the env_file that Compose needs in an application's directory with --in-place.
// It never changes a .env that somebody else has put there.

package compose

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/hosting/source"
)

// ProvideEnvFileInPlace writes a .env if such a project needs one, unless it has its own. The file
// has only names, whose values Compose takes from its environment.
func (l *AppLine) ProvideEnvFileInPlace() error {
	const name = source.EnvFile
	if !l.app.InPlace {
		return nil
	}
	root, err := os.OpenRoot(l.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	var old []byte
	info, err := root.Lstat(name)
	if err == nil && info.Mode().IsRegular() {
		old, err = root.ReadFile(name)
	}
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	ours := strings.HasPrefix(string(old), source.EnvFileHead)
	text := source.EnvFileHead + strings.Join(slices.Sorted(maps.Keys(l.app.Env)), "\n") + "\n"
	switch {
	case ours && !l.skimmed.NamesEnvFile():
		return root.Remove(name)
	case info != nil && !ours, !l.skimmed.NamesEnvFile(), string(old) == text:
		return nil
	}
	const next = name + ".honeyant" // an empty file would look like the application's
	_ = root.Remove(next)           // it is there only after a crash
	f, err := root.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return root.Rename(next, name)
}
