// Only its owner's machine can change the directory of a running service. So closing that directory
// from another machine is a procedure, which stops the service meanwhile.
//
// Invariant: the service starts again, whether its directory could be closed or not.

package changes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// CloseKind names the procedure of CloseScript.
const CloseKind = "close"

// Opener opens a directory without following a symlink.
type Opener = func(dir string) (*os.File, error)

// closeOrder is what the closing of a directory has in the journal.
type closeOrder struct {
	Owner uint32 `json:"owner"`
}

// Close gives the top directory of a wall to its right owner alone.
func (c *Client) Close(ctx context.Context, level uint32, w *Wall, open Opener, say func(string)) error {
	order := closeOrder{Owner: w.RightOwner(uint32(os.Geteuid()))}
	err := c.closeTop(w.Path, order.Owner, open)
	if !errors.Is(err, syscall.EROFS) || len(w.Services) == 0 {
		return err
	}
	p := NewProcedure(CloseKind, w.Path, order)
	p.Advice = "The directory is still open. Mend that cause, and repeat: " + CloseWallsCommand
	if err := c.PerformAnyhow(ctx, level, p, CloseScript(open), say); err != nil {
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
		var order closeOrder
		if err := json.Unmarshal(p.Order, &order); err != nil {
			return nil, err
		}
		work := func(context.Context) error { return c.closeTop(p.Dir, order.Owner, open) }
		return c.WhileStopped(p, []string{p.Dir}, work), nil
	}
}

func (c *Client) closeTop(dir string, owner uint32, open Opener) error {
	top, err := open(Actual(c.Mount, "/") + dir)
	if err != nil {
		return err
	}
	defer top.Close()
	if err := top.Chown(int(owner), -1); err != nil {
		return err
	}
	return errors.Join(top.Chmod(WallMode), top.Sync())
}
