package sim_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/test/sim"
)

// A copy-on-write snapshot keeps its bytes through a power cut, and while the packs that hold them
// are rewritten and reclaimed.
func TestSnapshotSurvivesPowerCutAndRepack(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		awaitTrash(c) // level 2
		ctx, files := context.Background(), sim.Files{Host: c.Host(2), Unsynced: true}
		must := func(errs ...error) {
			if c.TB.Helper(); errors.Join(errs...) != nil {
				c.TB.Fatal(errs)
			}
		}
		must(files.Mkdir(ctx, "in"), files.Mkdir(ctx, "out"))
		sim.Sleep(3 * time.Second)
		var names []string
		kept := map[string][]byte{}
		for n := range 200 {
			name, data := fmt.Sprint("out/", n), bytes.Repeat([]byte{byte(n)}, 20_000)
			if n%5 == 0 {
				name = fmt.Sprint("in/", n)
				kept[".snapshots/one/"+name] = data
			}
			names = append(names, name)
			must(files.Create(ctx, name, data))
		}
		must(c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/in", Name: "one"}, nil))
		c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
		for _, name := range names[10:] {
			must(files.Remove(ctx, name))
		}
		must(files.Sync(ctx), c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/in", Name: "two"}, nil))
		c.PowerOff(1, 2, 3)
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		c.Settle()
		c.Host(2).Volume() // as at a boot: until then, its last packs may still get more commits
		c.Eventually("both snapshots", time.Minute, func() bool { return len(snapshots(c)) == 2 })
		emptyTrash(c)
		c.Eventually("new packs", 20*time.Minute, func() bool {
			sim.Sleep(30 * time.Second)
			s := status(c).Chunks
			return s.Rewritten > 0 && s.Sparse <= 1 && s.Dead == 0
		})
		if a, err := files.Stat(ctx, ".snapshots/one"); err != nil || !record.InView(a.Ino) {
			c.TB.Errorf("it is made of clones: %+v, %v", a, err)
		}
		same(c, 3, kept)
		fsck(c)
	})
}
