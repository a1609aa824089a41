// Package docker is the volume driver "honeyant" for the Docker engine on this machine.
//
// The engine gets the directory of a volume on the daemon's mount, and binds it into containers.
// While one of them uses a volume that is not shared, this machine owns its tree.
//
// Invariants:
//
//	D1  The engine gets a path only while the colony is mounted there, and that of a volume that
//	    is not shared only while this machine owns it, or for a container that cannot write.
//	D2  A volume is noted on the disk before it is taken, so that a later daemon releases it.
//	D3  A volume is not taken back while a container from before its loss still has it.
//	D4  The driver never touches the mount: a daemon that waits for itself cannot exit.
//	D5  A volume is released only if the daemon finds no use of it (volumes.Use).
package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// The engine gives up on Mount, Unmount and Create after two minutes, and on the rest after one.
const (
	mountPatience = 110 * time.Second // for the colony, as when all machines start at once
	ownerPatience = 20 * time.Second  // for another machine to stop its container or to fall silent
	callPatience  = 50 * time.Second
	// Before it makes a local volume, the engine asks every driver for the name. So the wait for an
	// unknown name only outlasts a change of leader.
	namePatience = 15 * time.Second
	askPatience  = 5 * time.Second // for a list, and for a volume that is known
	endPatience  = 3 * time.Second // of a removal, for a use that is just ending
	pollEvery    = 250 * time.Millisecond
)

// holder labels the ownerships that the driver takes and releases.
const holder = "docker"

// Daemon is what the driver needs of the daemon's socket.
type Daemon interface {
	volumes.Caller
	TakeOwnership(ctx context.Context, path, holder string, force bool) (api.Ownership, error)
	ReleaseOwnership(ctx context.Context, path string, epoch uint64) error
	Ownership(ctx context.Context, path string) (api.Ownership, error)
}

// Options are what a Plugin needs of its node.
type Options struct {
	Dir    string // of the node
	Daemon Daemon
	// Mount returns where the colony is or will be mounted, or "". It keeps to last if it can.
	Mount func(last string) (path string, mounted bool)
	// Devices returns the minor device numbers of all the daemon's mounts.
	Devices func(context.Context) ([]uint32, error)
	Log     *slog.Logger
}

// driver answers the engine's calls.
type driver struct {
	Options
	notes  *notes
	owning syncx.Turn // held while an ownership or its notes change
	kernel func(context.Context) (volumes.Kernel, error)
	fills  sync.Map // "NAME/ID" of a use that may be filling a volume, to what ends that
}

func newDriver(o Options, boot string) *driver {
	kernel := func(ctx context.Context) (volumes.Kernel, error) { return volumes.AskKernel(ctx, o.Devices) }
	return &driver{Options: o, notes: loadNotes(o.Dir, boot, o.Log), owning: syncx.New(1), kernel: kernel}
}

// once calls f if the colony is mounted, and returns Unavailable otherwise.
func (d *driver) once(f func(mount string, c *volumes.Client) error) error {
	path, mounted := d.Mount(d.notes.mount())
	if !mounted {
		return &honeyant.Error{Kind: honeyant.Unavailable, Err: errors.New("the colony is not mounted")}
	}
	return f(path, volumes.New(path, d.Daemon))
}

