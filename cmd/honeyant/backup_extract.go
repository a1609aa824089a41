//go:build linux && !desk

package main

import (
	"context"
	"path"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/daemon/buckets"
)

func backupExtract(o *options) *cobra.Command {
	var e recovery.Extraction
	var from fromFlags
	c := &cobra.Command{
		Use: "extract PATH --at TIME --to DIR", Short: "Copy a directory or file out of a far copy's past",
		Long: "Copies PATH from the last recovery point up to TIME. `honeyant backup keep` lists the points, and --at now takes the newest. " +
			"PATH is on a mount of this machine, or else begins at the root of the volume.\n\n" +
			"DIR must be new or empty. It becomes the copy of a directory; a single file goes into it. " +
			"Nothing is overwritten, and the far place is only read. Repeat the command to resume after an interruption. It waits for up to 10 minutes for a far place that stops answering.\n\n" +
			"Owners, modes, times, links, holes, ACLs and extended attributes are kept. Snapshots, the trash, policies, quotas and the settings of S3 buckets are left out. " +
			"The point's metadata is unpacked, encrypted, in $TMPDIR or /var/tmp.\n\n" +
			"Run it as root on a machine of the colony that is not a client. With --from it needs no colony, and an access key that only reads is enough. " + credentialsHelp + "\n\n" +
			"Exit codes:\n" +
			"  0  done\n" +
			"  1  failed, or the files that it names were left out\n" +
			"  2  refused; nothing was changed\n" +
			"  3  the far place or the daemon does not answer",
		Example: "  honeyant backup extract /srv/colony/www --at yesterday --to /srv/colony/www.old\n" +
			"  honeyant backup extract / --at 3d --to /srv/colony --from s3://archive/colony",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case args[0] == "" || e.To == "" || from.at.time.IsZero():
				return command.Usagef("a path, --at and --to are required\n  %s", cmd.UseLine())
			case e.Place != "" && from.url != "":
				return command.Usagef("give either --place or --from")
			}
			e.Console, e.At = o.console(), from.at.time
			if from.url != "" {
				from.transient = true
				e.Bucket = func(ctx context.Context) (*buckets.Recovery, error) { return from.open(ctx, o) }
			}
			return e.Run(cmd.Context(), inVolume(cmd.Context(), o, args[0]))
		},
	}
	from.add(c)
	from.at.add(c)
	checkFlags := c.Args
	c.Args = cobra.MatchAll(cobra.ExactArgs(1), func(c *cobra.Command, _ []string) error { return checkFlags(c, nil) })
	c.Flags().StringVar(&e.To, "to", "", "a new or empty directory for the copy")
	c.Flags().StringVar(&e.Place, "place", "", "the colony's bucket or far zone, if it has several")
	return c
}

// mountsDeadline bounds the question to a daemon that the command can do without.
const mountsDeadline = 30 * time.Second

// inVolume returns a path from the root of the volume.
func inVolume(ctx context.Context, o *options, given string) string {
	ctx, cancel := context.WithTimeout(ctx, mountsDeadline)
	defer cancel()
	mounts, _ := mountPoints(ctx, o.client().Call) // without them, the path begins at the root
	abs, err := filepath.Abs(given)
	if dir, inside := folderInVolume(abs, mounts); inside && err == nil {
		return dir
	}
	return path.Join("/", given)
}
