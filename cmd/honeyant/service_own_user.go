//go:build linux && !desk

// This file gives a service's directory to the service's own user. No file changes its owner while
// the service runs, and an omitted flag never turns the service over to root.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/shell"
)

const rootFlag = "--user root"

func (a *serviceAddition) runsDocker() bool {
	return a.recipe == nil && compose.Of(a.at.local(), a.def.Command).Docker
}

// takeOwnUser leaves the user empty only for a service that has none now, for Docker, and for a
// recipe, which then gets its usual one.
func (a *serviceAddition) takeOwnUser(ctx context.Context, defined []spec.Service) error {
	var old spec.Service
	exists := json.Unmarshal(a.old.Value, &old) == nil
	switch {
	case a.ownUser && a.def.User != "":
		return command.Usagef("give either --user or --own-user")
	case a.def.HasOwnUser():
		return a.checkHooks(old)
	case a.def.User != "":
		return nil
	case old.HasOwnUser():
		a.def.SetOwnUser(old.UID)
		return nil
	case a.ownUser && a.runsDocker():
		return command.Usagef("Docker needs root, and its containers have their own users. Leave --own-user out")
	case !a.ownUser && !a.needsOwnUser(exists, defined):
		return nil
	case a.recipe != nil && old.Recipe != "":
		return errDatabaseHasUser
	case a.old.Version != 0:
		return command.Usagef("the service must stop before its files get another owner. Run this, and then add it again: honeyant service rm %s", shell.Word(a.at.local()))
	case os.Geteuid() != 0: // it can give no file away, and other machines may run services as root
		a.def.User = fmt.Sprint(os.Geteuid(), ":", os.Getegid())
		return nil
	}
	if err := a.checkFormerData(ctx); err != nil {
		return err
	}
	if err := a.checkRecipePath(); err != nil {
		return err
	}
	return a.giveDirectory(ctx)
}

// needsOwnUser judges a service for which no flag names a user. The first database of a recipe has
// the recipe's user to itself, and one that has data keeps their owner.
func (a *serviceAddition) needsOwnUser(exists bool, defined []spec.Service) bool {
	if a.recipe == nil {
		return !a.runsDocker() && (!exists || a.dropsUser)
	}
	files, _ := os.ReadDir(a.at.local()) // it may be missing
	return a.old.Version == 0 && len(files) == 0 && slices.ContainsFunc(defined, func(s spec.Service) bool { return s.User == a.recipe.User })
}

// inHome finds the part of a path below a user's home.
var inHome = lazyregexp.New(`^(?:/root|/home/[^/]+)/(.+)`)

// checkFormerData keeps a program from starting empty: an own user has another $HOME, and cannot
// change what the former user has left on a local disk.
func (a *serviceAddition) checkFormerData(ctx context.Context) error {
	r, err := spec.LoadData(ctx, a.registry(), a.at.path)
	if err != nil {
		return err
	}
	data := supervisor.Service{Dir: a.at.local()}
	places := map[string]string{}
	for _, key := range r.Moved {
		places[key] = data.Place(key)
	}
	top, err := os.Stat(data.Dir)
	hadOwnUser := err == nil && spec.IsOwnUser(spec.OwnerOf(top))
	for _, item := range r.Local {
		if !hadOwnUser && !a.ownUser && !inHome.MatchString(item.Key()) {
			return command.Usagef("the service has data of its former user in %s of %s. Name that user, such as %s. After `honeyant service data %s --move-in` it can have its own",
				item.Path, item.On.Name, rootFlag, shell.Word(data.Dir))
		}
		places[item.Key()] = item.Path + " of " + item.On.Name
	}
	for key, place := range places {
		found := inHome.FindStringSubmatch(key)
		if found == nil {
			continue
		}
		to := path.Join(data.Dir, found[1])
		if _, err := os.Lstat(to); err != nil {
			return command.Usagef("the service has data in its former home, and would start without them. First copy %s to %s, or name its former user, such as %s", place, to, rootFlag)
		}
	}
	return nil
}

var errDatabaseHasUser = command.Usagef("a database keeps the user that has made it. Leave --own-user out, or name a new directory")

func (a *serviceAddition) giveDirectory(ctx context.Context) error {
	_, missing := os.Lstat(a.at.local())
	top, err := supervisor.OpenDirectory(a.at.local(), true)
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
	_, err = giveToUser(ctx, changeClient(a.call, a.at.mount), a.at.path, id, controller.Request{})
	if err != nil {
		return err
	}
	a.def.SetOwnUser(id)
	return nil
}

