// Command honeyant-gateway is the HTTPS gateway: Caddy with deadlines, a ledger of all that runs,
// and hand-over without a lost request. One file per subcommand; `honeyant gateway ...` runs it
// from its own directory.
//
// Exit codes: 0 done, 1 failed, 2 wrong usage or refused, 3 no gateway runs.
package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/host/sandbox"
)

func main() {
	if err := sandbox.Enter(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(command.Failed)
	}
	program().Main()
}

func program() command.Program {
	return command.Program{Name: "honeyant gateway", Root: newRoot, Code: func(err error) int {
		if errors.Is(err, control.ErrNone) {
			return command.Unreachable
		}
		return command.Failed
	}}
}

// options are the flags that all commands share.
type options struct {
	control string
	json    bool
}

func (o *options) client() *control.Client { return &control.Client{Dir: control.Dir(o.control)} }

func newRoot() *cobra.Command {
	o := &options{}
	root := &cobra.Command{
		Use:   "honeyant-gateway",
		Short: "Serve sites and applications over HTTPS",
		Long: "Honeyant's HTTPS gateway is Caddy with a deadline for every wait and a list of all active " +
			"requests. Reloads and upgrades lose no requests.\n\n" +
			"To get started:\n" +
			"  honeyant gateway add --site example.org --root /www\n" +
			"  honeyant gateway add --site files.example.org --dav /srv/colony/files --user anna\n" +
			"  honeyant gateway add --site app.example.org --to http://127.0.0.1:8080",
		PersistentPreRunE: refuseEphemeral,
	}
	if os.Getenv("HONEYANT_GATEWAY_AS") != "" { // as the user called it
		root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: os.Getenv("HONEYANT_GATEWAY_AS")}
	}
	root.PersistentFlags().StringVar(&o.control, "control", string(control.DefaultDir(os.Getenv)), "directory of the control sockets ($HONEYANT_GATEWAY_DIR)")
	root.PersistentFlags().BoolVar(&o.json, "json", false, "print JSON")
	command.AddGroups(root,
		command.Group{Title: "Serve", Commands: []*cobra.Command{newAdd(o), newList(o), newRemove(o), newRun(o), newReload(o), newUpgrade(o), newStop(o)}},
		command.Group{Title: "Users", Commands: []*cobra.Command{guardUsersFile(o, newPassword(o)), guardUsersFile(o, newKey(o)), guardUsersFile(o, newFolder(o))}},
		command.Group{Title: "Inspect", Commands: []*cobra.Command{newStatus(o), newPs(o), newWhy(o), newKill(o), newStack(o), newStats(o), newMetrics(o), newDiff(o), newSelftest(o)}},
	)
	root.AddCommand(newColony(o), command.NewVersion("honeyant-gateway", "honeyant gateway", &o.json))
	root.SetHelpCommand(newHelp(o))
	return root
}

// refuseEphemeral keeps logins and uploads out of places that vanish with the container.
func refuseEphemeral(cmd *cobra.Command, _ []string) error {
	for _, name := range []string{"users", "dav", "s3", "sftp"} {
		if !cmd.Flags().Changed(name) {
			continue
		}
		if err := diskspace.RefuseEphemeral(cmd.Flag(name).Value.String()); err != nil {
			return command.Usagef("--%s: %v", name, err)
		}
	}
	return nil
}
