package exports

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// test/nfs reads the versions through Samba.
func TestLinksFollowTheSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		colony := vfstest.NewCluster(t, 1, 1<<30)
		v, session := colony.OpenLeased(t, nil)
		fs := vfstest.OverVolume(v)
		keeper, group := snapshot.New(snapshot.Options{Meta: colony.Leader.Direct(), Volume: honeyant.MainVolume, State: colony.State()}), new(worker.Group)
		must(t, keeper.Start(t.Context(), group))
		defer group.Close()
		create := func(path, name string) {
			_, err := keeper.Create(t.Context(), path, name)
			must(t, err)
		}
		table := Open(Options{
			Dir: t.TempDir(), Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Address: func() string { return "127.0.0.1:7268" },
			Locate: func(path string) (string, error) { return strings.TrimPrefix(path, "/m/"), nil },
			Volume: func(context.Context) (*vfs.Volume, error) { return v, nil },
		})
		defer table.Close()
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { table.OfferSnapshots(ctx) })
		defer func() { stop(); running.Wait() }()
		file := t.TempDir() + "/honeyant.conf"
		expect := func(want ...string) {
			t.Helper()
			time.Sleep(time.Minute)
			links, _ := filepath.Glob(file + ".versions/*/*")
			for i, link := range links {
				target, _ := os.Readlink(link)
				links[i] = strings.TrimPrefix(filepath.Base(link), "@GMT-2000.01.01-") + " " + target
			}
			if strings.Join(links, ", ") != strings.Join(want, ", ") {
				t.Fatalf("the links are %q, want %q", links, want)
			}
		}

		must(t, fs.Symlink("/etc", "a"))
		create("/", "with a symlink")
		expect()
		must(t, errors.Join(fs.Rename("a", "link"), fs.Mkdir("a"), fs.Mkdir("a/sub"), fs.Mkdir("b")))
		_, err := table.Add(t.Context(), api.Export{Protocol: SMB, Path: "/m/a", SMBConfig: file, PreviousVersions: true})
		must(t, err)
		create("/b", "beside")
		create("/a/sub", "below")
		expect("00.01.00 /m/.snapshots/below")

		must(t, keeper.Remove(t.Context(), "below"))
		create("/", "below")                                                                            // an old name at a new time
		must(t, keeper.SetSchedule(t.Context(), snapshot.Schedule{Path: "/", Every: snapshot.Nightly})) // users cannot enter it
		expect("00.02.00 /m/.snapshots/below")
		if all := keeper.There(); !slices.ContainsFunc(all, func(s snapshot.Snapshot) bool { return s.Schedule == snapshot.Nightly }) {
			t.Fatalf("no night is among %v", all)
		}

		must(t, keeper.Remove(t.Context(), "below"))
		create("/a", "one")
		create("/a", "two")
		time.Sleep(time.Minute)
		if links, _ := filepath.Glob(file + ".versions/*/@GMT-*-00.03.0[01]"); len(links) != 2 {
			t.Errorf("two snapshots of one second have the links %q", links)
		}

		asked := session.Calls[meta.CodeGetXattr].Load()
		sub := api.Export{Protocol: SMB, Path: "/m/a/sub", SMBConfig: file, PreviousVersions: true}
		_, err = table.Add(t.Context(), sub)
		must(t, err)
		time.Sleep(time.Minute)
		links, _ := filepath.Glob(file + ".versions/*/*")
		if more := session.Calls[meta.CodeGetXattr].Load() - asked; len(links) != 4 || more > 0 {
			t.Errorf("a second share asked the leader for %d times; the links are %q", more, links)
		}

		sub.PreviousVersions = false
		_, err = table.Add(t.Context(), sub)
		must(t, err)
		_, err = table.Remove(t.Context(), api.Export{Path: "/m/a"})
		must(t, err)
		expect()
		if _, err := os.Stat(file + ".versions"); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the links' directory is left: %v", err)
		}
	})
}

// Neither an upgrade nor a repeated command, as from node restore, may open snapshots to anybody.
func TestVersionsAreOfferedOnlyOnRequest(t *testing.T) {
	table, _ := newTable(t)
	file := t.TempDir() + "/honeyant.conf"
	const released = `[{"protocol":"smb","path":"/m/a","to":["10.0.0.0/8"],"read_only":false,"name":"a","smb_config":%q,"root":2}]`
	must(t, os.WriteFile(table.file(), fmt.Appendf(nil, released, file), 0o600))
	must(t, os.WriteFile(file, nil, 0o644))
	expect := func(when string, want bool) {
		t.Helper()
		table = Open(table.o)
		t.Cleanup(table.Close)
		table.Restore(t.Context())
		must(t, table.linkVersions(t.Context(), map[string]offered{}))
		text, _ := os.ReadFile(file)
		_, err := os.Stat(file + ".versions")
		if !strings.Contains(string(text), "[a]") || strings.Contains(string(text), "shadow") != want || (err == nil) != want {
			t.Fatalf("%s: the links: %v; the sections:\n%s", when, err, text)
		}
	}
	expect("after the upgrade", false)
	e := table.entries[0].Export
	for _, e.PreviousVersions = range []bool{false, true} {
		_, err := table.Add(t.Context(), e)
		must(t, err)
		expect("after a repeated export", e.PreviousVersions)
	}
	e.SMBConfig = t.TempDir() + "/100%.conf"
	if _, err := table.Add(t.Context(), e); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("versions at a path that Samba cannot read: %v", err)
	}
}
