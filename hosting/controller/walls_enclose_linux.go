// This file changes a PHP site's user, both in its definition and on its files, as a procedure. If
// a gateway that served the site fails afterwards, both are restored.

package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/shell"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// EncloseKind names the procedure of EncloseScript.
	EncloseKind = "own-user"
	// poolPatience lets each gateway start a pool, and ask the site more than once.
	poolPatience = 45 * time.Second
	askPace      = 250 * time.Millisecond
)

// encloseOrder is what a change of user has in the journal.
type encloseOrder struct {
	ID     uint32  `json:"id"`
	Change Request `json:"change"`
	// These are set if a site gets another user. Their keys are those of the sites.
	Before map[string][]byte   `json:"before,omitempty"`
	Served map[string][]string `json:"served,omitempty"` // by the machines with these IDs
}

// Enclose returns the procedure that gives a directory to a user, and stores a request.
func Enclose(ctx context.Context, call Call, dir string, id uint32, r Request) (*Procedure, error) {
	order := encloseOrder{ID: id, Change: r, Before: map[string][]byte{}, Served: map[string][]string{}}
	var watched bool
	for _, key := range r.Keys() {
		stored, err := registry.Client{Call: call}.Get(ctx, key)
		if err != nil {
			return nil, err
		}
		var old spec.Site
		watched = watched || json.Unmarshal(stored.Value, &old) == nil && old.UID != id
		order.Before[key] = stored.Value
	}
	if !watched || r.Keep {
		order.Before = nil
		return NewProcedure(EncloseKind, dir, order), nil
	}
	var machines []spec.Machine
	err := spec.HostingMachinesMethod.Query(ctx, call, &machines)
	for _, m := range machines {
		reports := m.SiteReports()
		for key := range order.Before {
			if reports[key] != nil && reports[key].Problem == nil {
				order.Served[key] = append(order.Served[key], m.ID)
			}
		}
	}
	order.Change.Keep = true
	return NewProcedure(EncloseKind, dir, order), err
}

// enclosure takes the steps of one change of user.
type enclosure struct {
	encloseOrder
	client    *Client
	colony    registry.Client
	procedure *Procedure
	left      int // see Gift.Left
}

// EncloseScript returns the steps of EncloseKind.
func EncloseScript(open Opener) Script {
	return func(c *Client, p *Procedure) ([]Step, error) {
		e := &enclosure{client: c, colony: registry.Client{Call: c.Call}, procedure: p}
		if err := json.Unmarshal(p.Order, &e.encloseOrder); err != nil {
			return nil, err
		}
		withGift := func(work func(context.Context, *Gift) error) func(context.Context) error {
			return func(ctx context.Context) error {
				top, err := open(Actual(c.Mount, "/") + p.Dir)
				if p.Undoing && errors.Is(err, fs.ErrNotExist) {
					return nil
				}
				if err != nil {
					return err
				}
				defer top.Close()
				gift, err := NewGift(top, e.ID)
				if err != nil {
					return err
				}
				return work(ctx, gift)
			}
		}
		return []Step{
			{Do: withGift(e.noteOwners), Undo: e.forgetOwners},
			{Do: withGift(e.give), Undo: withGift(e.giveBack)},
			{Do: e.store, Undo: e.putBack},
			{Do: withGift(e.giveRest)},
			{Do: e.watch},
			{Do: e.finish, Final: true},
		}, nil
	}
}

func (e *enclosure) ownersFile() string { return e.procedure.File(e.client.Mount) }

func (e *enclosure) noteOwners(ctx context.Context, g *Gift) error {
	return g.Note(ctx, e.ownersFile())
}

func (e *enclosure) forgetOwners(context.Context) error { return os.RemoveAll(e.ownersFile()) }

func (e *enclosure) give(ctx context.Context, g *Gift) error {
	err := g.Give(ctx)
	e.left = g.Left()
	return err
}

// giveRest is for the files that the old user has made meanwhile.
func (e *enclosure) giveRest(ctx context.Context, g *Gift) error {
	if e.Before == nil {
		return nil
	}
	return e.give(ctx, g)
}

func (e *enclosure) giveBack(ctx context.Context, g *Gift) error {
	if err := g.Recall(e.ownersFile()); err != nil {
		return err
	}
	return g.Undo(ctx)
}

func (e *enclosure) store(ctx context.Context) (err error) {
	if len(e.Change.Sites) == 0 {
		return nil
	}
	request := e.Change
	request.ID = e.procedure.ID
	e.procedure.Change, err = e.client.Try(ctx, request)
	if err == nil && e.procedure.Change.State == spec.TakenBack {
		return failure("%s\nNothing was changed", Explain(e.procedure.Change))
	}
	return err
}

// putBack leaves a site that somebody has changed meanwhile.
func (e *enclosure) putBack(ctx context.Context) error {
	for key, before := range e.Before {
		stored, err := e.colony.Get(ctx, key)
		var site spec.Site
		if json.Unmarshal(stored.Value, &site) == nil && site.UID == e.ID {
			err = e.colony.Swap(ctx, key, stored.Version, before)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// watch fails if a gateway that served a site does not do so under the new user.
func (e *enclosure) watch(ctx context.Context) error {
	for began := time.Now(); ; {
		lost, pending, err := e.poll(ctx)
		late := time.Since(began) > poolPatience
		switch {
		case err != nil:
			return err
		case late && len(lost) > 0:
			return failure("%s %s\nThe site keeps its user and its files' owners", lost[0].Sentence(), lost[0].Do)
		case late || !pending:
			return nil
		}
		if err := wait.For(ctx, askPace); err != nil {
			return err
		}
	}
}

func (e *enclosure) poll(ctx context.Context) (lost spec.Notes, pending bool, _ error) {
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, e.client.Call, &machines); err != nil {
		return nil, false, err
	}
	for _, site := range e.Change.Sites {
		stored, err := e.colony.Get(ctx, site.Key())
		if err != nil {
			return nil, false, err
		}
		for _, m := range machines {
			r := m.SiteReports()[site.Key()]
			switch {
			case !m.Up || !slices.Contains(e.Served[site.Key()], m.ID):
			case r == nil || r.Version != stored.Version:
				pending = true
			case !r.Answers() || r.Refused:
				pending = true
				lost.Add(site.Name+" fails under its own user", m.Name, r.Problem)
			}
		}
	}
	return lost, pending, nil
}

func (e *enclosure) finish(ctx context.Context) error {
	if e.left > 0 {
		dir := shell.Word(e.client.Mount + e.procedure.Dir)
		e.procedure.Warn(fmt.Sprintf("Files with a hard link outside of it have kept their owner. To list them: find %s ! -uid %d", dir, e.ID))
	}
	return e.forgetOwners(ctx)
}

func failure(format string, args ...any) error {
	return honeyant.E("", honeyant.Invalid, "", fmt.Errorf(format, args...))
}
