//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/backup"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/cli/console"
	"github.com/honeyant/honeyant/internal/daemon/extract"
	"github.com/honeyant/honeyant/internal/records/retention"
	"github.com/honeyant/honeyant/internal/ui/human"
	"github.com/honeyant/honeyant/transfer"
)

// extraction is one run of `backup extract`.
type extraction struct {
	o         *options
	from      fromFlags
	place, to string
	waiting   func(error)
}

// extractJobs is how many files are copied at once. They wait for the network, not for cores.
const extractJobs = 8

func backupExtract(o *options) *cobra.Command {
	e := &extraction{o: o}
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
			case args[0] == "" || e.to == "" || e.from.at.time.IsZero():
				return command.Usagef("a path, --at and --to are required\n  %s", cmd.UseLine())
			case e.place != "" && e.from.url != "":
				return command.Usagef("give either --place or --from")
			}
			return e.run(cmd.Context(), inVolume(cmd.Context(), o, args[0]))
		},
	}
	e.from.add(c)
	e.from.at.add(c)
	checkFlags := c.Args
	c.Args = cobra.MatchAll(cobra.ExactArgs(1), func(c *cobra.Command, _ []string) error { return checkFlags(c, nil) })
	c.Flags().StringVar(&e.to, "to", "", "a new or empty directory for the copy")
	c.Flags().StringVar(&e.place, "place", "", "the colony's bucket or far zone, if it has several")
	return c
}

// mountsDeadline bounds the question to a daemon that the command can do without.
const mountsDeadline = 30 * time.Second

// inVolume returns a path from the root of the volume.
func inVolume(ctx context.Context, o *options, given string) string {
	ctx, cancel := context.WithTimeout(ctx, mountsDeadline)
	defer cancel()
	var mounts admin.MountsStatus
	if abs, err := filepath.Abs(given); err == nil && o.client().Call(ctx, "mounts", nil, &mounts) == nil {
		for _, root := range mounts.Mounted {
			if below, ok := strings.CutPrefix(abs+"/", root+"/"); ok {
				return path.Join("/", below)
			}
		}
	}
	return path.Join("/", given)
}

func (e *extraction) run(ctx context.Context, wanted string) error {
	e.waiting = outageNotice()
	var copied error
	err := extract.Outlast(ctx, e.waiting, func() error {
		return e.withTree(ctx, wanted, func(tree *extract.Tree, made time.Time) {
			if !e.o.json {
				command.Printf(os.Stdout, "Extracting %s as it was on %s.\n", command.Clean(wanted), made.Local().Format(time.DateTime+" MST"))
			}
			copied = e.copy(ctx, tree, made) // each of its reads waits by itself
		})
	})
	return errors.Join(copied, err)
}

// withTree unpacks the point's metadata for use.
func (e *extraction) withTree(ctx context.Context, wanted string, use func(*extract.Tree, time.Time)) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	scratch, err := extract.NewScratch()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, scratch.Close()) }()
	point, err := e.open(ctx, scratch)
	if err != nil {
		return err
	}
	if err := transfer.CanUnpack(e.to, point.Label(wanted)); err != nil { // before the long part
		return err
	}
	tree, err := console.Locally(ctx, e.o.console(), func(ctx context.Context) (*extract.Tree, error) {
		if err := scratch.Unpack(ctx, point); err != nil {
			return nil, err
		}
		return extract.OpenTree(ctx, scratch, point, wanted)
	})
	if err != nil {
		return err
	}
	if list, err := backup.Summary(ctx, scratch); err == nil { // the files can be read without it
		if gap, _ := retention.OwnGap(ctx, scratch, list.Last); gap != nil {
			command.PrintText(os.Stderr, "Warning: ", "this recovery point is incomplete. It lacks "+command.Clean(gap.Lacks)+". "+gap.Advice())
		}
	}
	use(tree, point.Made)
	return nil
}

// open finds the point. It can be read until ctx ends.
func (e *extraction) open(ctx context.Context, scratch *extract.Scratch) (*extract.Point, error) {
	if e.from.url == "" {
		point, err := extract.FromDaemon(ctx, e.o.client(), extract.Request{Place: e.place, At: e.from.at.time})
		if err == nil {
			point.Chunks = point.Chunks.Outlasting(e.waiting)
		}
		return point, err
	}
	e.from.transient = true
	source, err := e.from.open(ctx, e.o)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, source.Close)
	found, err := source.Choose()
	if err != nil {
		return nil, err
	}
	if best := source.Backups[0]; best != found {
		command.PrintText(os.Stderr, "Warning: ", "the recovery point of "+best.Made.Local().Format(time.DateTime+" MST")+" is incomplete or damaged, so an older one is used.")
	}
	return extract.FromBucket(ctx, source, found, scratch), nil
}

func (e *extraction) copy(ctx context.Context, tree *extract.Tree, made time.Time) error {
	c, err := transfer.New(transfer.Options{Sources: []string{tree.Path}, Target: e.to, Jobs: extractJobs})
	if err != nil {
		return err
	}
	stop := func() {}
	if !e.o.json {
		stop = showCopying(c, os.Stderr)
	}
	r, err := c.Unpack(ctx, tree, showLeftOut)
	stop()
	r.Notes = append(r.Notes, tree.Notes()...)
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	switch {
	case err == nil, errors.Is(err, honeyant.Invalid):
	case errors.Is(err, transfer.ErrLeftOut):
		err = fmt.Errorf("the copy is incomplete. Files that were left out: %d", r.Failed)
	default: // a time such as 2h would mean another point by then
		err = fmt.Errorf("%w. To resume, run the command again with --at %s", err, e.from.at.time.Format(time.RFC3339))
	}
	if e.o.json {
		return errors.Join(err, command.PrintJSON(os.Stdout, struct {
			Made time.Time `json:"made"`
			*transfer.Report
		}{made, r}))
	}
	showNotes(r.Notes)
	command.Printf(os.Stdout, "Copied to %s: %d files (%s), %d directories, %d links and special files.\n",
		command.Clean(e.to), r.Files, human.Size(r.Bytes), r.Directories, r.Links+r.Specials)
	if r.Unchanged > 0 {
		fmt.Printf("An earlier run had copied %d more (%s).\n", r.Unchanged, human.Size(r.Present))
	}
	return err
}

func showLeftOut(f transfer.Fault) {
	if command.IsTerminal(os.Stderr) {
		fmt.Fprint(os.Stderr, "\r\x1b[K") // the progress
	}
	fmt.Fprintln(os.Stderr, "left out:", command.Clean(f.Path+": "+f.Text))
}
