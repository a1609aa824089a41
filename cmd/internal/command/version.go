package command

import (
	"fmt"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/version"
)

// NewVersion returns the command that prints the version of the program; called is how people call
// it.
func NewVersion(program, called string, asJSON *bool) *cobra.Command {
	verbose := false
	c := &cobra.Command{
		Use: "version", Short: "Print the version and its build", Args: cobra.NoArgs,
		Example: "  " + called + " version\n  " + called + " version -v",
		RunE: func(*cobra.Command, []string) error {
			if *asJSON {
				return PrintJSON(os.Stdout, map[string]any{"version": version.Text(), "commit": version.Commit(), "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH, "build": version.Build()})
			}
			fmt.Print(line(program))
			if verbose {
				fmt.Printf("commit %s\n%s\n", version.Commit(), strings.Join(version.Build(), "\n"))
			}
			return nil
		},
	}
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "also print the commit, build settings and modules")
	return c
}

// addVersionFlag does without cobra's flag, whose text only a template can change. A template can
// call any method, so the linker would keep them all: 14 MiB more that the daemon locks in memory.
func addVersionFlag(root *cobra.Command, program string) {
	asked := root.Flags().BoolP("version", "v", false, "version for "+root.DisplayName())
	before := root.PersistentPreRunE
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		if *asked {
			fmt.Fprint(cmd.OutOrStdout(), line(program))
			return Silent(Done)
		}
		if before == nil {
			return nil
		}
		return before(cmd, args)
	}
}
