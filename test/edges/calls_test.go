package edges

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// These commands take a value n. Each leaves the room that it took.

func (c *colony) mkdirAll(dir string) string {
	c.Must(reach(dir, true, func(short string) error { return os.Mkdir(short, 0o755) }))
	return dir
}

func (c *colony) nestedQuotas(n int) error {
	top := c.at(c.newDir())
	err := times(n, func(i int) error { return c.do("quota", "set", c.mkdirAll(top+strings.Repeat("/q", i+1)), "1GB") })
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(top), c.do("restore", top))
}

func (c *colony) quotaSize(n int) error {
	dir := c.at(c.newDir())
	if err := c.do("quota", "set", dir, fmt.Sprint(n, "B")); err != nil {
		return err
	}
	return os.WriteFile(dir+"/f", []byte("x"), 0o644)
}

func (c *colony) snapshotName(n int) error {
	dir := c.newDir()
	name := "s" + strings.ReplaceAll(seedtest.OddText.Name(c.chance, n-1), "@", "a")
	if err := c.do("snapshot", "create", c.at(dir), "--name", name); err != nil {
		return err
	}
	_, err := os.Stat(c.at("/.snapshots/" + name + dir))
	return errors.Join(err, c.do("restore", c.at(dir)+"@"+name), c.do("snapshot", "rm", name, "--yes"))
}

func (c *colony) snapshotDepth(n int) error {
	return c.snapshotOf(c.newDir() + strings.Repeat("/d", n-1))
}

func (c *colony) snapshotPath(n int) error {
	top := c.newDir() + "/"
	return c.snapshotOf(top + seedtest.OddWide.Path(c.chance, n-len(top+`""`)))
}

func (c *colony) snapshotOf(dir string) error {
	if err := c.do("snapshot", "create", c.mkdirAll(c.at(dir)), "--name", "deep"); err != nil {
		return err
	}
	return errors.Join(c.do("restore", c.at(dir)+"@deep"), c.removeSnapshot("deep"))
}

func (c *colony) holder(n int) error {
	dir := c.at(c.newDir())
	if err := c.do("owner", "take", dir, "--holder", seedtest.OddText.Name(c.chance, n)); err != nil {
		return err
	}
	return errors.Join(c.do("owner", "release", dir), c.do("owner", "rm", dir))
}

func (c *colony) machineName(n int) error {
	id := c.writer.Name
	if err := c.do("node", "label", id, "--name", strings.Repeat("m", n)); err != nil {
		return err
	}
	return c.do("node", "label", id, "--name", id)
}

// schedules fills n bytes with schedules, counting the longest time of their last snapshot.
func (c *colony) schedules(n int) error {
	const count = 4
	const overhead = len(`{"path":"","every":"monthly","keep":"12","last":"2006-01-02T15:04:05.999999999+07:00"},`)
	if err := c.do("snapshot", "schedule", c.at("/"), "off"); err != nil && !strings.Contains(err.Error(), "no such schedule") {
		return err // the default would take some of the bytes
	}
	for i := range count {
		top := c.newDir()
		size := share(n-len("["), count, i) - overhead - len(top+"/")
		dir := c.mkdirAll(c.at(top + "/" + seedtest.OddWide.Path(c.chance, size)))
		if err := c.do("snapshot", "schedule", dir, "monthly"); err != nil {
			return err
		}
		defer func() { c.check("removing a schedule", c.do("snapshot", "schedule", dir, "off")) }()
		c.awaitScheduled(top)
	}
	var all []snapshot.Schedule
	err := c.ask(&all, "snapshot", "schedule")
	for _, s := range all {
		if s.Last.IsZero() {
			return errors.New("a schedule has not noted its snapshot")
		}
	}
	return err
}

// owners runs the command only for the last tree: thousands of processes would take long.
func (c *colony) owners(n int) error {
	ctx, daemon := c.t.Context(), api.NewClient(c.writer.Dir)
	top := c.mkdirAll(c.at(c.newDir() + "/" + seedtest.OddText.Path(c.chance, 680)))
	for i := range n {
		dir := c.mkdirAll(fmt.Sprint(top, "/", i))
		var err error
		if i < n-1 {
			_, err = daemon.TakeOwnership(ctx, dir, seedtest.OddText.Name(c.chance, 128), false)
		} else {
			err = c.do("owner", "take", dir)
		}
		if err != nil {
			return err
		}
		defer func() {
			c.Must(daemon.ReleaseOwnership(ctx, dir, 0))
			c.Must(daemon.Call(ctx, "owner.rm", api.OwnerRequest{Path: dir}, nil))
		}()
	}
	return c.do("owner", "ls")
}

func (c *colony) exports(n int) error {
	top, address := c.at(c.newDir()), socket.FreeAddressFor(c.t, "127.0.0.1")
	for range n {
		dir := c.mkdirAll(top + "/" + seedtest.OddText.Name(c.chance, 255))
		if err := c.do("export", dir, "--to", "127.0.0.1", "--listen", address); err != nil {
			return err
		}
		defer func() { c.check("removing an export", c.do("export", "rm", dir)) }()
	}
	return c.do("export", "ls")
}

// buckets adds to those of the last call. They stay, so that the backup goes to all of them.
func (c *colony) buckets(n int) error {
	var stores []api.StoreStatus
	if err := c.ask(&stores, "store", "ls"); err != nil {
		return err
	}
	have := len(stores) - len(c.Machines)
	return times(n-have, func(i int) error {
		name := fmt.Sprint("bucket", have+i)
		return c.do("store", "add", "s3://"+buckettest.Name+"/"+name, "--name", name, "--endpoint", c.endpoint)
	})
}
