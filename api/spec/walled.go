// This file lists the directories that keep their users apart. It reads only the registry, because
// a restore runs without a mount.

package spec

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
)

// WalledDirectories returns those of the drives, sites and services. It leaves out what cannot
// be read, since a restore must work in a damaged colony too.
func WalledDirectories(ctx context.Context, colony registry.Client) (dirs []string) {
	sites, _ := registry.ListJSON[Site](ctx, colony, registry.Sites)
	services, _ := ServiceClaims(ctx, colony, nil)
	// A restore takes the definition of its service away, and names the directory in its record.
	changing, _ := registry.ListJSON[struct{ Dir string }](ctx, colony, ProcedurePrefix)
	for _, s := range sites {
		dirs = append(append(dirs, s.Writable()...), s.Root, s.PHP, s.Home)
	}
	for _, s := range services {
		dirs = append(dirs, s.Dir)
	}
	for _, p := range changing {
		dirs = append(dirs, p.Dir)
	}
	slices.Sort(dirs)
	return slices.DeleteFunc(slices.Compact(dirs), func(dir string) bool { return dir == "" })
}
