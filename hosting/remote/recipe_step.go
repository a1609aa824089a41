//go:build linux && !desk

// This file runs a step of a stopped server's upgrade. Such a request can start only
// database.Serve, and only as a database server's user or one that the colony has made.

package remote

import (
	"context"
	"fmt"
	"os/user"
	"path"
	"slices"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
)

// named returns the machine of a command with a Recipe.
func (c *Client) named(ctx context.Context, name string) ([]machine, error) {
	all, err := c.machines(ctx)
	all = slices.DeleteFunc(all, func(m machine) bool { return !m.up || m.name != name })
	if err == nil && len(all) == 0 {
		err = failure(honeyant.Unavailable, "%s does not answer", name)
	}
	return all, err
}

func (h *Host) recipeEntrance(ctx context.Context, c Command) (*entrance, error) {
	r, err := database.RecipeNamed(c.Recipe)
	if err != nil {
		return nil, err
	}
	e := &entrance{mount: h.Mount(), path: c.Path, args: []string{"honeyant", database.StepArgument}, env: map[string]string{}}
	if e.mount == "" || path.Clean("/"+c.Path) != c.Path {
		return nil, failure(honeyant.NotExist, "%s is not mounted there", c.Path)
	}
	if spec.IsOwnUser(c.OwnUser) {
		var server spec.Service
		server.SetOwnUser(c.OwnUser)
		return e, e.become(ctx, &server)
	}
	account, err := user.Lookup(r.User)
	if err != nil || account.Uid != fmt.Sprint(r.UID) {
		return nil, failure(honeyant.NotExist, "the user %s is missing there; see: honeyant service ls", r.User)
	}
	group, _ := strconv.ParseUint(account.Gid, 10, 32) // it is a number on Linux
	return e, e.become(ctx, &spec.Service{User: r.User, UID: r.UID, GID: uint32(group)})
}
