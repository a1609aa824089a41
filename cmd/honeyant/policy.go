//go:build linux && !desk

package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/daemon/handlers"
)

func newPolicy(o *options) *cobra.Command {
	c := &cobra.Command{Use: "policy", Short: "Set how many copies a directory has, and where",
		Long: "By default each file is stored on two machines. A policy changes that for a directory and " +
			"everything below it. A subdirectory inherits each key that it has not set itself."}
	c.AddCommand(policyGet(o), policySet(o), policyRemove(o))
	return c
}

func policyGet(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "get PATH", Short: "Show the policy that applies to a path", Args: cobra.ExactArgs(1),
		Example: "  honeyant policy get /srv/colony/photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := daemonPath(args[0])
			if err != nil {
				return err
			}
			var p api.PolicyStatus
			if err := api.PolicyGetMethod.Call(cmd.Context(), o.client().Call, api.PathRequest{Path: path}, &p); err != nil {
				return err
			}
			return o.showPolicy(&p)
		},
	}
}

func (o *options) showPolicy(p *api.PolicyStatus) error {
	if o.json {
		return command.PrintJSON(os.Stdout, p)
	}
	status.Policy(os.Stdout, p)
	return nil
}

// policyFlags are those of the commands that change a policy.
type policyFlags struct{ dryRun, yes bool }

func (f *policyFlags) on(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "show what would be copied and removed, and change nothing")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask before removing copies")
	return c
}

// allow reports whether to make a change. It asks only at a terminal, so that scripts go on.
func (f *policyFlags) allow(ctx context.Context, o *options, req handlers.PolicyRequest) (bool, error) {
	if !f.dryRun && (f.yes || !command.IsTerminal(os.Stdin)) {
		return true, nil
	}
	var cost api.PolicyCost
	err := handlers.PolicyTryMethod.Call(ctx, o.client().Call, req, &cost)
	switch {
	case err != nil:
		return false, err
	case !f.dryRun && cost.Removes:
		err = confirm(status.PolicyCost(&cost), false)
		return err == nil, err
	case !f.dryRun:
		return true, nil
	case o.json:
		return false, command.PrintJSON(os.Stdout, cost)
	}
	err = o.showPolicy(&cost.Policy)
	cost.Policy.Notes, cost.Policy.Unreached, cost.Policy.MoreUnreached = nil, nil, 0
	command.Printf(os.Stdout, "%s\nNothing was changed.\n", status.PolicyCost(&cost))
	return false, err
}

func policySet(o *options) *cobra.Command {
	var flags policyFlags
	return flags.on(&cobra.Command{
		Use: "set PATH KEY=VALUE...", Short: "Change the policy of a directory", Args: cobra.MinimumNArgs(2),
		Long: "Settings:\n" +
			"  copies=2                full copies on different machines: 1 to 8, or auto; limited by " +
			"the number of machines with a store\n" +
			"  min_copies=1            copies required for a write to succeed, or auto\n" +
			"  trash=7d                how long deleted files are kept: a duration, or off\n" +
			"  names=sync              make every change of a name durable before it returns, for lock files; or auto\n" +
			"  names=lazy              make changes of names durable within a second: faster in shared trees, unsafe for queues\n" +
			"  placement=spread        use all machines, different zones first\n" +
			"  placement=local         put the first copy on the machine that writes\n" +
			"  far=NAME                make a further copy later, in this zone or bucket, without slowing writes; or off\n" +
			"  bucket=NAME             keep one of the copies in this bucket (honeyant store add), or off\n" +
			"  tier=NAME after=30d     move data that nobody reads for so long to this bucket, or tier=off\n" +
			"  placement=pinned:s1,s2  use only these stores or buckets (honeyant store ls)\n\n" +
			"A key reaches all directories below, except those that have set it themselves. " +
			"The value off counts as set, and KEY=inherit follows the directories above again. The command lists the directories that it does not reach.\n\n" +
			"Other settings stay unchanged. New files follow the policy within 5 s. Existing data is moved " +
			"in the background. At a terminal, a change that removes copies asks first.",
		Example: "  honeyant policy set /srv/colony/photos copies=3\n  honeyant policy set /srv/colony placement=pinned:s1,s2\n  honeyant policy set /srv/colony/photos copies=inherit",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := daemonPath(args[0])
			if err != nil {
				return err
			}
			if _, err := handlers.ResolvePolicy(honeyant.Policy{}, args[1:], anyStore); err != nil {
				return err
			}
			req := handlers.PolicyRequest{Path: path, Set: args[1:]}
			if ok, err := flags.allow(cmd.Context(), o, req); !ok {
				return err
			}
			var now api.PolicyStatus
			if err := handlers.PolicySetMethod.Call(cmd.Context(), o.client().Call, req, &now); err != nil {
				return err
			}
			return o.showPolicy(&now)
		},
	})
}

func policyRemove(o *options) *cobra.Command {
	var flags policyFlags
	return flags.on(&cobra.Command{
		Use: "rm PATH", Short: "Remove a directory's policy and inherit its parent's", Args: cobra.ExactArgs(1),
		Example: "  honeyant policy rm /srv/colony/photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := daemonPath(args[0])
			if err != nil {
				return err
			}
			req := handlers.PolicyRequest{Path: path, Remove: true}
			if ok, err := flags.allow(cmd.Context(), o, req); !ok {
				return err
			}
			return handlers.PolicySetMethod.Call(cmd.Context(), o.client().Call, req, nil)
		},
	})
}
