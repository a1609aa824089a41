package access

import (
	"context"

	"github.com/honeyant/honeyant/gateway/code"
	"github.com/honeyant/honeyant/gateway/ledger"
	"github.com/honeyant/honeyant/gateway/users"
)

// Watch ends the visitor's running request once loggedIn reports false or a folder is taken away.
// door is the served directory. Call stop when the request is done.
func (who Visitor) Watch(ctx context.Context, door string, loggedIn func() bool) (stop func()) {
	req := ledger.From(ctx)
	if req == nil {
		return func() {}
	}
	keepsFolders := who.Users.KeepsFolders(who.Name, door)
	return users.Watch(func() bool { return loggedIn() && keepsFolders() }, func() {
		req.Kill(&ledger.Ending{Code: code.ClientKilled, Text: "its password, key or folder was changed or removed", By: "operator"})
	})
}
