//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"os"
	"path"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/human"
)

func newVolume(o *options) *cobra.Command {
	c := &cobra.Command{Use: "volume", Short: "Manage volumes and linked buckets"}
	c.AddCommand(&cobra.Command{
		Use: "ls", Short: "Show what the colony's file system holds", Args: cobra.NoArgs,
		Long:    "Counts the inodes and bytes of the colony's file system, the volume main. The volumes of containers are directories in it: `ls /srv/colony/volumes` lists them.",
		Example: "  honeyant volume ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, api.VolumeLsMethod, api.None{}, func(volumes []api.VolumeStatus) {
				rows := [][]string{}
				for _, v := range volumes {
					rows = append(rows, []string{v.Name, fmt.Sprint(v.Inodes), human.Size(int64(v.Bytes)), human.Size(int64(v.InlineBytes)), fmt.Sprint(v.Chunks), human.Size(int64(v.ChunkBytes))})
				}
				command.PrintWideTable(os.Stdout, []string{"volume", "inodes", "data", "of it inline", "chunks", "in chunks"}, rows, "of it inline", "in chunks")
				printClaims(cmd.Context(), o.client())
			})
		},
	})
	c.AddCommand(volumeLink(o), volumeUnlink(o), volumeLinks(o), volumeMark(o))
	return c
}

// printClaims lists the volumes that Kubernetes has made, whose own names tell nothing.
func printClaims(ctx context.Context, daemon volumes.Caller) {
	all, _ := volumes.New("", daemon).List(ctx) // the first table has its use without them
	var rows [][]string
	for _, v := range all {
		if v.Claim.Name != "" {
			rows = append(rows, []string{v.Claim.Namespace, v.Claim.Name, path.Join(volumes.Dir, v.Name), human.Size(v.UsedBytes)})
		}
	}
	if len(rows) > 0 {
		fmt.Println()
		command.PrintWideTable(os.Stdout, []string{"namespace", "claim", "directory", "data"}, rows)
	}
}
