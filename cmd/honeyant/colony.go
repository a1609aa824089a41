// This file chooses the colony from a flag, the environment or the local daemon. If they disagree,
// the command says which one it follows, or refuses.

package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/fleet"
)

const (
	colonyFlag     = "colony"
	colonyVariable = "HONEYANT_COLONY"
)

var errNoColony = honeyant.E("", honeyant.Unavailable, "", errors.New("this machine knows no colony, and is in none.\n"+
	"To use a colony, name one of its machines that you reach by ssh: add --colony USER@HOST, or set $HONEYANT_COLONY.\n"+
	"To create a colony, run: honeyant up USER@HOST"))

// namesColony reports whether --colony was given.
func namesColony(cmd *cobra.Command) bool { return cmd.Root().PersistentFlags().Changed(colonyFlag) }

// findColony returns how a command reaches its colony over ssh, or else that it stays local.
func findColony(cmd *cobra.Command) (opts fleet.Options, local bool, _ error) {
	opts = fleet.Options{Remember: colonyFile(), Say: sayOnStderr(0)}
	flags := cmd.Root().PersistentFlags()
	typed, standing := flags.Lookup(colonyFlag).Value.String(), os.Getenv(colonyVariable)
	namesDir := flags.Changed("dir") && !onDesk
	switch {
	case namesColony(cmd) && typed == "":
		return opts, false, command.Usagef("--colony is empty. Give it one of the colony's machines, as USER@HOST")
	case namesColony(cmd) && namesDir:
		return opts, false, command.Usagef("--colony names a colony over ssh, and --dir a node on this machine. Give only one of them")
	case namesColony(cmd):
		if standing != "" && standing != typed {
			opts.Say("", fmt.Sprintf("--colony %s overrides $%s, which is %s.", typed, colonyVariable, standing))
		}
		opts.Choice.Machine = typed
	case standing == "":
		local = mayBeNode(cmd)
	case namesDir:
		opts.Say("", fmt.Sprintf("--dir overrides $%s, so the command runs on this machine.", colonyVariable))
		local = true
	case os.Getenv("HONEYANT_DIR") != "" && !onDesk:
		return opts, false, command.Usagef("$%s names a colony over ssh, and $HONEYANT_DIR a node on this machine. Unset one, or choose with --colony or --dir", colonyVariable)
	default:
		opts.Choice = fleet.Choice{Machine: standing, Standing: true}
	}
	return opts, local, nil
}

// withoutColonyFlag returns the typed arguments for a member, whose program may lack the flag.
func withoutColonyFlag(cmd *cobra.Command, typed []string) (rest []string) {
	for len(typed) > 0 && typed[0] != "--" {
		count := 1
		if takesNextWord(cmd.Flags(), typed[0]) {
			count = min(2, len(typed))
		}
		if name, _, _ := strings.Cut(typed[0], "="); name != "--"+colonyFlag {
			rest = append(rest, typed[:count]...)
		}
		typed = typed[count:]
	}
	return append(rest, typed...)
}

// takesNextWord reports whether a word is a flag whose value follows.
func takesNextWord(flags *pflag.FlagSet, word string) bool {
	var f *pflag.Flag
	switch {
	case strings.HasPrefix(word, "--"):
		f = flags.Lookup(word[2:])
	case strings.HasPrefix(word, "-") && len(word) == 2:
		f = flags.ShorthandLookup(word[1:])
	}
	return f != nil && f.NoOptDefVal == ""
}
