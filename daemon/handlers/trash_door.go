package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/meta/acl"
)

// gatewayRequest is a request of the gateway as the leader gets it.
type gatewayRequest struct {
	door.Request
	As *acl.Caller `json:"as,omitempty"`
}

type gatewayListing struct {
	Entries []*trash.Deletion `json:"entries"`
	More    bool              `json:"more"`
}

// forDoor makes a leader's command take the gateway's local directory.
func (tc *trashCommands) forDoor(name string) api.Method {
	return api.Typed(func(ctx context.Context, req door.Request) (reply json.RawMessage, err error) {
		var root string
		root, req.Dir, err = tc.paths.within(req.Dir)
		if err = cmp.Or(err, tc.paths.flushLocal(ctx), tc.access.reach(ctx, path.Join(req.Dir, path.Clean("/"+req.Name)))); err == nil {
			err = mountedAt(root, tc.ask(ctx, name, gatewayRequest{req, caller(ctx)}, &reply))
		}
		return reply, err
	})
}

func (tc *trashCommands) carry(ctx context.Context, params json.RawMessage) (any, error) {
	return tc.forDoor(string(trashCarryMethod))(ctx, params)
}

func (lt *leaderTrash) carryDeletions(ctx context.Context, req gatewayRequest) (more bool, err error) {
	return lt.bin().Carry(ctx, req.Dir)
}

func (lt *leaderTrash) listDeletions(ctx context.Context, req gatewayRequest) (r gatewayListing, err error) {
	list, err := lt.trashFor(req.As).Deletions(ctx, req.Dir, req.Name)
	filter := strings.ToLower(req.Filter)
	r.Entries = slices.DeleteFunc(list, func(d *trash.Deletion) bool { return !strings.Contains(strings.ToLower(d.Name), filter) })
	size := 0
	for i, d := range r.Entries {
		const fixed, escaped = 160, 2 // bytes of JSON: for an entry, and at a guess for a byte of its name
		if size += fixed + escaped*len(d.Name); i >= req.Limit || size > maxForward*3/4 {
			r.Entries, r.More = r.Entries[:i], true
			break
		}
	}
	return r, err
}

func (lt *leaderTrash) undoDeletion(ctx context.Context, req gatewayRequest) (trash.Restored, error) {
	return lt.trashFor(req.As).Undo(ctx, req.Dir, req.ID, req.Name)
}

func (lt *leaderTrash) purgeDeletion(ctx context.Context, req gatewayRequest) (api.None, error) {
	return api.None{}, lt.trashFor(req.As).Purge(ctx, req.Dir, req.ID)
}
