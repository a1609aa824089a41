//go:build linux && !desk

package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/storage/bucket"
)

func volumeLink(o *options) *cobra.Command {
	var flags s3Flags
	var public bool
	var refresh, plan string
	c := &cobra.Command{
		Use: "link s3://BUCKET[/PREFIX] PATH", Short: "Show an existing bucket as a read-only directory", Args: cobra.ExactArgs(2),
		Long: "Creates the directory PATH, which shows the bucket on every mount. Nothing is listed or copied " +
			"until a program looks at it.\n\n" + credentialsHelp + " The colony keeps them encrypted. Run the command again to change them.",
		Example: "  honeyant volume link s3://photos/2025 /srv/colony/old-photos --region eu-central-1",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var req api.LinkRequest
			if req.Path, err = daemonPath(args[1]); err != nil {
				return err
			}
			if cmd.Flags().Changed("refresh") {
				d, err := config.ParseDuration(refresh)
				if err != nil || d < time.Second {
					return command.Usagef("--refresh %q: use a second or more, as in 10s, 5m or 1d", refresh)
				}
				warnOfMonths(refresh)
				req.RefreshSeconds = int64(d / time.Second)
			}
			if public {
				req.Location, err = publicLocation(cmd, flags, args[0])
			} else {
				req.Location, req.Credentials, err = flags.resolve(cmd.Context(), args[0])
			}
			if err != nil {
				return err
			}
			if req.Prices, req.UsualPrices, err = bucketPrices(o, plan, req.Location); err != nil {
				return err
			}
			return printAnswer(cmd.Context(), o, api.VolumeLinkMethod, req, func(s api.LinkStatus) {
				command.Printf(os.Stdout, "%s shows %s on every machine, read-only. Changes in the bucket appear within %s.\n"+
					"Use chmod and chown on that directory to limit who can read it.\n", parse.UnescapePath(req.Path), s.URL, refreshText(s))
				if s.Plan == "" && !public {
					command.Printf(os.Stdout, status.UnknownPrices)
				}
			})
		},
	}
	flags.add(c)
	c.Flags().StringVar(&plan, "plan", "", bucketPlanHelp)
	c.Flags().BoolVar(&public, "public", false, "the bucket needs no credentials")
	c.Flags().StringVar(&refresh, "refresh", "", "how long names and sizes are trusted before the bucket is asked again (default 1m)")
	return c
}

func publicLocation(cmd *cobra.Command, f s3Flags, url string) (bucket.Location, error) {
	p, err := bucket.LoadProfile(cmd.Context(), f.profile)
	if err != nil {
		return bucket.Location{}, err
	}
	return bucket.Parse(url, cmp.Or(f.endpoint, p.Endpoint), f.region)
}

func refreshText(s api.LinkStatus) string {
	return config.DurationText(time.Duration(s.RefreshSeconds) * time.Second)
}

func volumeUnlink(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "unlink PATH", Short: "Remove the directory of a linked bucket", Args: cobra.ExactArgs(1),
		Long:    "Removes the directory and forgets the credentials. The bucket is not changed.",
		Example: "  honeyant volume unlink /srv/colony/old-photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			if err := api.VolumeUnlinkMethod.Call(cmd.Context(), o.client().Call, api.LinkRequest{Path: parse.EscapePath(path)}, nil); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string]string{"path": path})
			}
			command.Printf(os.Stdout, "Removed %s. The bucket is unchanged.\n", path)
			return nil
		},
	}
}

func volumeLinks(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "links", Short: "List the linked buckets and test them", Args: cobra.NoArgs,
		Example: "  honeyant volume links",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, api.VolumeLinksMethod, api.None{}, func(links []api.LinkStatus) {
				if len(links) == 0 {
					fmt.Println("No bucket is linked. To begin: honeyant volume link s3://BUCKET PATH")
					return
				}
				var rows [][]string
				for _, s := range links {
					rows = append(rows, []string{s.Path, s.URL, cmp.Or(s.Endpoint, "Amazon S3"), refreshText(s), cmp.Or(s.Problem, "ok")})
				}
				command.PrintWideTable(os.Stdout, []string{"path in the volume", "bucket", "endpoint", "refresh", "state"}, rows, "refresh", "endpoint")
			})
		},
	}
}
