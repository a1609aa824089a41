// This file writes an application's .env to /run on each machine. Only root and the application's
// user can reach a copy, and only by its link: the directory cannot be listed, so other releases'
// secrets stay hidden.

package isolation

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// Provide makes the release's .env readable on this machine, and returns its variables. Call it
// before any of its programs starts.
func Provide(ctx context.Context, colony registry.Client, named spec.Release) (map[string]string, error) {
	env, err := spec.ReleaseEnvironment(ctx, colony, named)
	if err != nil {
		return nil, err
	}
	if err := ProvideDotEnvs(ctx, colony, named.App); err != nil {
		return nil, err
	}
	return env, nil
}

// ProvideDotEnvs is the part of Provide that needs no stored release.
func ProvideDotEnvs(ctx context.Context, colony registry.Client, name string) error {
	dir := filepath.Join(spec.DotEnvDir, name)
	earlier, _ := os.ReadDir(dir) // first, so that a copy of a text that is stored meanwhile stays
	texts, err := spec.LoadDotEnvs(ctx, colony, name)
	if err != nil {
		return err
	}
	removeStale(dir, earlier, texts)
	if len(texts) == 0 {
		return nil
	}
	app, err := spec.LoadApp(ctx, colony, name)
	if err != nil {
		return err
	}
	if err := writeDotEnvs(dir, app.UID, texts); err != nil {
		return fmt.Errorf("cannot provide its .env: %w", err)
	}
	return nil
}

// removeStale also removes a directory, which Docker makes for a bind that is missing.
func removeStale(dir string, present []fs.DirEntry, texts map[string][]byte) {
	for _, e := range present {
		if e.IsDir() || texts[e.Name()] == nil && !strings.HasPrefix(e.Name(), ".") {
			_ = os.RemoveAll(filepath.Join(dir, e.Name())) // else the next start does
		}
	}
}

// writeDotEnvs may run in several processes at once.
func writeDotEnvs(dir string, uid uint32, texts map[string][]byte) error {
	err := errors.Join(os.MkdirAll(dir, 0o700), os.Chmod(filepath.Dir(dir), 0o711), os.Chown(dir, 0, int(uid)), os.Chmod(dir, 0o710))
	if err != nil {
		return err
	}
	for id, text := range texts {
		if err := writeCopy(filepath.Join(dir, id), text); err != nil {
			return err
		}
	}
	return nil
}

// writeCopy leaves the file to any user of a container that binds it.
func writeCopy(file string, text []byte) error {
	const readOnly fs.FileMode = 0o444
	if old, err := os.ReadFile(file); err == nil && bytes.Equal(old, text) {
		return nil
	}
	next := filepath.Join(filepath.Dir(file), "."+rand.Text())
	if err := errors.Join(os.WriteFile(next, text, readOnly), os.Chmod(next, readOnly)); err != nil {
		return errors.Join(err, os.Remove(next))
	}
	return os.Rename(next, file)
}