// patiently repeats f while the colony is unavailable, and while another machine has the volume.
func (d *driver) patiently(ctx context.Context, patience time.Duration, f func(context.Context, string, *volumes.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var busySince time.Time
	for {
		err := d.once(func(mount string, c *volumes.Client) error { return f(ctx, mount, c) })
		switch {
		case api.Owned(err):
			if busySince.IsZero() {
				busySince = time.Now()
			}
			if time.Since(busySince) >= ownerPatience || wait.For(ctx, pollEvery) != nil {
				return err
			}
		case err == nil || !errors.Is(err, honeyant.Unavailable) && ctx.Err() == nil:
			return err
		case wait.For(ctx, pollEvery) != nil:
			return &honeyant.Error{Kind: honeyant.Unavailable,
				Err: fmt.Errorf("waited %v for the colony (%s); see `honeyant status`", patience, honeyant.Plain(err))}
		}
	}
}

func (d *driver) create(ctx context.Context, name string, given map[string]string) error {
	o, err := volumes.ParseOptions(given)
	if err := errors.Join(volumes.CheckName(name), notAClaim(name), err); err != nil {
		return err
	}
	return d.patiently(ctx, mountPatience, func(ctx context.Context, _ string, c *volumes.Client) error {
		v, err := c.Get(ctx, name)
		if err != nil || v.Removing || len(given) > 0 { // without options, any volume of that name will do
			v, err = c.Create(ctx, name, o)
		}
		if err != nil {
			return err
		}
		if v.Warning != "" {
			d.Log.Warn("docker: check the options of a volume", "volume", name, "warning", v.Warning)
		}
		return d.notes.change(name, func(*note) {})
	})
}

// get remembers a volume while the colony is away. The engine takes any error for "no such volume",
// and would give the container an empty local one.
func (d *driver) get(ctx context.Context, name string) (v volumes.Volume, err error) {
	if err := volumes.CheckName(name); err != nil {
		return v, err
	}
	patience := namePatience
	_, known := d.notes.of(name)
	if known {
		patience = askPatience
	}
	err = d.patiently(ctx, patience, func(ctx context.Context, _ string, c *volumes.Client) (err error) {
		v, err = c.Get(ctx, name)
		return err
	})
	switch {
	case err == nil:
		d.warn(name, d.notes.change(name, func(*note) {}))
	case errors.Is(err, honeyant.NotExist):
		d.warn(name, d.notes.forget(func(n string) bool { return n == name }))
	case known:
		return volumes.Volume{Name: name}, nil
	}
	return v, err
}

func (d *driver) list(ctx context.Context) (all []volumes.Volume, err error) {
	err = d.patiently(ctx, askPatience, func(ctx context.Context, _ string, c *volumes.Client) (err error) {
		all, err = c.List(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	present := map[string]bool{}
	for _, v := range all {
		present[v.Name] = true
	}
	d.warn("", d.notes.forget(func(name string) bool { return !present[name] }))
	return slices.DeleteFunc(all, func(v volumes.Volume) bool { return volumes.IsClaim(v.Name) }), nil
}

// notAClaim keeps Docker from making and removing Kubernetes' volumes. A container that names one
// still gets it: otherwise the engine would make an empty local volume.
func notAClaim(name string) error {
	if volumes.IsClaim(name) {
		return fmt.Errorf("volume %s: that is the name of a claim of Kubernetes; use kubectl", name)
	}
	return nil
}

// remove is called only if no container of this machine refers to the volume.
func (d *driver) remove(ctx context.Context, name string) error {
	if err := cmp.Or(volumes.CheckName(name), notAClaim(name)); err != nil {
		return err
	}
	if n, _ := d.notes.of(name); n.counts() {
		d.warn(name, d.notes.change(name, func(n *note) { n.Uses, n.Guests = nil, nil }))
	}
	began := time.Now()
	return d.patiently(ctx, callPatience, func(ctx context.Context, _ string, c *volumes.Client) error {
		err := d.release(ctx, c, name)
		if err == nil {
			err = c.Remove(ctx, name)
		}
		if api.Owned(err) && time.Since(began) >= endPatience {
			return errors.New(honeyant.Plain(err))
		} else if err != nil && !errors.Is(err, honeyant.NotExist) {
			return err
		}
		return d.notes.forget(func(n string) bool { return n == name })
	})
}

// mount returns the directory for the engine's use with this ID.
func (d *driver) mount(ctx context.Context, name, id string) (path string, err error) {
	if err := volumes.CheckName(name); err != nil {
		return "", err
	}
	var starting, entered, filled bool
	defer func() {
		if err != nil {
			d.endFill(name, id)
		}
		if starting {
			d.warn(name, d.notes.change(name, func(n *note) { n.starting-- }))
		}
	}()
	err = d.patiently(ctx, mountPatience, func(ctx context.Context, mount string, c *volumes.Client) error {
		v, err := c.Get(ctx, name)
		if err == nil && v.Removing {
			err = fmt.Errorf("volume %s: its removal is not finished; run `docker volume rm %s`", name, name)
		}
		if err == nil {
			err = d.notes.setMount(mount)
		}
		if err == nil && !starting {
			starting, err = true, d.notes.change(name, func(n *note) { n.Entered = true; n.starting++ })
		}
		if err == nil && !entered {
			err = d.enter(ctx, c, name)
			entered = err == nil
		}
		if err == nil && !filled {
			err = d.beginFill(ctx, c, name, id)
			filled = err == nil
		}
		if path = v.Path; err != nil {
			return err
		}
		if v.Shared || readsOnly(ctx, mount, name) {
			return d.count(ctx, name, id, false)
		}
		return d.exclusively(ctx, func() error { return d.take(ctx, v, id) })
	})
	if err != nil {
		return "", err
	}
	return path, nil
}

func (d *driver) exclusively(ctx context.Context, f func() error) error {
	if err := d.owning.Take(ctx); err != nil {
		return &honeyant.Error{Kind: honeyant.Unavailable, Err: err}
	}
	defer d.owning.Give()
	return f()
}

func (d *driver) take(ctx context.Context, v volumes.Volume, id string) error {
	now, err := d.Daemon.Ownership(ctx, v.Path)
	if err != nil {
		return err
	}
	elsewhere := busy("volume %s is in use on %s; stop its container there, or use a volume made with -o shared=true",
		v.Name, cmp.Or(now.Name, "another machine"))
	if !now.Mine {
		if err := d.checkLost(ctx, v.Name); err != nil {
			return err
		}
		if now.Node != "" && !now.Silent {
			return elsewhere
		}
		if err := d.notes.change(v.Name, func(n *note) { n.Held, n.Uses = true, nil }); err != nil { // D2
			return err
		}
	}
	if !now.Mine || now.Marking || now.Holder == holder {
		_, err = d.Daemon.TakeOwnership(ctx, v.Path, holder, false)
	}
	if api.Owned(err) {
		return elsewhere
	} else if err != nil {
		return err
	}
	return d.count(ctx, v.Name, id, true)
}

// checkLost comes before taking a volume that this machine does not own (D3).
func (d *driver) checkLost(ctx context.Context, name string) error {
	if n, _ := d.notes.of(name); !n.Held {
		return nil
	}
	k, err := d.kernel(ctx)
	if k.Bound[name].Need == volumes.Ownership {
		return busy("this machine has lost volume %s, and a container from before still has it; stop that first: docker ps --filter volume=%[1]s", name)
	}
	return err
}

// busy returns an error for which patiently waits as for another owner.
func busy(format string, args ...any) error {
	return &honeyant.Error{Kind: honeyant.Conflict, Err: fmt.Errorf(format, args...)}
}

func (d *driver) warn(name string, err error) {
	if err != nil {
		d.Log.Warn("docker: cannot note or release a volume; trying again later", "volume", name, "error", err)
	}
}
