//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/costs"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/internal/parse/saved"
	"github.com/honeyant/honeyant/storage/bucket"
)

// s3Flags say how to reach a bucket.
type s3Flags struct {
	endpoint, region, profile string
	transient                 bool // the colony will not keep the credentials, so they may expire
}

const credentialsHelp = "The credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, from ~/.aws/credentials, or from a prompt. " +
	"Without a terminal, each prompt takes a line of standard input."

func (f *s3Flags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.endpoint, "endpoint", "", "URL of the S3 server (default: Amazon S3)")
	c.Flags().StringVar(&f.region, "region", "", "region of the bucket (default: from the endpoint)")
	c.Flags().StringVar(&f.profile, "profile", "", "profile in ~/.aws/credentials")
}

// resolve returns the location and the credentials for a URL.
func (f *s3Flags) resolve(ctx context.Context, url string) (l bucket.Location, keys bucket.Credentials, err error) {
	p, err := bucket.LoadProfile(ctx, f.profile)
	if err != nil {
		return l, keys, err
	}
	if f.endpoint != "" && f.profile == "" {
		p.Region = "" // it is meant for another provider
	}
	if l, err = bucket.Parse(url, cmp.Or(f.endpoint, p.Endpoint), cmp.Or(f.region, p.Region)); err != nil {
		return l, keys, err
	}
	const permanent = "create a permanent access key for the bucket, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
	if p.Login != "" {
		return l, keys, command.Usagef("the AWS profile uses %s, which the colony's machines cannot use; %s", p.Login, permanent)
	}
	if keys = p.Credentials; keys.SessionToken != "" && !f.transient {
		return l, keys, command.Usagef("these credentials expire (they have a session token), and the colony cannot renew them; %s without AWS_SESSION_TOKEN", permanent)
	}
	if keys.AccessKey != "" {
		return l, keys, nil
	}
	const hint = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use --profile"
	if keys.AccessKey, err = promptHidden("Access key ID", hint); err == nil {
		keys.SecretKey, err = promptHidden("Secret access key", hint)
	}
	return l, keys, err
}

// promptHidden asks for a secret on the terminal, or takes the next line of standard input:
// `kubectl exec` passes no variables. Without an answer it fails with hint.
func promptHidden(what, hint string) (string, error) {
	missing := command.Usagef("the %s is missing; %s", strings.ToLower(what[:1])+what[1:], hint)
	fd := int(os.Stdin.Fd())
	state, err := term.GetState(fd)
	read := func() (string, error) { return command.Input(saved.LinesOf(os.Stdin).Next) }
	if err == nil {
		defer term.Restore(fd, state) // Ctrl-C would leave the echo off
		read = func() (string, error) {
			typed, err := command.Input(func() ([]byte, error) { return term.ReadPassword(fd) })
			return string(typed), err
		}
	}
	fmt.Fprintf(os.Stderr, "%s (not shown): ", what)
	typed, err := read()
	fmt.Fprintln(os.Stderr)
	if text := saved.Trim(typed); text != "" || err != nil && !errors.Is(err, io.EOF) {
		return text, err
	}
	return "", missing
}

func storeAdd(o *options) *cobra.Command {
	var flags s3Flags
	var req api.BucketRequest
	var plan string
	var readBack bool
	c := &cobra.Command{
		Use: "add s3://BUCKET[/PREFIX]", Short: "Add an S3 bucket as a store", Args: cobra.ExactArgs(1),
		Long: "Tests the bucket and adds it as a store. The bucket must exist, and the prefix must be empty. " +
			"The bucket receives every metadata backup, and the files of directories whose policy names it.\n\n" + credentialsHelp +
			" The colony keeps them encrypted. Run the command again to change them or the other settings. Run it with a copy of the bucket to move the store there.",
		Example: "  honeyant store add s3://archive/colony --region eu-central-1\n  honeyant store add s3://archive --endpoint s3.us-west-004.backblazeb2.com",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.Location, req.Credentials, err = flags.resolve(cmd.Context(), args[0]); err != nil {
				return err
			}
			if req.Prices, req.UsualPrices, err = bucketPrices(o, plan, req.Location); err != nil {
				return err
			}
			if cmd.Flags().Changed("read-back") {
				req.ReadBack = &readBack
			}
			return printAnswer(cmd.Context(), o, api.StoreAddMethod, req, func(b api.BucketStatus) {
				status.AddedBucket(os.Stdout, &b)
			})
		},
	}
	flags.add(c)
	c.Flags().StringVar(&req.Name, "name", "", "name to use in policies (default: the bucket's name)")
	c.Flags().StringVar(&plan, "plan", "", bucketPlanHelp)
	c.Flags().BoolVar(&req.Plain, "no-encryption", false, "store file data unencrypted; this cannot be changed later")
	c.Flags().BoolVar(&readBack, "read-back", true, "download each upload that may be the only copy; =false checks only its size and ETag")
	return c
}

const bucketPlanHelp = "prices, from honeyant price --kind bucket (default: by the endpoint)"

// bucketPrices returns the prices that --plan names, and those of the location's provider.
func bucketPrices(o *options, plan string, l bucket.Location) (named, usual *advice.Offer, err error) {
	table, err := costs.Table(o.dir)
	if err != nil {
		return nil, nil, err
	}
	if plan != "" {
		named, err = costs.BucketOffer(table, plan)
	}
	return named, table.BucketAt(l), err
}

func storeKey(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "key", Short: "Print the recovery key for the colony's buckets", Args: cobra.NoArgs,
		Long: "`honeyant backup restore --from` needs this key. It is the same for all buckets and never changes. " +
			"Keep it outside the colony, and secret: with access to a bucket it gives full access to the colony. Run this on a metadata voter.",
		Example: "  honeyant store key",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var key string
			if err := api.StoreKeyMethod.Query(cmd.Context(), o.client().Call, &key); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string]string{"recovery_key": key})
			}
			_, err := fmt.Println(key)
			return err
		},
	}
}

func storeRemove(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rm BUCKET|STORE", Short: "Stop using a bucket, or give up a missing store", Args: cobra.ExactArgs(1),
		Long:    "Refuses while a policy names the bucket or a file has its only copy there. It deletes nothing in the bucket.",
		Example: "  honeyant store rm archive\n  honeyant store rm s2",
		RunE: func(cmd *cobra.Command, args []string) error {
			var url string
			if err := api.StoreRmMethod.Call(cmd.Context(), o.client().Call, api.StoreRequest{Store: args[0]}, &url); err != nil {
				return err
			}
			if url == "" {
				return o.done("Removed.")
			}
			return o.done(fmt.Sprintf("Removed. The objects in %s cost money until you delete them at the provider.", url))
		},
	}
}

// anyStore lets the command line check a policy's syntax without knowing the buckets' names.
func anyStore(string) (honeyant.StoreID, error) { return 1, nil }
