package edges

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// remember notes what the writer sees of a sample. The reader must see the same.
func (c *colony) remember(s *sample) (err error) {
	if s.want, err = readTree(c.at(s.top)); err != nil {
		return err
	}
	return c.holds(s.top, s.want)
}

func (c *colony) setPolicyAndQuota(s *sample) error {
	dir := c.at(path.Dir(s.file))
	return errors.Join(c.do("policy", "set", dir, "copies=3"), c.do("quota", "set", dir, "1000000files"))
}

// saveAndDelete leaves the samples only in a snapshot and in the trash.
func (c *colony) saveAndDelete(samples []*sample, name string) {
	c.Must(c.do("snapshot", "create", c.at("/"), "--name", name))
	c.each(samples, "rm -r", func(s *sample) error { return os.RemoveAll(c.at(s.top)) })
}

// bringBack restores the samples from the trash, and then replaces them from the snapshot.
func (c *colony) bringBack(samples []*sample, name string) {
	c.each(samples, "from the trash", c.undelete)
	c.each(samples, "from the snapshot", func(s *sample) error {
		if err := c.do("restore", c.at(s.top)+"@"+name, "--yes"); err != nil {
			return err
		}
		return c.holds(s.top, s.want)
	})
}

// undelete expects all that fits the trash, and a report of the rest.
func (c *colony) undelete(s *sample) error {
	fit := s.fitForTrash()
	err := c.do("trash", "restore", c.at(s.top), "--since", "1d")
	if s.closed && err != nil && strings.Contains(err.Error(), "choose a new name with --to") {
		return c.do("trash", "restore", c.at(s.file), "--to", c.at(s.top+"/rescued"))
	}
	if len(fit) < len(s.want) {
		if err == nil || !strings.Contains(err.Error(), "too large for the trash") {
			return fmt.Errorf("the restore does not say that it is incomplete: %v", err)
		}
		err = c.findLoss(s)
	}
	return errors.Join(err, c.holds(s.top, fit))
}

func (c *colony) findLoss(s *sample) error {
	var list api.LossList
	if err := c.ask(&list, "losses"); err != nil {
		return err
	}
	if !slices.ContainsFunc(list.Losses, func(l api.Loss) bool { return l.Kind == "trash" && strings.HasPrefix(l.Path, s.top) }) {
		return errors.New("it is not in the record of losses")
	}
	return nil
}

// nameInCommands gives the sample's file and its directory to the commands that take a path.
func (c *colony) nameInCommands(s *sample) error {
	if _, exists := s.want[strings.TrimPrefix(s.file, s.top)]; !exists {
		return nil
	}
	steps := []func(*sample) error{c.explain}
	if s.named {
		steps = append(steps, c.own, c.undeleteBeside, c.snapshotAndRestore, c.schedule, c.link)
	}
	var failed []error
	for _, step := range steps {
		err := step(s)
		// No program can pass such a path to the kernel either.
		if len(s.file) > unix.PathMax && wantRefusal(err, "too long") == nil {
			continue
		}
		failed = append(failed, err)
	}
	return errors.Join(failed...)
}

func (c *colony) explain(s *sample) error {
	var versions []snapshot.Version
	err := c.ask(&versions, "snapshot", "ls", c.at(s.file))
	if err == nil && len(versions) == 0 {
		err = errors.New("no snapshot has it")
	}
	return errors.Join(err, c.do("why", c.at(s.file)))
}

func (c *colony) own(s *sample) error {
	dir := c.at(path.Dir(s.file))
	if err := c.do("owner", "take", dir); err != nil {
		return err
	}
	return errors.Join(c.do("owner", "ls"), c.do("owner", "release", dir), c.do("owner", "rm", dir))
}

// link shows a bucket beside the sample's file for a moment.
func (c *colony) link(s *sample) error {
	at := c.at(path.Dir(s.file) + "/" + s.draw(honeyant.MaxName))
	if err := c.do("volume", "link", "s3://"+buckettest.Name+"/linked", at, "--endpoint", c.endpoint); err != nil {
		return err
	}
	_, err := readTree(at)
	return errors.Join(err, c.do("volume", "links"), c.do("volume", "unlink", at))
}

// addsCopy runs a command that must put the sample's original file beside the present one.
func (c *colony) addsCopy(s *sample, args ...string) error {
	dir := c.reader.Mount + path.Dir(s.file)
	before, err := readTree(dir)
	if err != nil {
		return err
	}
	if err := c.do(args...); err != nil {
		return err
	}
	after, err := readTree(dir)
	for key := range after {
		if _, old := before[key]; !old {
			before[key] = s.want[strings.TrimPrefix(s.file, s.top)]
			return after.differs(before)
		}
	}
	return errors.Join(err, fmt.Errorf("%s has made no file", args[0]))
}

func (c *colony) undeleteBeside(s *sample) error {
	if len(s.fitForTrash()) < len(s.want) {
		return nil
	}
	if err := errors.Join(reach(c.at(s.file), false, os.Remove), s.content(1)); err != nil {
		return err
	}
	return c.addsCopy(s, "trash", "restore", c.at(s.file))
}

func (c *colony) snapshotAndRestore(s *sample) error {
	if err := c.addsCopy(s, "restore", c.at(s.file)+"@new"); err != nil {
		return err
	}
	var made snapshot.Snapshot
	if err := c.ask(&made, "snapshot", "create", c.at(path.Dir(s.file))); err != nil {
		return err
	}
	want, err := readTree(c.at(s.top))
	if err = errors.Join(err, s.content(100)); err != nil {
		return err
	}
	if err := c.do("restore", c.at(s.file)+"@"+made.Name, "--yes"); err != nil {
		return err
	}
	return errors.Join(c.holds(s.top, want), c.removeSnapshot(made.Name))
}

// removeSnapshot asks the daemon, since the name may look like a flag.
func (c *colony) removeSnapshot(name string) error {
	return api.NewClient(c.writer.Dir).Call(c.t.Context(), "snapshot.rm", map[string]string{"name": name}, nil)
}

func (c *colony) schedule(s *sample) error {
	dir := c.at(path.Dir(s.file))
	if err := c.do("snapshot", "schedule", dir, "monthly"); err != nil {
		return err
	}
	c.awaitScheduled(s.top)
	return c.do("snapshot", "schedule", dir, "off")
}

// awaitScheduled waits until a schedule has made a snapshot at or below top.
func (c *colony) awaitScheduled(top string) {
	c.await("a scheduled snapshot", func() error {
		var all []snapshot.Snapshot
		err := c.ask(&all, "snapshot", "ls")
		for _, one := range all {
			if one.Schedule != "" && one.State == snapshot.Ready && strings.HasPrefix(one.Path, top) {
				return nil
			}
		}
		return errors.Join(err, errors.New("there is none"))
	})
}
