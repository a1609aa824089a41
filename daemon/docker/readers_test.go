package docker

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
)

func TestOnlyASavedReadOnlyMountCounts(t *testing.T) {
	data := t.TempDir()
	save := func(file, text string) {
		t.Helper()
		file = filepath.Join(data, file)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ctx := context.WithValue(t.Context(), callerKey{}, os.Getpid())
	save("volumes/metadata.db", "")
	save("containers/new/hosts", "")
	save("containers/backup/config.v2.json", `{"MountPoints":{"/a":{"Name":"data","RW":false},"/b":{"Name":"out","RW":true}}}`)
	save("containers/both/config.v2.json", `{"MountPoints":{"/a":{"Name":"twice","RW":false},"/b":{"Name":"twice","RW":true},"/c":{"Name":"unsaid"}}}`)
	if readsOnly(ctx, "/srv/colony", "data") {
		t.Error("a caller that is no Docker engine only reads")
	}
	db, err := os.Open(filepath.Join(data, "volumes/metadata.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for name, want := range map[string]bool{"data": true, "out": false, "twice": false, "unsaid": false, "unknown": false} {
		if got := readsOnly(ctx, "/srv/colony", name); got != want {
			t.Errorf("%s: %t", name, got)
		}
	}
	if readsOnly(ctx, data, "data") || readsOnly(t.Context(), "/srv/colony", "data") {
		t.Error("an engine that lies on the mount, or an unknown one, only reads")
	}
	if save("containers/torn/config.v2.json", `{"MountPoints":{"/a":{"Name":"data"`); readsOnly(ctx, "/srv/colony", "data") {
		t.Error("a container that cannot be read only reads")
	}
}

func TestTheLockedContainerIsTheCaller(t *testing.T) {
	for _, c := range []struct {
		locked, failing []string
		want            bool
	}{
		{locked: []string{"r2"}, want: true},
		{failing: []string{"r1"}, want: true}, // it is being created
		{locked: []string{"w2"}},
		{locked: []string{"r1", "w1"}},
		{locked: []string{"r1"}, failing: []string{"w1"}},
		{}, // an engine that locks nothing
	} {
		synctest.Test(t, func(t *testing.T) {
			got := readerIsLocked(t.Context(), []string{"r1", "r2"}, []string{"w1", "w2"}, func(ctx context.Context, id string) bool {
				if slices.Contains(c.locked, id) {
					<-ctx.Done()
					return false
				}
				return !slices.Contains(c.failing, id)
			})
			if got != c.want {
				t.Errorf("%+v: %t", c, got)
			}
		})
	}
}
