//go:build linux && !desk

// `service add --own-user` gives the service's directory to a user that the colony makes.
//
// Invariant: no file changes its owner under a running service, and a forgotten flag does not turn
// such a service into one of root.

package main

import (
	"context"
	"encoding/json"
	"os"
	"path"
	"regexp"
	"slices"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/compose"
	"github.com/honeyant/honeyant/internal/hosting/standby"
)

func (a *serviceAddition) takeOwnUser(ctx context.Context) error {
	var old hosting.Service
	_ = json.Unmarshal(a.old.Value, &old) // there may be none
	switch {
	case a.ownUser && a.def.User != "":
		return command.Usagef("give either --user or --own-user")
	case old.HasOwnUser() && a.def.User == "":
		a.def.SetOwnUser(old.UID)
		return nil
	case !a.ownUser:
		return nil
	case a.recipe == nil && compose.Of(a.at.local(), a.def.Command).Docker:
		return command.Usagef("Docker needs root, and its containers have their own users. Leave --own-user out, and close the directory with: %s", changes.CloseWallsCommand)
	case old.Recipe != "":
		return errDatabaseHasUser
	case a.old.Version != 0:
		return command.Usagef("the service must stop before its files get another owner. Run this, and then add it again: honeyant service rm %s", hosting.ShellWord(a.at.local()))
	}
	if err := a.checkFormerHome(ctx); err != nil {
		return err
	}
	if err := needOwnUsers(ctx, a.call); err != nil {
		return err
	}
	if err := a.checkRecipePath(); err != nil {
		return err
	}
	return a.giveDirectory(ctx)
}

// inHome finds the part of a path below a user's home.
var inHome = regexp.MustCompile(`^(?:/root|/home/[^/]+)/(.+)`)

// checkFormerHome keeps a program from starting empty, since an own user has another $HOME.
func (a *serviceAddition) checkFormerHome(ctx context.Context) error {
	r, err := hosting.LoadData(ctx, a.registry(), a.at.path)
	if err != nil {
		return err
	}
	data := standby.Service{Dir: a.at.local()}
	places := map[string]string{}
	for _, key := range r.Moved {
		places[key] = data.Place(key)
	}
	for _, item := range r.Local {
		places[item.Key()] = item.Path + " of " + item.On.Name
	}
	for key, place := range places {
		found := inHome.FindStringSubmatch(key)
		if found == nil {
			continue
		}
		to := path.Join(data.Dir, found[1])
		if _, err := os.Lstat(to); err != nil {
			return command.Usagef("the service has data in its former home, and would start without them. First copy %s to %s, or leave --own-user out", place, to)
		}
	}
	return nil
}

var errDatabaseHasUser = command.Usagef("a database keeps the user that has made it. Leave --own-user out, or name a new directory")

func (a *serviceAddition) giveDirectory(ctx context.Context) error {
	_, missing := os.Lstat(a.at.local())
	top, err := standby.OpenDirectory(a.at.local(), true)
	if err != nil {
		return command.Usage(err)
	}
	defer top.Close()
	id, err := a.chooseOwnID(ctx, top)
	if err != nil {
		if missing != nil {
			_ = os.Remove(top.Name()) // unless somebody uses it already
		}
		return err
	}
	_, err = giveToUser(ctx, changeClient(a.call, a.at.mount), a.at.path, id, changes.Request{})
	if err != nil {
		return err
	}
	a.def.SetOwnUser(id)
	return nil
}

func (a *serviceAddition) chooseOwnID(ctx context.Context, top *os.File) (uint32, error) {
	w, all, err := wallAround(ctx, a.call, a.at.path, changes.WallQuery{Mount: a.at.mount, Services: []hosting.Service{a.def}})
	if err != nil {
		return 0, err
	}
	if slices.ContainsFunc(w.Sites, func(s hosting.Site) bool { return s.UID == 0 }) {
		return 0, command.Usagef("a PHP site without its own user uses %s too. %s", a.at.mount+w.Path, sharedAdvice)
	}
	id, err := ownID(ctx, a.call, w, all)
	names, _ := top.Readdirnames(1) // Give reports a failure
	if err == nil && a.recipe != nil && len(names) > 0 && id != w.Owner {
		return 0, errDatabaseHasUser
	}
	return id, err
}
