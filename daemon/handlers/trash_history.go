// The drive's versions need the trash of one path. Both commands only read. They are not for
// ordinary users, who cannot enter the directory that the answers point to.

package handlers

import (
	"context"
	"encoding/json"
	"path"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta/record"
)

// forHistory makes a leader's command take the gateway's local directory.
func (tc *trashCommands) forHistory(name string) api.Method {
	return api.Typed(func(ctx context.Context, q record.TrashQuery) (reply json.RawMessage, err error) {
		var root string
		root, q.Dir, err = tc.paths.within(q.Dir)
		if err == nil && q.ID == 0 { // an entry with an ID has arrived
			err = tc.paths.flushLocal(ctx)
		}
		if err == nil {
			err = mountedAt(root, tc.ask(ctx, name, q, &reply))
		}
		return reply, err
	})
}

func (lt *leaderTrash) history(ctx context.Context, q record.TrashQuery) (record.TrashPage, error) {
	return lt.bin().History(ctx, q)
}

func (lt *leaderTrash) retention(ctx context.Context, q record.TrashQuery) (time.Duration, error) {
	return lt.bin().Retention(ctx, path.Join("/", q.Dir, path.Clean("/"+q.Name)))
}
