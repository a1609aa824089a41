package snapshot

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// abreast is how many directories are cloned concurrently. Each mostly waits for the quorum.
const abreast = 8

// paced pauses after each operation for as long as it took, to leave the leader time for other
// calls. Cloning a tree writes many keys to every voter's database, and all calls stall if its
// compaction falls behind.
type paced struct{ meta.Doer }

// Do implements meta.Doer.
func (p paced) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	began := time.Now()
	r, err := p.Doer.Do(ctx, op)
	if err != nil {
		return r, err
	}
	select {
	case <-time.After(time.Since(began)):
	case <-ctx.Done(): // the operation has still succeeded
	}
	return r, nil
}

// A cloner clones a directory tree. Its methods run on many goroutines.
type cloner struct {
	k     *Manager
	slow  paced
	group *errgroup.Group
	room  uint64                   // inodes that it may create
	told  func(made, bytes uint64) // reports each operation's progress

	beyondQuota bool // see meta.CloneEntries

	// linking is indexed by inode number. It keeps two hard links to one file from both cloning it.
	// Take it before mu.
	linking [64]syncx.Turn
	mu      sync.Mutex                    // guards what follows
	links   map[honeyant.Ino]honeyant.Ino // clones of files that have several names
	made    uint64
	mixed   []string
}

// clone clones the contents of directory src into dst.
func (k *Manager) clone(ctx context.Context, src, dst honeyant.Ino, told func(made, bytes uint64)) (mixed []string, err error) {
	c, ctx, err := k.newCloner(ctx, told)
	if err != nil {
		return nil, err
	}
	c.group.Go(worker.Guard(ctx, func() error { return c.directory(ctx, "", src, dst) }))
	err = c.group.Wait()
	return c.mixed, err
}

// cloneOne clones the single entry that from names, and everything below it.
func (k *Manager) cloneOne(ctx context.Context, from meta.CloneEntries, told func(made, bytes uint64)) (honeyant.Ino, []string, error) {
	c, ctx, err := k.newCloner(ctx, told)
	if err != nil {
		return 0, nil, err
	}
	var top honeyant.Ino
	c.beyondQuota = from.BeyondQuota
	c.group.Go(worker.Guard(ctx, func() error {
		from.Volume = k.o.Volume
		r, err := meta.Do(ctx, c.slow, &from)
		if err != nil {
			return err
		}
		if len(r.Left) != 1 {
			return honeyant.E("snapshot.Clone", honeyant.Invalid, from.Name, errors.New("snapshots of snapshots are not made"))
		}
		top = r.Left[0].Dst
		return c.rest(ctx, "", from.Src, from.Dst, r)
	}))
	err = c.group.Wait()
	return top, c.mixed, err
}

func (k *Manager) newCloner(ctx context.Context, told func(made, bytes uint64)) (*cloner, context.Context, error) {
	st, err := meta.Do(ctx, k.o.Meta, &meta.StatFS{Volume: k.o.Volume})
	if err != nil {
		return nil, nil, err
	}
	c := &cloner{k: k, slow: paced{k.o.Meta}, told: told, room: k.o.MaxInodes - min(k.o.MaxInodes, st.Inodes), links: map[honeyant.Ino]honeyant.Ino{}}
	for i := range c.linking {
		c.linking[i] = syncx.New(1)
	}
	c.group, ctx = errgroup.WithContext(ctx)
	c.group.SetLimit(abreast)
	return c, ctx, nil
}

// directory clones the contents of one directory. at is its path relative to the top.
func (c *cloner) directory(ctx context.Context, at string, src, dst honeyant.Ino) error {
	op := &meta.CloneEntries{Volume: c.k.o.Volume, Src: src, Dst: dst, BeyondQuota: c.beyondQuota}
	for {
		r, err := meta.Do(ctx, c.slow, op)
		if errors.Is(err, honeyant.Stale) {
			return nil // it was deleted meanwhile
		}
		if err != nil {
			return err
		}
		if err := c.rest(ctx, at, src, dst, r); err != nil {
			return err
		}
		op.After = r.Last
		if r.EOF {
			return nil
		}
	}
}

