//go:build linux && !desk

// du(1) on a mount recalls the leases of all other machines. This command asks the leader instead.

package main

import (
	"fmt"
	"io"
	"os"
	"path"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/webui"
)

const shownFolders = 20

func newDu(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "du [PATH]", Short: "Show which directories fill the disks", Args: cobra.MaximumNArgs(1),
		Long: "Lists the 20 largest directories at and below PATH, or in the whole colony; with --json, 200. " +
			"Sizes are before compression and copies. Unlike du on a mount, it makes no other machine wait.",
		Example: "  honeyant du\n  honeyant du /srv/colony/home",
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := optionalPath(args)
			if err != nil {
				return err
			}
			var begun handlers.TrashJob
			if err := handlers.DuStartMethod.Call(cmd.Context(), o.client().Call, api.PathRequest{Path: at}, &begun); err != nil {
				return err
			}
			var f webui.Folders
			if err := o.console().AwaitJob(cmd.Context(), begun.Job, &f); err != nil {
				return err
			}
			for i := range f.Largest {
				f.Largest[i].Path = path.Join(begun.Root, f.Largest[i].Path)
			}
			if o.json {
				return command.PrintJSON(os.Stdout, f)
			}
			showFolders(os.Stdout, f)
			return nil
		},
	}
}

func showFolders(w io.Writer, f webui.Folders) {
	var rows [][]string
	for _, one := range f.Largest[:min(len(f.Largest), shownFolders)] {
		rows = append(rows, []string{human.Size(int64(one.Bytes)), strconv.FormatUint(one.Files, 10), parse.UnescapePath(one.Path)})
	}
	command.PrintTable(w, []string{"size", "files", "directory"}, rows)
	fmt.Fprintf(w, "\nIn the whole colony, the trash holds %s, and %s are only in snapshots.\n", human.Size(int64(f.TrashBytes)), human.Size(int64(f.SnapshotBytes)))
}
