//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/filesystem/transfer"
)

// cpFlags are the flags of cp.
type cpFlags struct {
	o       transfer.Options
	ssh     string
	comp    string
	verify  bool
	quiet   bool
	strict  bool
	archive bool
	serve   bool
}

func newCp(o *options) *cobra.Command {
	f := &cpFlags{}
	c := &cobra.Command{
		Use: "cp SOURCE... TARGET", Short: "Copy files between machines, verified and resumable",
		Long: "Copies files and directories in parallel. Preserves modes, owners, times, ACLs, extended " +
			"attributes, hard links, holes, symlinks and devices. HOST:PATH is a remote path, reached " +
			"over ssh.\n\n" +
			"Each file is written under a temporary name, synced, verified and then renamed. Repeat the " +
			"command to resume after an interruption. If TARGET is a directory, the copy goes inside it, " +
			"unless you pass -T.\n\n" +
			"Exit codes:\n" +
			"  0  done\n" +
			"  1  some files were not copied\n" +
			"  2  refused; nothing was changed\n" +
			"  3  a machine is unreachable",
		Example: "  honeyant cp -r ~/photos /srv/colony\n  honeyant cp -r oldserver:/var/www /srv/colony/www\n  honeyant cp -rn . backup@vm2:project",
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.serve {
				log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
				return transfer.Serve(cmd.Context(), os.Stdin, os.Stdout, 5*time.Minute, log)
			}
			if len(args) < 2 {
				return command.Usagef("a source and a target are required\n  %s", cmd.UseLine())
			}
			return f.run(cmd.Context(), o, args)
		},
	}
	flags := c.Flags()
	flags.BoolVarP(&f.o.Recursive, "recursive", "r", false, "copy directories recursively")
	flags.BoolVarP(&f.archive, "archive", "a", false, "same as -r; attributes are always preserved")
	flags.BoolVarP(&f.o.Exact, "no-target-directory", "T", false, "treat TARGET as the copy itself, even if it is a directory")
	flags.BoolVarP(&f.o.DryRun, "dry-run", "n", false, "show how much would be copied, and change nothing")
	flags.BoolVar(&f.verify, "verify", true, "read back what was written and compare")
	flags.StringVar(&f.comp, "compress", "auto", "between machines: auto (when it is faster), zstd, off")
	flags.IntVarP(&f.o.Jobs, "jobs", "j", 0, "files or parts to copy in parallel (default: by number of cores)")
	flags.IntVar(&f.o.Connections, "connections", 1, "ssh connections per machine; more help on high-latency links")
	flags.StringVarP(&f.ssh, "ssh", "e", "ssh", "the ssh command with its options")
	flags.StringVar(&f.o.Remote, "remote", "honeyant", "path of honeyant on the remote machine")
	flags.BoolVar(&f.o.SFTP, "sftp", false, "use SFTP even if the remote machine has honeyant")
	flags.BoolVar(&f.strict, "strict", false, "exit with 1 if an owner or attribute cannot be preserved")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "print errors only")
	flags.BoolVar(&f.serve, "serve", false, "")
	_ = flags.MarkHidden("serve") // it is there: defined above
	return c
}

func (f *cpFlags) run(ctx context.Context, o *options, args []string) error {
	f.o.Sources, f.o.Target = args[:len(args)-1], args[len(args)-1]
	f.o.Recursive = f.o.Recursive || f.archive
	f.o.Unchecked = !f.verify
	f.o.Compress = transfer.Compression(f.comp)
	f.o.SSH = strings.Fields(f.ssh)
	f.o.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	c, err := transfer.New(f.o)
	if err != nil {
		return err
	}
	stop := func() {}
	if !f.quiet && !o.json {
		stop = recovery.WatchCopy(c, os.Stderr)
	}
	r, err := c.Run(ctx)
	stop()
	if o.json {
		if err := command.PrintJSON(os.Stdout, r); err != nil {
			return err
		}
	} else {
		recovery.CopyFaults(r)
		if !f.quiet {
			recovery.CopySummary(r, f.o.Compress)
		}
	}
	switch {
	case err == nil && f.strict && len(r.Notes) > 0:
		return command.Silent(command.Failed)
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("interrupted; run the same command again to resume")
	}
	return err
}
