//go:build linux && !desk

package main

import (
	"encoding/json"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/database"
)

func servicePassword(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "password DIR", Short: "Print the password of a recipe's database", Args: cobra.ExactArgs(1),
		Long:    "Prints nothing else, so that a script can use it. To change the password: honeyant service add DIR --recipe NAME --password -",
		Example: "  honeyant service password /srv/colony/db",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, colony := cmd.Context(), registry.Client{Call: o.client().Call}
			at, err := placeService(ctx, colony.Call, args[0])
			if err != nil {
				return err
			}
			def, err := colony.Get(ctx, spec.ServiceKey(at.path))
			if err != nil {
				return err
			}
			stored, err := colony.Get(ctx, spec.PasswordKey(at.path))
			if err != nil {
				return err
			}
			var known database.Passwords
			if json.Unmarshal(stored.Value, &known) != nil {
				return command.Usagef("%s has no password, since no recipe has made it; see: honeyant service ls", at.local())
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string]string{"password": known.Of(def.Value)})
			}
			fmt.Println(known.Of(def.Value))
			return nil
		},
	}
}
