// This file closes the directory of a running service from another machine, by a procedure that
// stops the service meanwhile. The service starts again even if that fails.

package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/honeyant/honeyant/internal/fsutil"
)

// CloseKind names the procedure of CloseScript.
const CloseKind = "close"

// Opener opens a directory without following a symlink.
type Opener = func(dir string) (*os.File, error)

// Top is the owner and mode that a directory is to get. The journal has it too.
type Top struct {
	Owner uint32 `json:"owner"`
	Mode  uint32 `json:"mode,omitempty"` // 0 is WallMode; any other needs level 9
}

// Close gives the top directory of a wall to its right owner alone.
func (c *Client) Close(ctx context.Context, w *Wall, open Opener, say func(string)) error {
	return c.SetTop(ctx, w, Top{Owner: w.RightOwner(uint32(os.Geteuid()))}, open, say)
}

// SetTop changes the top directory of a wall. It warns if a service does not come back.
func (c *Client) SetTop(ctx context.Context, w *Wall, order Top, open Opener, say func(string)) error {
	err := c.setTop(w.Path, order, open)
	if !errors.Is(err, syscall.EROFS) || len(w.Services) == 0 {
		return err
	}
	p := NewProcedure(CloseKind, w.Path, order)
	p.Advice = "The directory has kept its mode. Mend that cause, and see: honeyant walls ls"
	if err := c.PerformAnyhow(ctx, p, CloseScript(open), say); err != nil {
		return err
	}
	change, err := c.Try(ctx, Request{Await: []string{w.Path}})
	if err == nil && !Works(change) {
		c.Warn(fmt.Sprintf("The service in %s has not come back. %s", c.Mount+w.Path, Explain(change)))
	}
	return err
}

// CloseScript returns the steps of CloseKind.
func CloseScript(open Opener) Script {
	return func(c *Client, p *Procedure) ([]Step, error) {
		var order Top
		if err := json.Unmarshal(p.Order, &order); err != nil {
			return nil, err
		}
		work := func(context.Context) error { return c.setTop(p.Dir, order, open) }
		return c.WhileStopped(p, []string{p.Dir}, work), nil
	}
}

func (c *Client) setTop(dir string, order Top, open Opener) error {
	top, err := open(Actual(c.Mount, "/") + dir)
	if err != nil {
		return err
	}
	defer top.Close()
	if err := top.Chown(int(order.Owner), -1); err != nil {
		return err
	}
	return errors.Join(fsutil.RetryEINTR(func() error { return syscall.Fchmod(int(top.Fd()), cmp.Or(order.Mode, WallMode)) }), top.Sync())
}
