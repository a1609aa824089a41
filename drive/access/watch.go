package access

import (
	"context"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

// Watch ends the visitor's running request once loggedIn reports false or a folder is taken away.
// door is the served directory. Call stop when the request is done.
func (who Visitor) Watch(ctx context.Context, door string, loggedIn func() bool) (stop func()) {
	req := inflight.From(ctx)
	if req == nil {
		return func() {}
	}
	keepsFolders := who.Users.KeepsFolders(who.Name, door)
	return users.Watch(func() bool { return loggedIn() && keepsFolders() }, func() {
		req.Kill(&inflight.Ending{Code: logcode.ClientKilled, Text: "its password, key or folder was changed or removed", By: "operator"})
	})
}
