// Command honeyant turns a handful of machines into one colony that shares its disks as
// one POSIX file system. One file per subcommand.
//
// Exit codes: 0 done, 1 failed, 2 wrong usage or refused, 3 nobody answered.
package main

import (
	"cmp"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
)

func main() {
	p := program()
	p.Root = func() *cobra.Command {
		root := residentRoot(os.Args[1:])
		if root == nil {
			root = newRoot()
		}
		root.PersistentPreRunE = runOnColony // it passes on the arguments of the process
		return root
	}
	p.Main()
}

func program() command.Program {
	return command.Program{Name: "honeyant", Root: newRoot, Code: exitCode}
}

// exitCode follows the kind of an error.
func exitCode(err error) int {
	switch {
	case errors.Is(err, honeyant.Unavailable):
		return command.Unreachable
	case errors.Is(err, honeyant.Invalid), errors.Is(err, honeyant.Conflict), errors.Is(err, honeyant.Exist),
		errors.Is(err, honeyant.Permission), errors.Is(err, honeyant.NotPermitted), errors.Is(err, honeyant.Unsupported), errors.Is(err, honeyant.ReadOnly):
		return command.Refused
	}
	return command.Failed
}

// options are the flags that all commands share.
type options struct {
	dir  string
	json bool
}

func (o *options) client() *api.Client { return api.NewClient(o.dir) }

func (o *options) console() console.Console { return console.Console{Dir: o.dir, JSON: o.json} }

// firstGroup has the five commands that most people need.
const firstGroup = "Most used"

func newRoot() *cobra.Command {
	root, o := bareRoot()
	addCommands(root, o)
	root.SetHelpCommand(newHelp(root, o))
	root.SetHelpCommandGroupID("More")
	root.SetCompletionCommandGroupID("More")
	return root
}

// bareRoot has the shared flags, and no commands.
func bareRoot() (*cobra.Command, *options) {
	o := &options{}
	root := &cobra.Command{
		Use:   "honeyant",
		Short: "Keep files and applications running on a few cheap machines",
		Long: "Honeyant joins a few machines into a colony with one shared POSIX file system. The files, and the " +
			"applications that you deploy on them, survive the loss of a machine.\n\n" +
			"To get started:\n" +
			"  honeyant up --allow sites,services root@one root@two root@three\n" +
			"  honeyant deploy ./shop --site shop.example.org\n\n" +
			"Without machines, try: honeyant demo",
	}
	dir := cmp.Or(os.Getenv("HONEYANT_DIR"), "/var/lib/honeyant")
	root.PersistentFlags().StringVar(&o.dir, "dir", dir, "directory of this node ($HONEYANT_DIR)")
	root.PersistentFlags().String(colonyFlag, "", "run over ssh on the colony of this `USER@HOST` ($"+colonyVariable+")")
	root.PersistentFlags().BoolVar(&o.json, "json", false, "print JSON")
	return root, o
}
