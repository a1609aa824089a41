// A restore must know which directories keep their users apart, and runs where no mount is.
//
// Invariant: this reads only the definitions.

package spec

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
)

// WalledDirectories returns those of the drives, PHP sites and services. It leaves out what cannot
// be read, since a restore must work in a damaged colony too.
func WalledDirectories(ctx context.Context, colony registry.Client) (dirs []string) {
	sites, _ := registry.ListJSON[Site](ctx, colony, registry.Sites)
	services, _ := registry.ListJSON[Service](ctx, colony, registry.Services)
	for _, s := range sites {
		dirs = append(append(dirs, s.Writable()...), s.PHP, s.Home)
	}
	for _, s := range services {
		dirs = append(dirs, s.Path)
	}
	slices.Sort(dirs)
	return slices.DeleteFunc(slices.Compact(dirs), func(dir string) bool { return dir == "" })
}
