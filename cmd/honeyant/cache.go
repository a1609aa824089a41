//go:build linux && !desk

package main

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/human"
)

func newCache(o *options) *cobra.Command {
	run := func(method endpoint.Method[api.None, api.CacheStatus]) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, method, api.None{}, func(s api.CacheStatus) {
				showCache(os.Stdout, s)
			})
		}
	}
	c := &cobra.Command{
		Use: "cache", Short: "Show this machine's disk cache", Args: cobra.NoArgs,
		Long:    "The disk cache keeps data that was read from buckets and other machines. The settings cache and cache_dir in honeyant.toml set its size and place.",
		Example: "  honeyant cache", RunE: run(api.CacheMethod),
	}
	c.AddCommand(&cobra.Command{
		Use: "clear", Short: "Empty this machine's disk cache", Args: cobra.NoArgs,
		Example: "  honeyant cache clear", RunE: run(api.CacheClearMethod),
	})
	return c
}

func showCache(w io.Writer, s api.CacheStatus) {
	switch {
	case s.Problem != "":
		command.Printf(w, "There is no disk cache: %s\nCorrect cache_dir in honeyant.toml and restart the daemon.\n", s.Problem)
		return
	case s.LimitBytes == 0:
		command.Printf(w, "The disk cache is off. To turn it on, set cache in honeyant.toml and restart the daemon.\n")
		return
	}
	command.Printf(w, "%s of %s used in %s.\n", human.Size(s.UsedBytes), human.Size(s.LimitBytes), s.Path)
	command.Printf(w, "Since the start: %s read from it, %s from neighbours' caches, %s from the source.\n", human.Size(s.HitBytes), human.Size(s.NeighbourBytes), human.Size(s.MissBytes))
	if s.Takes == "buckets" {
		command.Printf(w, "It keeps only data from buckets. To keep data from other machines too, give cache a size in honeyant.toml.\n")
	}
	if s.RoomBytes < s.LimitBytes {
		command.Printf(w, "The disk has room for only %s of cache.\n", human.Size(s.RoomBytes))
	}
	if s.DamagedFrames > 0 {
		command.Printf(w, "Damaged frames that were fetched again: %d. A few are normal after a power cut.\n", s.DamagedFrames)
	}
}
