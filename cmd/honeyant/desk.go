//go:build !linux || desk

package main

import (
	_ "embed"
	"encoding/json"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/fleet"
)

// onDesk says that this program cannot run a node.
const onDesk = true

// linuxCommands has the help and the flags of the program for Linux. `make docs` writes it.
//
//go:embed commands.json
var linuxCommands []byte

// addCommands adds the commands that work from afar, and stand-ins for the others.
func addCommands(root *cobra.Command, o *options) {
	var linux command.Tree
	if err := json.Unmarshal(linuxCommands, &linux); err != nil {
		panic(err)
	}
	key := &cobra.Command{Use: "key", Short: "Create a key that encrypts the machines' disks"}
	key.AddCommand(keyCreate(o))
	here := []*cobra.Command{newUp(o), newDeploy(o), newUpgrade(o), newDown(o), key, newPrice(o), newPlan(o), newVM(o)}
	more := []*cobra.Command{command.NewVersion("honeyant", "honeyant", &o.json)}
	var remote, others []*cobra.Command
	for _, t := range linux.Commands {
		c := t.Command(elsewhere)
		switch own := named(slices.Concat(here, more), c.Name()); {
		case c.Name() == "help" || c.Name() == "completion":
		case own != nil:
			for _, sub := range c.Commands() {
				if named(own.Commands(), sub.Name()) == nil {
					own.AddCommand(sub)
				}
			}
		case slices.ContainsFunc(colonyWide, func(path string) bool { return strings.Fields(path)[0] == c.Name() }):
			remote = append(remote, c)
		default:
			c.FParseErrWhitelist.UnknownFlags = true // such as those of the gateway
			others = append(others, c)
		}
	}
	first := take(&here, "up", "deploy")
	first = append(first, take(&remote, "status", "app", "restore")...)
	command.AddGroups(root,
		command.Group{Title: firstGroup, Commands: first},
		command.Group{Title: "On this machine", Commands: here},
		command.Group{Title: "On the colony, over ssh", Commands: remote},
		command.Group{Title: "Only on Linux", Commands: others},
		command.Group{Title: "More", Commands: more},
	)
}

// residentRoot is for the processes of a service, which only a node has.
func residentRoot([]string) *cobra.Command { return nil }

// take removes some commands from a group, and returns them.
func take(group *[]*cobra.Command, names ...string) (taken []*cobra.Command) {
	for _, name := range names {
		taken = append(taken, named(*group, name))
	}
	*group = slices.DeleteFunc(*group, func(c *cobra.Command) bool { return slices.Contains(taken, c) })
	return taken
}

func named(all []*cobra.Command, name string) *cobra.Command {
	if i := slices.IndexFunc(all, func(c *cobra.Command) bool { return c.Name() == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// elsewhere is reached by the commands that runOnColony has not run over ssh.
func elsewhere(cmd *cobra.Command, _ []string) error {
	opts, _, err := findColony(cmd)
	if err != nil {
		return err
	}
	line, err := fleet.CommandLine(opts, []string{"-t"}, os.Args[1:])
	switch {
	case err == nil && pathOf(cmd) == "dashboard": // pointToColony adds the tunnel
		return socket.ErrNoDaemon
	case err == nil:
		return command.Usagef("%s needs Linux. Run it on a machine of the colony, such as:\n  %s", pathOf(cmd), line)
	case honeyant.KindOf(err) != honeyant.NotExist:
		return err
	case isColonyWide(cmd):
		return errNoColony
	}
	return command.Usagef("%s needs Linux. To set up Linux machines from here: honeyant up USER@HOST", pathOf(cmd))
}

func showUpgrade(cmd *cobra.Command, _ *options, _, _ bool) error { return elsewhere(cmd, nil) }
