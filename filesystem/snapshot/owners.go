package snapshot

import (
	"context"
	"strings"

	"github.com/honeyant/honeyant/meta"
)

// checkOwners refuses a restore into or over a tree with an owner. The leader would refuse it too,
// but only after the work is done.
func checkOwners(ctx context.Context, o *Options, to string) error {
	all, err := meta.Do(ctx, o.Meta, &meta.ListOwners{Volume: o.Volume, Paths: true})
	if err != nil {
		return err
	}
	for _, tree := range all.Owners {
		if tree.Node != 0 && (strings.HasPrefix(to+"/", tree.Path+"/") || strings.HasPrefix(tree.Path, to+"/")) {
			return tree.RestoreRefusal()
		}
	}
	return nil
}
