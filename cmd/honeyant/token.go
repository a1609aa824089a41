//go:build linux && !desk

package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func newToken(o *options) *cobra.Command {
	c := &cobra.Command{Use: "token", Short: "Manage join tokens"}
	c.AddCommand(tokenCreate(o), tokenList(o), tokenRevoke(o))
	return c
}

func tokenCreate(o *options) *cobra.Command {
	ttl := lifeFlag{span: 24 * time.Hour}
	var uses uint32
	var client bool
	c := &cobra.Command{
		Use: "create", Short: "Create a token and print the join command", Args: cobra.NoArgs,
		Example: "  honeyant token create\n  honeyant token create --ttl 1h --uses 1\n  honeyant token create --client",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if ttl.fromNow() <= 0 {
				return command.Usagef("--ttl must be more than 0")
			}
			var join api.Join
			err := api.TokenCreateMethod.Call(cmd.Context(), o.client().Call, api.TokenRequest{TTLSeconds: ttl.fromNow().Seconds(), Uses: uses, Client: client}, &join)
			if client && errors.Is(err, honeyant.Invalid) {
				return fmt.Errorf("%w\nThe leader is too old for clients; upgrade all machines, and run honeyant upgrade --finish", err)
			}
			if err != nil {
				return err
			}
			return printJoin(o, join)
		},
	}
	c.Flags().Var(&ttl, "ttl", "how long the token is valid, or its last day")
	c.Flags().Uint32Var(&uses, "uses", 0, "how many machines may join with it (0: any number)")
	c.Flags().BoolVar(&client, "client", false, "admit clients: machines that use files, but never store, vote or administer")
	return c
}

// printJoin prints the one line that the next machine needs.
func printJoin(o *options, join api.Join) error {
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]api.Join{"join": join})
	}
	fmt.Printf("honeyant join %s --token %s\n", join.Address, join.Token)
	return nil
}

func tokenList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "List tokens", Args: cobra.NoArgs,
		Example: "  honeyant token ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, api.TokenLsMethod, api.None{}, func(tokens []api.TokenStatus) {
				names := o.console().Names(cmd.Context())
				rows := [][]string{}
				for _, t := range tokens {
					left, expires := fmt.Sprint(t.UsesLeft), t.Expires.Local().Format(time.DateTime)
					if t.Unlimited {
						left = "any"
					}
					if t.Expired {
						expires = "expired"
					}
					admits := "members"
					if t.Client {
						admits = "clients"
					}
					rows = append(rows, []string{t.Name, expires, left, admits, cmp.Or(names.Of(t.Maker), "unknown")})
				}
				command.PrintTable(os.Stdout, []string{"token", "expires", "uses left", "admits", "made by"}, rows)
			})
		},
	}
}

func tokenRevoke(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "revoke TOKEN", Short: "Revoke a token", Args: cobra.ExactArgs(1),
		Long:    "TOKEN is the full token or the prefix shown by `token ls`. Machines that already joined with it remain members.",
		Example: "  honeyant token revoke hat1-abcd",
		RunE: func(cmd *cobra.Command, args []string) error {
			return api.TokenRevokeMethod.Call(cmd.Context(), o.client().Call, api.RevokeRequest{Token: args[0]}, nil)
		},
	}
}