func (a *serviceAddition) chooseOwnID(ctx context.Context, top *os.File) (uint32, error) {
	w, all, err := wallAround(ctx, a.call, a.at.path, controller.WallQuery{Mount: a.at.mount, Services: []spec.Service{a.def}})
	if err != nil {
		return 0, err
	}
	if slices.ContainsFunc(w.Sites, func(s spec.Site) bool { return s.UID == 0 || s.UID != w.KeptID(all) }) {
		return 0, command.Usagef("a PHP site with another user uses %s too. Add %s, or the site's user. %s", a.at.mount+w.Path, rootFlag, sharedAdvice)
	}
	if len(w.Drives)+len(w.Sites) > 0 && !spec.IsOwnUser(w.Owner) && !a.ownUser {
		return 0, command.Usagef("%s holds a drive or a PHP site, whose files would go to the service's user. Choose another directory, or name a user with --user. %s", a.at.mount+w.Path, sharedAdvice)
	}
	if err := a.checkGift(ctx, w.KeptID(all)); err != nil {
		return 0, err
	}
	id, err := ownID(ctx, a.call, w, all)
	names, _ := top.Readdirnames(1) // Give reports a failure
	if err == nil && a.recipe != nil && len(names) > 0 && id != w.Owner {
		return 0, errDatabaseHasUser
	}
	return id, err
}

// checkGift refuses what an own user would take from others, or could not run. id is 0 for a new
// user.
func (a *serviceAddition) checkGift(ctx context.Context, id uint32) error {
	if err := checkWayIn(a.at.mount, a.at.path, id, rootFlag); err != nil || a.ownUser {
		return err
	}
	if err := a.checkHooks(spec.Service{}); err != nil {
		return err
	}
	for _, word := range a.def.Command {
		if closed := a.closedPart(word[strings.IndexByte(word, '=')+1:], id); closed != "" {
			return command.Usagef("the command names %s, and %s is closed to the service's own user. Move it into %s, or add %s", word, closed, a.at.local(), rootFlag)
		}
	}
	return checkOwners(ctx, a.at.local(), spec.IsOwnUser, "--user with that user, or "+rootFlag)
}

// checkHooks refuses a new hook that starts with a script in the directory. Root runs it, and the
// service's user could change it.
func (a *serviceAddition) checkHooks(old spec.Service) error {
	for _, hook := range []string{a.def.Up, a.def.Down} {
		words := strings.Fields(hook)
		if len(words) > 1 && slices.Contains([]string{".", "sh", "bash", "python3", "node", "php"}, path.Base(words[0])) {
			words = words[1:]
		} else if len(words) > 0 && !strings.Contains(words[0], "/") { // the shell looks in $PATH
			continue
		}
		if len(words) == 0 || hook == old.Up || hook == old.Down {
			continue
		}
		script := path.Clean(strings.Trim(words[0], `'";`))
		if !path.IsAbs(script) {
			script = path.Join(a.at.local(), script)
		}
		if _, err := os.Lstat(script); err == nil && controller.Within(script, a.at.local()) {
			return command.Usagef("root would run %s, which the service's own user can change. Move it out of the directory, run it as a part of the command, or add %s", script, rootFlag)
		}
	}
	return nil
}

// closedPart returns what keeps a user from a path of this machine, or "". Other words have none.
func (a *serviceAddition) closedPart(word string, id uint32) string {
	name, err := filepath.EvalSymlinks(word)
	if err != nil || !path.IsAbs(word) || controller.Within(name, controller.Actual(a.at.mount, a.at.path)) {
		return ""
	}
	if info, err := os.Stat(name); err == nil && !admits(info, id, 0o007) {
		return name
	}
	return closedAbove(controller.Actual(a.at.mount, "/"), name, id)
}

// closeDirectory closes that of a new service which has got no own user, unless it is shared. It
// changes no owner.
func (a *serviceAddition) closeDirectory(ctx context.Context) error {
	if a.old.Version != 0 || a.def.HasOwnUser() || a.recipe != nil {
		return nil
	}
	w, err := ownWall(ctx, a.call, a.at.path, controller.WallQuery{Mount: a.at.mount, Services: []spec.Service{a.def}})
	if w == nil || len(w.Sites) > 0 || a.def.UID != 0 && a.def.UID != a.owner() {
		return err
	}
	return closeToOthers(spec.Closed{}, a.at.mount, a.at.path, "")
}

// owner returns the owner of the directory, or 0.
func (a *serviceAddition) owner() uint32 {
	info, err := os.Stat(a.at.local())
	if err != nil {
		return 0
	}
	return spec.OwnerOf(info)
}

// userAdvice is for a service that does not start, and is "" if its user cannot be the cause.
func (a *serviceAddition) userAdvice() string {
	dir := shell.Word(a.at.local())
	switch {
	case a.recipe != nil:
		return ""
	case a.def.HasOwnUser():
		return fmt.Sprintf("It runs as its own user, %s, who has only the files in %s, and no port below 1024 but that of --port. If it needs root, add %s.", a.def.User, dir, rootFlag)
	case a.def.UID == 0 && a.old.Version == 0:
		return fmt.Sprintf("If a container or a process of another user needs the whole directory, give it to that user: chown ID %s", dir)
	}
	return ""
}
