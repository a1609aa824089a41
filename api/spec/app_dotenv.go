// This file stores a deployed .env in the registry, because the colony's files are unencrypted on
// disks, in snapshots and in backups. The release links to each machine's copy. A text is stored
// whole before a release links to it, and never changes.

package spec

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
)

// DotEnvDir has a machine's copies, in its memory.
const DotEnvDir = "/run/honeyant-env"

// DotEnvTarget returns where the link to one of an application's texts leads.
func DotEnvTarget(app, id string) string { return DotEnvDir + "/" + app + "/" + id }

// IsDotEnvTarget reports whether a link leads to such a copy.
func IsDotEnvTarget(target string) bool { return strings.HasPrefix(target, DotEnvDir+"/") }

func dotEnvPrefix(app string) string { return registry.DotEnvs + app + "/" }

// LoadDotEnvs returns the texts of an application's releases, by their IDs.
func LoadDotEnvs(ctx context.Context, colony registry.Client, app string) (map[string][]byte, error) {
	pieces, err := colony.List(ctx, dotEnvPrefix(app))
	texts := map[string][]byte{}
	for _, piece := range pieces {
		id := dotEnvID(app, piece.Key)
		texts[id] = append(texts[id], piece.Value...)
	}
	return texts, err
}

func dotEnvID(app, key string) string {
	id, _, _ := strings.Cut(strings.TrimPrefix(key, dotEnvPrefix(app)), "/")
	return id
}

// StoreDotEnv stores a text in pieces, since it may be longer than one value.
func StoreDotEnv(ctx context.Context, colony registry.Client, app, id string, text []byte) error {
	for i, piece := range slices.Collect(slices.Chunk(text, registry.MaxValue)) {
		if err := colony.Put(ctx, fmt.Sprintf("%s%s/%02d", dotEnvPrefix(app), id, i), piece); err != nil {
			return err
		}
	}
	return nil
}

// PruneDotEnvs deletes an application's texts, except those with the given IDs.
func PruneDotEnvs(ctx context.Context, colony registry.Client, app string, keep map[string]bool) error {
	pieces, err := colony.List(ctx, dotEnvPrefix(app))
	for _, piece := range pieces {
		if err == nil && !keep[dotEnvID(app, piece.Key)] {
			err = colony.Put(ctx, piece.Key, nil)
		}
	}
	return err
}
