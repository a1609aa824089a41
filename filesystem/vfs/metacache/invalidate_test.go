package metacache

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	keys "github.com/honeyant/honeyant/meta/record"
)

func TestWatchersTellTheCallerOnlyWhatItLacks(t *testing.T) {
	ws := new(watchers)
	var got []string
	call := func(who string, why Cause, inos ...honeyant.Ino) string { return fmt.Sprint(who, inos, why) }
	watch := func(who string) InvalidateFunc {
		return func(_ context.Context, inos []honeyant.Ino, why Cause) { got = append(got, call(who, why, inos...)) }
	}
	expect := func(want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		got = nil
	}
	through, stop := ws.Watch(watch("own"))
	ws.Watch(watch("other"))
	ctx := through(t.Context())

	ws.invalidateTouched(ctx, []keys.Touched{{Ino: 5, Version: 2, Changed: true}, {Ino: 6, Changed: true}, {Ino: 7, Version: 1}})
	expect(call("own", ChangedLocally, 5), call("other", ChangedRemotely, 5, 6))
	ws.InvalidateWritten(ctx, 5, false)
	expect(call("other", ChangedRemotely, 5))
	ws.InvalidateWritten(ctx, 5, true)
	expect(call("own", ChangedLocally, 5), call("other", ChangedRemotely, 5))
	stop()
	ws.Invalidate([]honeyant.Ino{5}, Evicted)
	expect(call("other", Evicted, 5))
}
