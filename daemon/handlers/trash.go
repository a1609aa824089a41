package handlers

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// TrashRequest names a part of the trash.
type TrashRequest struct {
	Path  string `json:"path,omitempty"` // empty: all of it
	Limit int    `json:"limit,omitempty"`
}

// TrashReply is a part of the trash. Root is the mount to which its paths are relative.
type TrashReply struct {
	trash.Listing
	Root string `json:"root"`
}

// UndeleteReply is a restore from the trash. Root is the mount to which its path is relative.
type UndeleteReply struct {
	trash.Restored
	Root string `json:"root"`
}

// leaderTrash is the leader's side of trashCommands. Paths start at the volume's root.
type leaderTrash struct {
	direct  meta.Doer // this node's own leader
	state   State
	tracker tracker
	listing syncx.Turn
}

// bin returns the trash, on the leader.
func (lt *leaderTrash) bin() trash.Bin {
	return trash.Bin{Meta: lt.direct, State: lt.state.View(), Volume: honeyant.MainVolume, Listing: lt.listing, Chunks: lt}
}

// Gone reports whether a chunk has no copy left.
func (lt *leaderTrash) Gone(c *meta.ChunkInfo) bool {
	m := lt.tracker.Map()
	return m != nil && maintenance.Gone(m, c) // without a map the restore fails anyway
}

// The leader's commands also learn which ordinary user asks.
type (
	trashRequest struct {
		TrashRequest
		As *acl.Caller `json:"as,omitempty"`
	}
	// UndeleteRequest continues a restore from the trash.
	UndeleteRequest struct {
		trash.Wanted
		As *acl.Caller `json:"as,omitempty"`
	}
)

// maxTrashEntries bounds one listing.
const maxTrashEntries = 10_000

func (lt *leaderTrash) trashFor(who *acl.Caller) trash.Bin {
	b := lt.bin()
	b.As = who
	return b
}

func (lt *leaderTrash) listTrash(ctx context.Context, req trashRequest) (trash.Listing, error) {
	return lt.trashFor(req.As).List(ctx, req.Path, min(req.Limit, maxTrashEntries))
}

func (lt *leaderTrash) purgeTrash(ctx context.Context, req trashRequest) (trash.Listing, error) {
	return lt.trashFor(req.As).Empty(ctx, req.Path)
}

func (lt *leaderTrash) undelete(ctx context.Context, req UndeleteRequest) (trash.Restored, error) {
	return lt.trashFor(req.As).Restore(ctx, req.Wanted)
}

// trashCommands take this machine's paths, and ask the leader.
type trashCommands struct {
	ask    askFunc
	paths  *paths
	access *access
}

// continueRestore takes paths from the root of the volume, as Restored.Next has them.
func (tc *trashCommands) continueRestore(ctx context.Context, w trash.Wanted) (r trash.Restored, err error) {
	if err := cmp.Or(tc.access.reach(ctx, w.Path), tc.access.reach(ctx, w.To)); err != nil {
		return r, err
	}
	err = TrashUndeleteMethod.Call(ctx, tc.ask, UndeleteRequest{w, caller(ctx)}, &r)
	return r, err
}

// onTrash makes a leader's command take local paths.
func (tc *trashCommands) onTrash(m endpoint.Method[trashRequest, trash.Listing]) func(context.Context, TrashRequest) (TrashReply, error) {
	return func(ctx context.Context, req TrashRequest) (r TrashReply, err error) {
		if r.Root = tc.paths.anyMount(); req.Path != "" {
			r.Root, req.Path, err = tc.paths.within(req.Path)
		}
		if err = cmp.Or(err, tc.paths.flushLocal(ctx)); err == nil {
			err = mountedAt(r.Root, m.Call(ctx, tc.ask, trashRequest{req, caller(ctx)}, &r.Listing))
		}
		return r, err
	}
}

// inVolume turns this machine's paths into those of the volume, and returns their mount.
func (tc *trashCommands) inVolume(w trash.Wanted) (root string, _ trash.Wanted, err error) {
	if root, w.Path, err = tc.paths.within(w.Path); err == nil && w.To != "" {
		root, w.To, err = tc.paths.within(w.To)
		w.To = "/" + w.To
	}
	return root, w, err
}

func (tc *trashCommands) restoreDeleted(ctx context.Context, w trash.Wanted) (r UndeleteReply, err error) {
	r.Root, w, err = tc.inVolume(w)
	if err = cmp.Or(err, tc.paths.flushLocal(ctx)); err == nil {
		r.Restored, err = tc.continueRestore(ctx, w)
		err = mountedAt(r.Root, err)
	}
	return r, err
}

// parseRetention reads the value of a policy's trash key, for meta.SetRetention.
func parseRetention(value string) (seconds int64, err error) {
	switch value {
	case "off", "0":
		return -1, nil
	case "auto", inherit:
		return 0, nil
	}
	if err := parse.CheckMonths(value); err != nil {
		return 0, err
	}
	d, err := config.ParseDuration(value)
	if err != nil || d < time.Minute {
		return 0, fmt.Errorf("%q: want off, auto, or a duration of a minute or more, such as 12h or 30d", value)
	}
	return int64(d / time.Second), nil
}
