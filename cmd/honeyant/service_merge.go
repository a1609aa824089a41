//go:build linux && !desk

// This file completes the flags of `service add` from the existing service, so that an omitted flag
// removes no port, user or hook.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/database"
)

var errPasswordWithoutRecipe = command.Usagef("--password is for a recipe")

func errRecipeOrCommand() error {
	return command.Usagef("give either --recipe (%s) or a command after --", strings.Join(database.RecipeNames(), ", "))
}

// merge takes the directory as it was typed.
func (a *serviceAddition) merge(ctx context.Context, dir string, named spec.Named) error {
	at, err := placeService(ctx, a.call, dir)
	if err != nil {
		return err
	}
	stored, err := a.registry().Get(ctx, spec.ServiceKey(at.path))
	if err != nil {
		return err
	}
	s := &a.def
	var old spec.Service
	if json.Unmarshal(stored.Value, &old) == nil { // there may be none, and a damaged one is replaced
		*s = s.Merge(old, named)
		a.keepsUser = s.User != "" && !named.Has("user")
		if old.Mount != "" && strings.Contains(strings.Join(s.Command, " ")+s.Up+s.Down, old.Mount) {
			s.Mount = old.Mount
		}
	}
	if err := a.checkLogins(ctx, at.path, old); err != nil {
		return err
	}
	a.dropsUser = named.Has("user") && s.User == ""
	switch {
	case s.Recipe == "" && len(s.Command) == 0:
		return errRecipeOrCommand()
	case s.Recipe == "" && named.Has("password"):
		return errPasswordWithoutRecipe
	case s.Recipe != "" && s.Port == 0 && named.Has("port"):
		return command.Usagef("a database needs a port; name one, or leave --port out")
	case named.Has("own-user") && !a.ownUser && s.User == "" && (s.Recipe == "" || old.HasOwnUser()):
		return command.Usagef("name the user that the service is to have instead of its own, such as --user root")
	case s.Recipe != "":
		a.recipe, err = database.RecipeNamed(s.Recipe)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", at.local(), err)
	}
	return nil
}
