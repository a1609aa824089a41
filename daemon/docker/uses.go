package docker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
)

// A counted use whose Unmount never comes lapses when the kernel has not shown it for this long.
const (
	lapseAfter       = 10 * time.Minute // longer than the start of a container
	orphanLapseAfter = 30 * time.Second // if its engine has ended
)

// Counted returns the use of a volume that the engine has announced. p may be nil.
func (p *Plugin) Counted(name string) volumes.Use {
	if p == nil {
		return volumes.Use{}
	}
	return p.driver.counted(name)
}

func (d *driver) counted(name string) volumes.Use {
	if n, _ := d.notes.of(name); n.counts() || n.starting > 0 {
		return volumes.UseBy("a container", len(n.Uses) > 0)
	}
	return volumes.Use{}
}

// enter comes before a use is counted. Uses that have lapsed go first: they would pass for the
// present engine's.
func (d *driver) enter(ctx context.Context, c *volumes.Client, name string) error {
	if n, _ := d.notes.of(name); n.counts() {
		if k, err := d.kernel(ctx); err == nil {
			d.warn(name, d.notes.change(name, func(n *note) { n.compare(k.Bound[name]) }))
		}
	}
	return d.record(ctx, c, name)
}

// record keeps other machines from removing a volume, even while this one is silent.
func (d *driver) record(ctx context.Context, c *volumes.Client, name string) error {
	if err := c.Enter(ctx, name); err != nil {
		return err
	}
	return d.notes.change(name, func(n *note) { n.Entered, n.recorded = true, true })
}

// count notes a Mount call that succeeds.
func (d *driver) count(ctx context.Context, name, id string, owns bool) error {
	engine, _ := processOf(callerOf(ctx)) // "" is an unknown one
	err := d.notes.change(name, func(n *note) {
		n.Entered, n.Engine, n.Seen, n.shown = true, engine, false, time.Now()
		if owns {
			n.Held, n.Uses = true, append(n.Uses, id)
		} else {
			n.Guests = append(n.Guests, id)
		}
	})
	if err != nil {
		_ = d.notes.change(name, func(n *note) { n.uncount(id) }) // the file has never had it
	}
	return err
}

func (n *note) uncount(id string) {
	if at := slices.Index(n.Uses, id); at >= 0 {
		n.Uses = slices.Delete(n.Uses, at, at+1)
	} else if at := slices.Index(n.Guests, id); at >= 0 {
		n.Guests = slices.Delete(n.Guests, at, at+1)
	}
	n.Seen = false
}

// compare holds the counted uses against the kernel's mounts, and drops them if their Unmount will
// not come. The kernel alone does not tell: a container may still be starting.
func (n *note) compare(bound volumes.Use) {
	restarted := n.shown.IsZero() // the engine may have given up on a daemon that was away
	if restarted || bound.Need != volumes.Nothing {
		n.shown = time.Now()
	}
	if bound.Need != volumes.Nothing {
		n.Seen = n.counts()
		return
	}
	var lapsed bool
	switch absent := time.Since(n.shown); {
	case n.Engine == "": // its containers may be as invisible as it is
		lapsed = n.Seen
	case hasEnded(n.Engine):
		lapsed = n.Seen || absent >= orphanLapseAfter
	default:
		lapsed = n.Seen && restarted || absent >= lapseAfter
	}
	if lapsed {
		n.Uses, n.Guests, n.Seen = nil, nil, false
	}
}

// unmount ends a use. If the colony is away, sweep releases the volume later.
func (d *driver) unmount(ctx context.Context, name, id string) error {
	d.endFill(name, id)
	if n, _ := d.notes.of(name); !n.open() {
		return nil
	}
	err := d.notes.change(name, func(n *note) { n.uncount(id) })
	ctx, cancel := context.WithTimeout(ctx, ownerPatience)
	defer cancel()
	d.warn(name, d.once(func(_ string, c *volumes.Client) error { return d.release(ctx, c, name) }))
	return err
}

// spare reports whether the machine has more of a volume than a use needs.
func (n note) spare(use volumes.Use) bool {
	return n.Held && use.Need < volumes.Ownership || n.Entered && use.Need == volumes.Nothing
}

// release gives up as much of a volume as nothing on this machine needs (D5). It leaves an
// ownership that somebody else has taken, such as `honeyant run` around the container.
func (d *driver) release(ctx context.Context, c *volumes.Client, name string) error {
	if n, _ := d.notes.of(name); !n.spare(d.counted(name)) {
		return nil
	}
	return d.exclusively(ctx, func() error {
		left, err := c.Leave(ctx, name)
		if err != nil || left.Need == volumes.Ownership {
			return err
		}
		if n, _ := d.notes.of(name); n.Held {
			now, err := d.Daemon.Ownership(ctx, c.Path(name))
			if err == nil && now.Mine && now.Holder == holder {
				err = d.Daemon.ReleaseOwnership(ctx, c.Path(name), now.Epoch)
			}
			if err != nil && !errors.Is(err, honeyant.NotExist) {
				return err
			}
		}
		return d.notes.change(name, func(n *note) {
			if n.Held = false; left.Need == volumes.Nothing && !n.counts() && n.starting == 0 {
				*n = note{}
			}
		})
	})
}

// sweep releases what no container uses: after a boot, after a release that failed or had to wait,
// and after a container has ended without a word from the engine.
func (d *driver) sweep(ctx context.Context) {
	if len(d.notes.open()) == 0 && d.notes.adopted.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ownerPatience)
	defer cancel()
	err := d.once(func(_ string, c *volumes.Client) error {
		k, err := d.kernel(ctx)
		if err != nil {
			return err
		}
		err = d.notes.adopt(k.Bound)
		for _, name := range d.notes.open() {
			var now note
			err = errors.Join(err, d.notes.change(name, func(n *note) { n.compare(k.Bound[name]); now = *n }))
			if now.spare(k.Bound[name]) {
				err = errors.Join(err, d.release(ctx, c, name))
			}
			if !now.recorded && (now.counts() || k.Bound[name].Need != volumes.Nothing) { // it began before this daemon
				_ = d.record(ctx, c, name) // the next sweep tries again
			}
		}
		return err
	})
	if err != nil && !errors.Is(err, honeyant.Unavailable) && ctx.Err() == nil {
		d.warn("", err)
	}
}
