//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/provision/container"
)

// fromFlags name a bucket to read backups from.
type fromFlags struct {
	s3Flags
	url, key string
	trial    bool
	at       timeFlag

	allowMissing bool
	trustUntil   timeFlag
}

func (f *fromFlags) add(c *cobra.Command) {
	f.s3Flags.add(c)
	c.Flags().StringVar(&f.url, "from", "", "use the backups in s3://BUCKET/PREFIX")
	c.Flags().StringVar(&f.key, "recovery-key", "", "recovery key for --from (default: ask). "+command.SecretHelp)
	c.Flags().BoolVar(&f.allowMissing, "allow-missing", false, "with --from and --at, accept a recovery point whose file data is partly gone")
	c.Flags().Var(&f.trustUntil, "trust-until", "with --from and --at, accept objects that a locked bucket dates later, up to this time before any break-in")
	c.Args = func(c *cobra.Command, stores []string) error {
		if f.url != "" && len(stores) > 0 {
			return command.Usagef("name either stores or --from")
		}
		for _, name := range []string{"from", "recovery-key", "endpoint", "region", "profile", "allow-missing", "trust-until"} {
			if f.url == "" && c.Flags().Changed(name) {
				return command.Usagef("--%s needs a bucket: --from s3://BUCKET/PREFIX", name)
			}
		}
		if !f.trustUntil.time.IsZero() && f.at.time.IsZero() {
			return command.Usagef("--trust-until needs --at, which chooses the recovery point")
		}
		return nil
	}
}

func (f *fromFlags) open(ctx context.Context, o *options) (*buckets.Recovery, error) {
	return f.openWith(ctx, o, buckets.Recover)
}

func (f *fromFlags) openWith(ctx context.Context, o *options, open func(context.Context, buckets.Source) (*buckets.Recovery, error)) (_ *buckets.Recovery, err error) {
	s := buckets.Source{Trial: f.trial, At: f.at.time, AllowMissing: f.allowMissing, TrustUntil: f.trustUntil.time, Waiting: new(recovery.OutageNotice())}
	if s.Location, s.Credentials, err = f.resolve(ctx, f.url); err != nil {
		return nil, err
	}
	key, err := command.Secret(f.key)
	if f.key == "" {
		key, err = promptHidden("Recovery key", "pass it with --recovery-key @FILE")
	}
	if err != nil {
		return nil, err
	}
	if s.Key, err = cluster.ParseRecoveryKey(key); err != nil {
		if _, absent := os.Stat(f.key); absent == nil {
			return nil, command.Usagef("to read the key from that file, write --recovery-key @%s", f.key)
		}
		return nil, err
	}
	source, err := console.Locally(ctx, o.console(), func(ctx context.Context) (*buckets.Recovery, error) { return open(ctx, s) })
	if err == nil && source.PassedOver != nil {
		printWarning(source.PassedOver.Error() + ".")
	}
	return source, err
}

// find verifies the backups in the bucket, or without one those in the stores of s.
func (f *fromFlags) find(ctx context.Context, o *options, s daemon.Search) ([]api.BackupFound, error) {
	if f.url == "" {
		return findBackups(ctx, o, s, daemon.FindBackups)
	}
	f.transient = true
	source, err := f.openWith(ctx, o, buckets.Scan)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	return console.Locally(ctx, o.console(), func(ctx context.Context) ([]api.BackupFound, error) {
		found := shown(ctx, s).Verify(source.Backups)
		for i, b := range source.Backups {
			found[i].At, found[i].Redated = source.Selectors[b].At, source.Selectors[b].Redated
		}
		return found, nil
	})
}

// explainTimes follows a list of backups.
func (f *fromFlags) explainTimes(found []api.BackupFound) {
	switch {
	case recovery.FromVersions(found):
		command.PrintText(os.Stderr, "Note: ", "give a time to --at to get exactly that point; the restore then checks its file data. "+
			"The times are the server's. After a break-in, choose one before it: later points may be the intruder's.")
	case f.url != "" && f.at.time.IsZero():
		command.PrintText(os.Stderr, "Note: ", "add --at TIME to see, in the first good row, what a restore to that time takes.")
	}
	if slices.ContainsFunc(found, func(b api.BackupFound) bool { return !b.Redated.IsZero() }) {
		recovery.ExplainRedated()
	}
}

func (f *fromFlags) restore(ctx context.Context, o *options, flags *placeFlags, yes bool) error {
	place, err := flags.place(o.dir)
	if err != nil {
		return err
	}
	if daemon.IsMember(o.dir) && *flags != (placeFlags{}) {
		return command.Usagef("this machine is set up already; leave out the flags for a new one, or restore on an empty machine")
	}
	source, err := f.open(ctx, o)
	if err != nil {
		return err
	}
	defer source.Close()
	newest, err := source.Choose()
	if err != nil {
		return err
	}
	i := slices.Index(source.Backups, newest)
	recovery.WarnPassedOver(daemon.VerifyBackups(source.Backups[:i])) // it reads none of them
	members := "This machine becomes the only voter. Keep all other daemons stopped until it runs again."
	if !daemon.IsMember(o.dir) {
		members = "This machine REPLACES ALL MACHINES of the colony, and files without a copy in a\nbucket are lost. If one of them survives, run this there instead."
	}
	effect := "Everything changed since then IS LOST.\n" + members + "\nIt TAKES THE BUCKET OVER from a colony that still runs. To practise, add --trial."
	if f.trial {
		effect = "This machine becomes a colony of its own, which only reads the bucket."
	}
	if err := confirm(fmt.Sprintf("This restores the metadata of %s: %d files and directories.\n%s",
		newest.Made.Format("2006-01-02 15:04:05 MST"), newest.Holds.Inodes, effect), yes); err != nil {
		return err
	}
	var done api.BackupFound
	restore := func(place daemon.NodeOptions) (err error) {
		done, err = console.Locally(ctx, o.console(), func(ctx context.Context) (api.BackupFound, error) {
			return daemon.RestoreFromBucket(ctx, place, source, newest)
		})
		return err
	}
	if howto.InImage() && !daemon.IsMember(o.dir) {
		err = container.SetUp(ctx, place, restore)
	} else {
		err = restore(place)
	}
	if err != nil {
		return stopFirst(err)
	}
	return showRestored(ctx, o, done)
}
