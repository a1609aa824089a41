package metacache

import (
	"context"
	"strings"

	keys "github.com/honeyant/honeyant/meta/record"
)

// A put builds a file under a name with record.PutPrefix, renames it, and then calls fsync. So all
// its changes share one flush, also with other puts, and that fsync reports a refusal.

// IsPut reports whether a name is that of a put's file.
func IsPut(name string) bool { return strings.HasPrefix(name, keys.PutPrefix) }

type putKey struct{}

// Putting returns the context for the rename of a put's file, whose bytes have been committed. lost
// returns an error if the file has lost a change. It must not block.
func Putting(ctx context.Context, lost func() error) context.Context {
	return context.WithValue(ctx, putKey{}, lost)
}

// putLost returns an error if the file that a put renames has lost a change. With mu held and no
// error, the leader applies the rename only if it applies the file's earlier changes.
func putLost(ctx context.Context) error {
	if lost, ok := ctx.Value(putKey{}).(func() error); ok {
		return lost()
	}
	return nil
}
