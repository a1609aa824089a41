//go:build linux && !desk

package main

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func volumeMark(o *options) *cobra.Command {
	var req volumes.Request
	c := &cobra.Command{
		Use: "mark NAME|DIR", Short: "Make a directory in /srv/colony/volumes a volume for containers", Args: cobra.ExactArgs(1),
		Long: "Use this command for a directory that you have moved among the volumes, or for a volume that Docker no longer " +
			"lists although its directory is there. The directory keeps its files, its quota and its policy.",
		Example: "  honeyant volume mark data\n  honeyant volume mark /srv/colony/volumes/uploads --shared",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.Name = args[0]; strings.Contains(req.Name, "/") {
				if req.Name, err = filepath.Abs(req.Name); err != nil {
					return err
				}
			}
			return printAnswer(cmd.Context(), o, volumes.MarkMethod, req, func(v volumes.Volume) {
				command.Printf(os.Stdout, "%s is a volume with %s.\nAn engine may have made a local volume of that name meanwhile, which hides it. "+
					"Run `honeyant doctor` on each machine to find out.\n", v.Name, v.Options)
			})
		},
	}
	c.Flags().BoolVar(&req.Shared, "shared", false, "let several machines write at once")
	return c
}
