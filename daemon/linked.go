package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"path"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/filesystem/bucketmount"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/parse"
)

// openLinked prepares the linked buckets. Nothing is read until a program looks into one.
func (n builder) openLinked(context.Context) error {
	n.bucketLinks = &buckets.LinkTable{Meta: n.doer, Vault: n.agent.Vault, Transport: n.parts.Buckets}
	n.linked = &bucketmount.Tree{
		Catalog: &bucketmount.Catalog{FS: n.parts.FS, Dir: catalogDir(n.parts.FS, string(n.dir.Layout), n.log), Log: n.log},
		Resolve: n.bucketLinks.Resolve,
		Cached: func(ctx context.Context, ref honeyant.ChunkRef, origin bucketmount.ReadFunc, p []byte, off uint32) error {
			return n.cache.read(ctx, ref, inBucket, origin, p, off)
		},
	}
	n.start(n.bucketLinks.Run)
	return nil
}

// catalogDir returns the directory for this boot's catalog, and removes those of earlier boots.
func catalogDir(fs vfs.FS, home string, log *slog.Logger) string {
	boot := cmp.Or(proc.BootID(), rand.Text())
	dir := filepath.Join(home, "linked")
	names, _ := fs.List(dir) // missing until a link is used
	for _, name := range names {
		if name == boot {
			continue
		}
		if err := fs.RemoveAll(filepath.Join(dir, name)); err != nil {
			log.Warn("cannot remove an old catalog of linked buckets", "error", err)
		}
	}
	return filepath.Join(dir, boot)
}

// linkCommands link and unlink buckets.
type linkCommands struct {
	locate func(path string) (rel string, err error)
	table  *buckets.LinkTable
}

// linkPath returns the request's path from the volume's root.
func (lc *linkCommands) linkPath(req api.LinkRequest) (rel string, err error) {
	if rel = req.Path; !req.InVolume {
		rel, err = lc.locate(path.Clean(req.Path))
	}
	return path.Join("/", parse.UnescapePath(rel)), err
}

func (lc *linkCommands) link(ctx context.Context, req api.LinkRequest) (s api.LinkStatus, err error) {
	if req.Path, err = lc.linkPath(req); err != nil {
		return s, err
	}
	return lc.table.Link(ctx, req)
}

func (lc *linkCommands) unlink(ctx context.Context, req api.LinkRequest) (api.None, error) {
	at, err := lc.linkPath(req)
	if err == nil {
		err = lc.table.Unlink(ctx, at)
	}
	return api.None{}, err
}
