// This file copies files out of a recovery point. It only reads the backup's destination, and an
// interrupted copy can be resumed.

package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/extract"
	"github.com/honeyant/honeyant/filesystem/transfer"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/retention"
)

// Extraction copies a tree out of the last recovery point up to At.
type Extraction struct {
	Console console.Console
	At      time.Time
	To      string // a new or empty directory
	Place   string // the colony's bucket or far zone, if it has several
	// Bucket opens a bucket without the colony. If it is nil, the daemon serves the point.
	Bucket func(context.Context) (*buckets.Recovery, error)

	waiting func(error)
}

// extractJobs is how many files are copied at once. They wait for the network, not for cores.
const extractJobs = 8

// Run copies a path from the root of the volume, and prints the result.
func (e *Extraction) Run(ctx context.Context, wanted string) error {
	e.waiting = OutageNotice()
	var copied error
	err := extract.Outlast(ctx, e.waiting, func() error {
		return e.withTree(ctx, wanted, func(tree *extract.Tree, made time.Time) {
			if !e.Console.JSON {
				command.Printf(os.Stdout, "Extracting %s as it was on %s.\n", command.Clean(wanted), made.Local().Format(time.DateTime+" MST"))
			}
			copied = e.copy(ctx, tree, made) // each of its reads waits by itself
		})
	})
	return errors.Join(copied, err)
}

// Fetch is Run for another command: it leaves standard output alone.
func (e *Extraction) Fetch(ctx context.Context, dir string) (made time.Time, _ error) {
	e.waiting = OutageNotice()
	c, err := transfer.New(transfer.Options{Sources: []string{dir}, Target: e.To, Jobs: extractJobs})
	if err != nil {
		return made, err
	}
	var copied error
	err = extract.Outlast(ctx, e.waiting, func() error {
		return e.withTree(ctx, dir, func(tree *extract.Tree, point time.Time) {
			defer WatchCopy(c, os.Stderr)()
			made = point
			_, copied = c.Unpack(ctx, tree, CopyLeftOut)
		})
	})
	if errors.Is(copied, transfer.ErrLeftOut) {
		return made, errors.New("the far copy lacks those files, so nothing was changed. Choose another time")
	}
	return made, errors.Join(copied, err)
}

// withTree unpacks the point's metadata for use.
func (e *Extraction) withTree(ctx context.Context, wanted string, use func(*extract.Tree, time.Time)) (err error) {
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
	if err := transfer.CanUnpack(e.To, point.Label(wanted)); err != nil { // before the long part
		return err
	}
	tree, err := console.Locally(ctx, e.Console, func(ctx context.Context) (*extract.Tree, error) {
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
func (e *Extraction) open(ctx context.Context, scratch *extract.Scratch) (*extract.Point, error) {
	if e.Bucket == nil {
		point, err := extract.FromDaemon(ctx, e.Console.Client(), extract.Request{Place: e.Place, At: e.At})
		if err == nil {
			point.Chunks = point.Chunks.Outlasting(e.waiting)
		}
		return point, err
	}
	source, err := e.Bucket(ctx)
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

func (e *Extraction) copy(ctx context.Context, tree *extract.Tree, made time.Time) error {
	c, err := transfer.New(transfer.Options{Sources: []string{tree.Path}, Target: e.To, Jobs: extractJobs})
	if err != nil {
		return err
	}
	stop := func() {}
	if !e.Console.JSON {
		stop = WatchCopy(c, os.Stderr)
	}
	r, err := c.Unpack(ctx, tree, CopyLeftOut)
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
		err = fmt.Errorf("%w. To resume, run the command again with --at %s", err, e.At.Format(time.RFC3339))
	}
	if e.Console.JSON {
		return errors.Join(err, command.PrintJSON(os.Stdout, struct {
			Made time.Time `json:"made"`
			*transfer.Report
		}{made, r}))
	}
	CopyNotes(r.Notes)
	command.Printf(os.Stdout, "Copied to %s: %d files (%s), %d directories, %d links and special files.\n",
		command.Clean(e.To), r.Files, human.Size(r.Bytes), r.Directories, r.Links+r.Specials)
	if r.Unchanged > 0 {
		fmt.Printf("An earlier run had copied %d more (%s).\n", r.Unchanged, human.Size(r.Present))
	}
	return err
}
