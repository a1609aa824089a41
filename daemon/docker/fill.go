package docker

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/wait"
)

// The engine copies an image's files into an empty volume, between a Mount and an Unmount. Another
// engine would take the first of those files for all. So each use of an empty volume keeps other
// uses waiting, until it ends or turns out to be no copy.

const (
	fillBegins = 5 * time.Second // with its first file, at the latest
	fillPause  = time.Second     // each look from another machine costs the copy its lease
	fillLasts  = 10 * time.Minute
)

// beginFill returns Unavailable while another use fills the volume.
func (d *driver) beginFill(ctx context.Context, c *volumes.Client, name, id string) error {
	empty, err := c.Fill(ctx, name, id)
	if errors.Is(err, honeyant.Unavailable) {
		_ = wait.For(ctx, fillPause) // the caller sees the end of ctx
	}
	if !empty {
		return err
	}
	ctx, end := context.WithTimeout(context.WithoutCancel(ctx), fillLasts)
	if _, watched := d.fills.LoadOrStore(name+"/"+id, end); watched {
		end()
		return nil
	}
	go func() {
		defer end()
		d.watchFill(ctx, c, name, id)
		d.fills.Delete(name + "/" + id)
		d.warn(name, d.patiently(context.WithoutCancel(ctx), fillLasts, func(ctx context.Context, _ string, c *volumes.Client) error {
			return c.Filled(ctx, name, id)
		}))
	}()
	return nil
}

// watchFill returns when ctx or the engine ends, or when the use turns out to be no copy.
func (d *driver) watchFill(ctx context.Context, c *volumes.Client, name, id string) {
	engine, _ := processOf(callerOf(ctx)) // "" is an unknown one
	began := time.Now()
	for pause := pollEvery; wait.For(ctx, pause) == nil && !hasEnded(engine); {
		if k, _ := d.kernel(ctx); k.Bound[name].Need != volumes.Nothing { // a container has started
			return
		}
		if time.Since(began) >= fillBegins {
			if empty, _ := c.Fill(ctx, name, id); empty { // its container may wait for another volume
				return
			}
			pause = fillPause
		}
	}
}

func (d *driver) endFill(name, id string) {
	if end, ok := d.fills.Load(name + "/" + id); ok {
		end.(context.CancelFunc)()
	}
}
