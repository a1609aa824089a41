//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/internal/human"
	longjob "github.com/honeyant/honeyant/internal/job"
)

func newBackup(o *options) *cobra.Command {
	c := &cobra.Command{Use: "backup", Short: "Manage backups of the metadata",
		Long: "Every hour (backup_every in honeyant.toml) the leader writes a copy of the metadata to up " +
			"to five machines and to every bucket, and verifies it. `honeyant status` shows the newest backup.\n\n" +
			"A backup holds names, attributes and the contents of files of up to 4 KiB. Of larger files it holds the locations of the data, and at most the first 4 KiB."}
	c.AddCommand(backupNow(o), backupList(o), backupKeep(o), backupVerify(o), backupFind(o), backupExtract(o), backupRestore(o))
	return c
}

func backupNow(o *options) *cobra.Command {
	var req handlers.BackupRequest
	c := &cobra.Command{
		Use: "now", Short: "Back up the metadata now and verify the copy", Args: cobra.NoArgs,
		Long:    "Makes a full backup, and waits up to a minute until each far copy keeps a recovery point of the present. It goes on if you interrupt the command; run that again to follow it.\n\nExits with 1 if a far copy is stuck, incomplete or still behind after that minute.",
		Example: "  honeyant backup now",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := setup.SaveMethod.Query(cmd.Context(), o.client().Call, nil); err != nil && !errors.Is(err, honeyant.Unsupported) && !api.Unreachable(err) {
				printWarning("the backup may lack this machine's newest exports and sites: " + honeyant.Plain(err))
			}
			var made api.BackupStatus
			if err := handlers.BackupMakeMethod.Call(cmd.Context(), o.console().RunJob, req, &made); err != nil {
				return err
			}
			at, unkept := recovery.AwaitKept(cmd.Context(), o.console(), made.Number)
			if unkept != nil {
				unkept = errors.New("the backup is made, but the far copy does not keep this state yet: " + honeyant.Plain(unkept))
			}
			if o.json {
				return errors.Join(command.PrintJSON(os.Stdout, made), unkept)
			}
			fmt.Printf("Backup %d holds %d files and directories in %s, verified on %d stores.\n", made.Number, made.Inodes, human.Size(made.Bytes), made.Copies)
			if unkept == nil && !at.IsZero() {
				fmt.Printf("The far copy keeps this state. To come back to it: --at %s\n", at.Format(time.RFC3339))
			}
			if made.Warning != "" {
				printWarning(made.Warning)
			}
			return unkept
		},
	}
	c.Flags().BoolVar(&req.AcceptSmaller, "accept-smaller", false, "end the warning that most files are gone, and release the larger backup")
	return c
}

func backupList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "List backups, newest first", Args: cobra.NoArgs,
		Example: "  honeyant backup ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, api.BackupLsMethod, api.None{}, func(all []api.BackupStatus) {
				rows := make([][]string, 0, len(all))
				for _, b := range all {
					rows = append(rows, []string{recovery.BackupName(b.Incarnation, b.Number), b.Made.Format(time.RFC3339), strconv.FormatUint(b.Inodes, 10),
						strconv.FormatUint(b.Chunks, 10), human.Size(b.Bytes), strconv.Itoa(b.Copies)})
				}
				command.PrintWideTable(os.Stdout, []string{"backup", "made", "inodes", "chunks", "size", "stores"}, rows, "inodes", "chunks")
			})
		},
	}
}

const storesHelp = "\nSTORE is a store directory, such as /var/lib/honeyant/store, and may come from another " +
	"machine. The stores of the node in --dir are searched too. Run `honeyant daemon stop` first.\n"

func backupFind(o *options) *cobra.Command {
	var only bool
	var keyFile string
	var from fromFlags
	c := &cobra.Command{
		Use: "find [STORE...]", Short: "Find and verify backups in stores, without a colony",
		Long: "Searches the stores for metadata backups and verifies their checksums.\n" + storesHelp +
			"\nWith --from and without --at, it lists the recovery points of a locked or wiped bucket from its versions, each by the time that --at needs to take it.\n" +
			"\nExits with 1 if no complete backup is found.",
		Example: "  honeyant daemon stop\n  honeyant backup find\n  honeyant backup find --only /mnt/rescued/store",
		RunE: func(cmd *cobra.Command, args []string) error {
			s := daemon.Search{Dir: o.dir, Stores: args, KeyFile: keyFile, At: from.at.time}
			if only {
				s.Dir = ""
			}
			found, err := from.find(cmd.Context(), o, s)
			if err != nil {
				return err
			}
			if o.json {
				err = command.PrintJSON(os.Stdout, found)
			} else {
				recovery.ShowFound(found)
				from.explainTimes(found)
			}
			if err == nil && !slices.ContainsFunc(found, recovery.Verified) {
				return command.Silent(command.Failed)
			}
			return err
		},
	}
	c.Flags().StringVar(&keyFile, "key-file", "", "key of encrypted stores (default: that of the node in --dir)")
	from.add(c)
	from.at.add(c)
	c.Flags().BoolVar(&only, "only", false, "search only the named stores, not those of --dir")
	return c
}