// rest finishes the entries that a CloneEntries has left: subdirectories, hard links and large
// files.
func (c *cloner) rest(ctx context.Context, at string, src, dst honeyant.Ino, r *meta.ClonedReply) error {
	if err := c.count(r); err != nil {
		return err
	}
	for _, e := range r.Left {
		below := path.Join(at, e.Name)
		work := func() error {
			if err := completeXattrs(ctx, &c.k.o, e); err != nil {
				return err
			}
			switch {
			case e.Dst == 0:
				return c.link(ctx, at, src, dst, e)
			case e.Type == honeyant.ModeDir:
				return c.directory(ctx, below, e.Src, e.Dst)
			case e.More && e.Type == honeyant.ModeFile:
				return c.follow(ctx, below, dst, e)
			}
			return nil
		}
		if !c.group.TryGo(worker.Guard(ctx, work)) {
			if err := work(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *cloner) count(r *meta.ClonedReply) error {
	c.told(uint64(r.Made), r.Bytes)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.made += uint64(r.Made); c.made > c.room {
		return honeyant.E("", honeyant.NoSpace, "", fmt.Errorf("with it there would be more than %d million files and directories, snapshots included; remove old ones: honeyant snapshot ls", c.k.o.MaxInodes/1e6))
	}
	return nil
}

// link clones one name of a file with several. The first name clones the file, and later ones link
// to that clone.
func (c *cloner) link(ctx context.Context, at string, src, dst honeyant.Ino, e meta.Cloned) error {
	r, err := c.cloneName(ctx, src, dst, e)
	if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Stale) {
		return nil // the name was deleted meanwhile
	}
	if err != nil {
		return err
	}
	return c.rest(ctx, at, src, dst, r)
}

// cloneName is the step of link that makes the name. Only the first name keeps the others waiting.
func (c *cloner) cloneName(ctx context.Context, src, dst honeyant.Ino, e meta.Cloned) (*meta.ClonedReply, error) {
	one := c.linking[e.Src%honeyant.Ino(len(c.linking))]
	if err := one.Take(ctx); err != nil {
		return nil, err
	}
	c.mu.Lock()
	op := &meta.CloneEntries{Volume: c.k.o.Volume, Src: src, Dst: dst, Name: e.Name, Link: c.links[e.Src], BeyondQuota: c.beyondQuota}
	c.mu.Unlock()
	if op.Link != 0 {
		one.Give()
		return meta.Do(ctx, c.slow, op)
	}
	defer one.Give()
	r, err := meta.Do(ctx, c.slow, op)
	if err == nil && len(r.Left) == 1 {
		c.mu.Lock()
		c.links[r.Left[0].Src] = r.Left[0].Dst
		c.mu.Unlock()
	}
	return r, err
}

// followRounds bounds the passes over a file that keeps changing.
const followRounds = 50

// follow finishes cloning a file with many extents. If the file keeps changing, it is listed as
// mixed.
func (c *cloner) follow(ctx context.Context, at string, dst honeyant.Ino, e meta.Cloned) error {
	op := &meta.Follow{Volume: c.k.o.Volume, Src: e.Src, Dst: e.Dst, BeyondQuota: c.beyondQuota}
	for round := 0; round < followRounds; {
		r, err := meta.Do(ctx, c.k.o.Meta, op)
		if errors.Is(err, honeyant.Stale) { // it was deleted meanwhile
			_, err = meta.Do(ctx, c.k.o.Meta, &meta.Unlink{Volume: c.k.o.Volume, Parent: dst, Name: e.Name})
			return err
		}
		if err != nil || r.Whole {
			return err
		}
		if op.From == 0 {
			op.Version = r.Version
		}
		if op.From = r.Next; op.From == 0 {
			round++
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.mixed) < maxMixed {
		c.mixed = append(c.mixed, at)
	}
	return nil
}
