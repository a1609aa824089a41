package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/fleet"
)

// colonyWide are the commands that mean the same on every machine. needsThisMachine has the
// exceptions.
var colonyWide = []string{
	"alerts", "app", "backup keep", "backup ls", "backup now", "backup verify", "du", "events", "fsck", "losses", "node drain", "node label", "node ls", "node remove", "node show", "owner ls", "owner rm",
	"patience", "policy", "price set", "quota", "restore", "scrub", "service", "share", "site", "snapshot", "status", "store", "token", "trash", "upgrade", "user", "volume", "walls", "why", "worker",
}

// pathOf returns a command's words after the program's name.
func pathOf(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

func isColonyWide(cmd *cobra.Command) bool {
	return slices.ContainsFunc(colonyWide, func(name string) bool { return strings.HasPrefix(pathOf(cmd)+" ", name+" ") })
}

// needsThisMachine reports whether a colony-wide command would mean something else over ssh.
func needsThisMachine(cmd *cobra.Command, args []string, terminal bool) bool {
	switch pathOf(cmd) {
	case "upgrade":
		return len(args) > 0
	case "site import", "service run":
		return true
	case "service handover":
		return len(args) == 0
	case "store add", "volume link": // the other machine can ask for keys, but does not see those of this one
		return !terminal || cmd.Flags().Changed("profile") || slices.ContainsFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "AWS_") })
	}
	return false
}

// colonyFile is where this machine remembers its colonies, or "" for a user without a home.
func colonyFile() string {
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "honeyant", "colony.json")
}

func mayBeNode(cmd *cobra.Command) bool {
	_, err := os.Stat(serviceDir)
	return !onDesk && (!errors.Is(err, fs.ErrNotExist) || cmd.Root().PersistentFlags().Changed("dir") || os.Getenv("HONEYANT_DIR") != "")
}

// runOnColony runs a command over ssh if it names a colony, or if this machine knows one and is no
// node. An error keeps the command from running here too.
func runOnColony(cmd *cobra.Command, args []string) error {
	if pathOf(cmd) == "deploy" { // it reads its directory here, and then finds its colony
		return nil
	}
	typed := withoutColonyFlag(cmd, os.Args[1:])
	terminal := command.IsTerminal(os.Stdin) && command.IsTerminal(os.Stdout)
	if !isColonyWide(cmd) || needsThisMachine(cmd, args, terminal) {
		return runHere(cmd, typed)
	}
	opts, local, err := findColony(cmd)
	if err != nil || local {
		return err
	}
	typed, err = withKeyFile(cmd, typed)
	if err != nil {
		return err
	}
	if pathOf(cmd) == "upgrade" && len(typed) == 1 { // its "nothing to do" knows nothing of this program
		fmt.Fprintln(os.Stderr, "This only asks the colony. To install this program there, name the machines: honeyant upgrade USER@HOST...")
	}
	code, err := relay(cmd, opts, terminal, typed)
	switch {
	case honeyant.KindOf(err) == honeyant.NotExist:
		insteadOfNoDaemon(cmd, errNoColony)
		return nil
	case err != nil:
		return explainInterruptedCopy(cmd, err)
	}
	return command.Silent(code)
}

// explainInterruptedCopy serves both ends of ssh. The far end may go on without the near one.
func explainInterruptedCopy(cmd *cobra.Command, err error) error {
	if err == nil || pathOf(cmd) != "app copy" || cmd.Context().Err() == nil {
		return err
	}
	return errors.New("interrupted. The original is unchanged. The copy may be missing, unfinished or still under way; see: honeyant app ls\n" +
		"Unless it works, run this command again, which first removes an unfinished copy")
}

// runHere prepares a command that does not go to a colony, whichever is named.
func runHere(cmd *cobra.Command, typed []string) error {
	first, _, _ := strings.Cut(pathOf(cmd), " ")
	if cmd.Hidden || !cmd.HasParent() || slices.Contains([]string{"help", "version", "completion"}, first) {
		return nil
	}
	namesMachines := slices.Contains([]string{"up", "down", "upgrade"}, first)
	switch {
	case namesColony(cmd) && namesMachines:
		return command.Usagef("%s works on the machines that it names, whichever colony they are in. Leave --colony out", first)
	case !namesColony(cmd) && (namesMachines || mayBeNode(cmd)):
		if os.Getenv(colonyVariable) != "" {
			fmt.Fprintf(os.Stderr, "$%s does not apply to honeyant %s.\n", colonyVariable, pathOf(cmd))
		}
		return nil
	}
	opts, _, err := findColony(cmd)
	if err != nil {
		return err
	}
	return pointToColony(cmd, opts, typed)
}

// relay sends a file of variables as the input, since the other machine cannot read it.
func relay(cmd *cobra.Command, opts fleet.Options, terminal bool, typed []string) (code int, _ error) {
	flag := map[string]string{"app env": "file", "app copy": "env-file"}[pathOf(cmd)]
	if !cmd.Flags().Changed(flag) || cmd.Flag(flag).Value.String() == "-" {
		return fleet.Run(cmd.Context(), opts, terminal, typed)
	}
	f, err := os.Open(cmd.Flag(flag).Value.String())
	if err != nil {
		return 0, command.Usagef("--%s: %w", flag, err)
	}
	defer f.Close()
	return fleet.Pipe(cmd.Context(), opts, f, os.Stdout, append(slices.Clone(typed), "--"+flag+"=-")) // the last one counts
}

// pointToColony makes a command that misses the daemon say how to run it on a member. Starting a
// daemon on this machine would not help.
func pointToColony(cmd *cobra.Command, opts fleet.Options, typed []string) error {
	flags := []string{"-t"}
	if pathOf(cmd) == "dashboard" {
		listen := cmd.Flag("listen").Value.String()
		flags = append(flags, "-L", listen+":"+listen)
		typed = slices.DeleteFunc(slices.Clone(typed), func(word string) bool { return word == "--open" })
	}
	line, err := fleet.CommandLine(opts, flags, typed)
	known := honeyant.KindOf(err) != honeyant.NotExist
	switch {
	case !known:
		err = errNoColony
	case err == nil && namesColony(cmd):
		err = command.Usagef("%s works only on the machine that runs it. Run it on a machine of that colony, such as:\n  %s", pathOf(cmd), line)
	case err == nil:
		err = honeyant.E("", honeyant.Unavailable, "", fmt.Errorf("this machine is not in the colony. Run the command on one that is, such as:\n  %s", line))
	}
	makesNode := pathOf(cmd) == "node promote" && !onDesk // it asks no daemon, and would make a node's directory here
	if namesColony(cmd) || known && makesNode {
		return err
	}
	insteadOfNoDaemon(cmd, err)
	return nil
}

// insteadOfNoDaemon replaces the advice to start a daemon.
func insteadOfNoDaemon(cmd *cobra.Command, advice error) {
	run := cmd.RunE
	if run == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if errors.Is(err, socket.ErrNoDaemon) {
			return advice
		}
		return err
	}
}

// serviceDir is the directory of the node that the units start.
const serviceDir = "/var/lib/honeyant"