// findBackups looks into stores that are there: what does not exist would become an empty one.
func findBackups(ctx context.Context, o *options, s daemon.Search, find func(daemon.Search) ([]api.BackupFound, error)) ([]api.BackupFound, error) {
	for _, path := range s.Stores {
		if info, err := os.Stat(path); err != nil {
			return nil, command.Usage(err)
		} else if !info.IsDir() {
			return nil, command.Usagef("%s is not a directory; name a store, such as DIR/store", path)
		}
	}
	found, err := console.Locally(ctx, o.console(), func(ctx context.Context) ([]api.BackupFound, error) { return find(shown(ctx, s)) })
	if err != nil {
		return nil, stopFirst(err)
	}
	return found, nil
}

// shown lets a search tell its progress to locally.
func shown(ctx context.Context, s daemon.Search) daemon.Search {
	s.Progress = func(stage string, done, total uint64) { longjob.Tell(ctx, stage, done, total) }
	return s
}

func backupRestore(o *options) *cobra.Command {
	var yes bool
	var from fromFlags
	var place placeFlags
	c := &cobra.Command{
		Use: "restore [STORE...]", Short: "Restore the metadata after every voter has lost it",
		Long: "Use this when the metadata is lost or damaged on all voters. Run it on one machine of the " +
			"colony. That machine restores the newest complete backup and becomes the only voter. The " +
			"others rejoin when they start.\n" + storesHelp +
			"\nChanges made after the backup are lost. New files disappear. Files overwritten or deleted " +
			"since then reappear, without any data that was already reclaimed. The previous metadata is " +
			"kept under names containing .lost-.\n\n" +
			"The newest backup restores all unchanged files. An older backup may lack files that the colony has " +
			"defragmented, repacked or moved since, so choose a machine that ran until the end.\n\n" +
			"With --at, it restores the last recovery point that a far copy has kept up to that time, with all its " +
			"file data. Use --from, or run it in the far zone. `honeyant backup find` marks these points as kept.\n\n" +
			"Adding machines and using buckets need the colony's CA key, which only voters and learners can decrypt. " +
			"So choose a machine that was a voter or learner at the time of the backup.\n\n" +
			"The restore looks for the data of every file in the stores or the bucket, and lists what is left to do. " +
			"If files lack data, it names them and exits with 1; the metadata is restored all the same. " +
			"Data that only other machines can have is left to `honeyant fsck`.\n\n" +
			"With --from, the backup and the keys come from a bucket, and any machine will do. A new machine takes the flags of `honeyant init` and replaces all others. " +
			"The restored colony takes the buckets over, unless you pass --trial. " + credentialsHelp,
		Example: "  honeyant daemon stop\n  honeyant backup restore\n  honeyant daemon start\n  honeyant backup restore --from s3://archive/colony --recovery-key @key.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			if from.url != "" {
				return from.restore(cmd.Context(), o, &place, yes)
			}
			if place != (placeFlags{}) || from.trial {
				return command.Usagef("--trial and the flags that set up a new machine need --from")
			}
			s := daemon.Search{Dir: o.dir, Stores: args, At: from.at.time}
			found, err := findBackups(cmd.Context(), o, s, daemon.FindNewestBackup)
			if err != nil {
				return err
			}
			newest := slices.IndexFunc(found, recovery.Verified)
			if newest < 0 {
				return errors.New("no complete backup was found; run `honeyant backup find`, or name more stores")
			}
			recovery.WarnPassedOver(found[:newest])
			plan := fmt.Sprintf("This restores the metadata of %s: %d files and directories.\n"+
				"Everything changed since then IS LOST. This machine becomes the only voter.\n"+
				"Keep all other daemons stopped until this one runs again.",
				found[newest].Made.Format("2006-01-02 15:04:05 MST"), found[newest].Inodes)
			if err := confirm(plan, yes); err != nil {
				return err
			}
			s.Backup = &found[newest]
			done, err := console.Locally(cmd.Context(), o.console(), func(ctx context.Context) (api.BackupFound, error) { return daemon.Restore(shown(ctx, s)) })
			if err != nil {
				return stopFirst(err)
			}
			return showRestored(cmd.Context(), o, done)
		},
	}
	from.add(c)
	place.add(c)
	from.at.add(c)
	c.Flags().BoolVar(&from.trial, "trial", false, "practise on a new machine: only read the buckets, and leave them to the running colony")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}
