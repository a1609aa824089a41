//go:build linux && !desk

// An application's database has a random name, so a tool for dumps finds another one by itself.
//
// Invariant: this only warns, since a person may want just that other database.

package remote

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// MissedByDump returns the applications that have a database on a server, if the command dumps
// that server and names none of their databases.
func (c *Command) MissedByDump(ctx context.Context, colony registry.Client) (missed []string) {
	if len(c.Args) == 0 || !slices.Contains([]string{"pg_dump", "mariadb-dump", "mysqldump"}, path.Base(c.Args[0])) {
		return nil
	}
	if slices.Contains(c.Args, "--all-databases") || slices.Contains(c.Args, "-A") {
		return nil
	}
	all, _ := registry.ListJSON[hosting.App](ctx, colony, registry.Apps) // it is only for a warning
	for _, a := range all {
		if a.Database == nil || a.Database.Server != c.Path {
			continue
		}
		if strings.Contains(strings.Join(c.Args, " "), a.Database.Name) {
			return nil
		}
		missed = append(missed, a.Name)
	}
	return missed
}
