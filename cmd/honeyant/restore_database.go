//go:build linux && !desk

// This file guards the restore of a database's directory from the trash. A server may replay
// deleted logs that return, so they are mixed with newer files only on request.

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/loss"
	"github.com/honeyant/honeyant/internal/shell"
)

func restoreFromTrash(ctx context.Context, o *options, w trash.Wanted, force bool) error {
	if w.To == "" && !force && holdsDatabase(w.Path) {
		dir := command.Clean(shell.Word(filepath.Clean(w.Path)))
		err := acceptLoss(loss.Loss{What: fmt.Sprintf("%s holds a database. The trash has old logs and tables that its server has deleted, and those can damage it.", dir),
			Advice: fmt.Sprintf("Restore a file by its own path, or the whole database: honeyant restore %s@yesterday. If you have deleted these files yourself, add --force", dir)})
		if err != nil {
			return err
		}
	}
	return recovery.RestoreDeleted(ctx, o.console(), w)
}

// holdsDatabase reports whether a directory has the data of a server, or is that of a recipe.
func holdsDatabase(dir string) bool {
	for _, marker := range []string{"ibdata1", "PG_VERSION", "appendonly.aof.manifest", "data/ibdata1", "data/PG_VERSION", "appendonlydir/appendonly.aof.manifest"} {
		if _, err := os.Lstat(filepath.Join(dir, marker)); err == nil {
			return true
		}
	}
	return false
}
