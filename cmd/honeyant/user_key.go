//go:build linux && !desk

// Programs log in with keys. An S3 secret is printed once, and only it goes to standard output, so
// that a shell can evaluate it.

package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func userKey(o *options) *cobra.Command {
	var public, remove string
	var buckets []string
	var readOnly bool
	c := &cobra.Command{
		Use: "key NAME", Short: "Give a user a key for S3 or SFTP, or remove one", Args: cobra.ExactArgs(1),
		Long: "Makes an S3 key and prints it. With --ssh it adds a public key for SFTP instead. " +
			"A user may have several keys; `honeyant user ls NAME` lists them.",
		Example: "  honeyant user key anna\n  honeyant user key otto --bucket photos --read-only\n" +
			"  honeyant user key anna --ssh ~/.ssh/id_ed25519.pub\n  honeyant user key anna --remove HA7Q2K4XN5TBWMZ3RD6C",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			ctx, name := cmd.Context(), args[0]
			removing, ssh, limited := cmd.Flags().Changed("remove"), cmd.Flags().Changed("ssh"), cmd.Flags().Changed("bucket")
			key := accounts.NewS3Key(buckets, readOnly)
			switch {
			case removing && ssh:
				return command.Usagef("give either --ssh FILE or --remove ID")
			case (readOnly || limited) && (removing || ssh):
				return command.Usagef("--bucket and --read-only limit a new S3 key: honeyant user key NAME --bucket photos")
			case limited && len(buckets) == 0:
				return command.Usagef("--bucket is empty: name a bucket, or leave the flag out to allow all")
			case removing:
				if err := o.accounts().RemoveKey(ctx, name, remove); err != nil {
					return err
				}
				err = o.done("Removed the key. Its sessions end within seconds.")
				o.warnOfGateways(ctx)
				return err
			case ssh:
				if key, err = publicKey(public); err != nil {
					return err
				}
			}
			if err := o.accounts().AddKey(ctx, name, key); err != nil {
				return err
			}
			switch {
			case o.json:
				return command.PrintJSON(os.Stdout, accounts.Login{Name: name, Key: &key})
			case ssh:
				command.Printf(os.Stdout, "%s can log in to SFTP with the key %s\n", name, key.ID)
			default:
				command.Printf(os.Stderr, "A new key of %s for %s. It is shown only now.\n", name, keyRights(key))
				fmt.Print(keyVariables(key))
			}
			o.warnOfFolders(ctx, name)
			return nil
		},
	}
	c.Flags().StringVar(&public, "ssh", "", "a public key for SFTP, or its file")
	c.Flags().StringVar(&remove, "remove", "", "remove the key with this ID")
	c.Flags().StringSliceVar(&buckets, "bucket", nil, "limit the S3 key to these buckets (default all)")
	c.Flags().BoolVar(&readOnly, "read-only", false, "let the S3 key change nothing")
	return c
}

// keyVariables is an S3 key as most clients read it.
func keyVariables(k accounts.Key) string {
	return fmt.Sprintf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n", k.ID, k.Secret)
}
