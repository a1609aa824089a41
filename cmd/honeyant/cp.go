//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/cli/console"
	"github.com/honeyant/honeyant/internal/ui/human"
	"github.com/honeyant/honeyant/transfer"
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
		stop = showCopying(c, os.Stderr)
	}
	r, err := c.Run(ctx)
	stop()
	if o.json {
		if err := command.PrintJSON(os.Stdout, r); err != nil {
			return err
		}
	} else {
		f.show(r)
	}
	switch {
	case err == nil && f.strict && len(r.Notes) > 0:
		return command.Silent(command.Failed)
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("interrupted; run the same command again to resume")
	}
	return err
}

// show prints what was done, and each path that was not.
func (f *cpFlags) show(r *transfer.Report) {
	for _, e := range r.Errors {
		fmt.Fprintln(os.Stderr, "honeyant:", faultText(e))
	}
	if more := r.Failed - int64(len(r.Errors)); more > 0 {
		fmt.Fprintf(os.Stderr, "honeyant: and %d more\n", more)
	}
	if f.quiet {
		return
	}
	showNotes(r.Notes)
	if r.Files+r.Directories+r.Specials+r.Links+r.Unchanged == 0 {
		return
	}
	verb := "copied"
	if r.DryRun {
		verb = "would be copied"
	}
	fmt.Printf("%d files (%s), %d directories, %d links and special files %s", r.Files, human.Size(r.Bytes), r.Directories, r.Links+r.Specials, verb)
	if r.Unchanged > 0 {
		fmt.Printf("; %d (%s) were there already", r.Unchanged, human.Size(r.Present))
	}
	if r.Resumed > 0 {
		fmt.Printf("; %s were left by an earlier run", human.Size(r.Resumed))
	}
	fmt.Println()
	if r.DryRun {
		return
	}
	checked := "not read back"
	if r.Verified {
		checked = "read back and compared"
	}
	fmt.Printf("%s in %s, %.1f MB/s, %s\n", human.Size(r.Moved), human.Duration(console.Seconds(r.Seconds)), r.MBps, checked)
	if r.Way == "local" && f.comp == "auto" {
		return
	}
	fmt.Println(r.Compression)
}

func showNotes(notes []transfer.Note) {
	for _, n := range notes {
		fmt.Fprintf(os.Stderr, "note: %s: %s", command.Clean(n.First), command.Clean(n.Text))
		if n.Count > 1 {
			fmt.Fprintf(os.Stderr, " (and %d more)", n.Count-1)
		}
		fmt.Fprintln(os.Stderr)
	}
}

func faultText(e transfer.Fault) string {
	if strings.Contains(e.Text, e.Path) {
		return e.Text
	}
	return e.Path + ": " + e.Text
}

// Progress is a moving line on a terminal, and now and then a line elsewhere.
const (
	movingLine = 200 * time.Millisecond
	plainLine  = 10 * time.Second
	// recent is how far back the speed is measured that the ETA rests on.
	recent = 10 * time.Second
)

// showCopying shows progress until stop is called, which waits.
func showCopying(c *transfer.Copier, w *os.File) (stop func()) {
	terminal, every := command.IsTerminal(w), plainLine
	if terminal {
		every = movingLine
	}
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(every)
		defer tick.Stop()
		var pace pace
		for {
			select {
			case now := <-tick.C:
				printProgress(w, terminal, c.Progress(), pace.add(c.Progress(), now))
			case <-end:
				if terminal {
					fmt.Fprint(w, "\r\x1b[K")
				}
				return
			}
		}
	}()
	return func() {
		close(end)
		<-ended
	}
}

// pace is the speed of the last while.
type pace struct{ marks []paceMark }

type paceMark struct {
	at   time.Time
	work float64
	byte int64
}

// fileWork is what a file costs besides its bytes, in bytes.
const fileWork = 64 << 10

// estimate is the speed in bytes a second and the time left, negative if unknown.
type estimate struct {
	speed float64
	left  time.Duration
}

func (p *pace) add(s transfer.Progress, now time.Time) estimate {
	work := float64(s.Bytes) + fileWork*float64(s.Files)
	total := float64(s.BytesTotal) + fileWork*float64(s.FilesTotal)
	p.marks = append(p.marks, paceMark{now, work, s.Moved})
	for len(p.marks) > 2 && now.Sub(p.marks[0].at) > recent {
		p.marks = p.marks[1:]
	}
	first := p.marks[0]
	took := now.Sub(first.at).Seconds()
	e := estimate{left: -1}
	if took > 0 {
		e.speed = float64(s.Moved-first.byte) / took
		if work > first.work {
			e.left = console.Seconds((total - work) / ((work - first.work) / took))
		}
	}
	return e
}

func printProgress(w io.Writer, terminal bool, s transfer.Progress, e estimate) {
	line := fmt.Sprintf("looking: %d names, %s", s.FilesTotal, human.Size(s.BytesTotal))
	if s.Phase == "copying" {
		percent := 100.0
		if s.BytesTotal > 0 {
			percent = 100 * float64(s.Bytes) / float64(s.BytesTotal)
		}
		left := "?"
		if e.left >= 0 {
			left = human.Duration(e.left.Round(time.Second))
		}
		line = fmt.Sprintf("%3.0f %%  %s of %s  %d of %d names  %.1f MB/s  %s left", percent, human.Size(s.Bytes), human.Size(s.BytesTotal), s.Files, s.FilesTotal, e.speed/1e6, left)
	}
	if terminal {
		fmt.Fprintf(w, "\r%s\x1b[K", line)
		return
	}
	fmt.Fprintln(w, line)
}
