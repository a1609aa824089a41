package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
)

func newKey(o *options) *cobra.Command {
	var file, public, remove string
	var scope users.Scope
	c := &cobra.Command{
		Use: "key [NAME]", Short: "Manage keys for S3 and SFTP", Args: cobra.MaximumNArgs(1),
		Long: "Makes an S3 key for NAME and prints it. With --ssh it adds a public key for SFTP instead.\n" +
			"A user may have several keys. Changes count at once. Without NAME it lists the keys.",
		Example: "  honeyant gateway key anna\n  honeyant gateway key otto --bucket photos --read-only\n" +
			"  honeyant gateway key anna --ssh id_ed25519.pub\n  honeyant gateway key anna --remove HA7Q2K4XN5TBWMZ3RD6C",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, removing, adding := usersFile(file), cmd.Flags().Changed("remove"), cmd.Flags().Changed("ssh")
			switch {
			case removing && adding, len(args) == 0 && (removing || adding):
				return command.Usagef("give a NAME, and either --ssh FILE or --remove ID")
			case (scope.ReadOnly || cmd.Flags().Changed("bucket")) && (len(args) == 0 || removing || adding):
				return command.Usagef("--bucket and --read-only limit a new S3 key: honeyant gateway key NAME --bucket photos")
			case cmd.Flags().Changed("bucket") && len(scope.Buckets) == 0:
				return command.Usagef("--bucket is empty: name a bucket, or leave the flag out to allow all")
			case len(args) == 0:
				return listKeys(path, o.json)
			}
			name := args[0]
			if err := cmp.Or(accounts.ValidName(name), scope.Validate()); err != nil {
				return command.Usage(err)
			}
			if removing {
				was, err := users.RemoveKey(path, name, remove)
				if err == nil && !was {
					err = fmt.Errorf("%s has no key %q; list them with: honeyant gateway key", name, remove)
				}
				if err != nil {
					return err
				}
				return users.MarkRemoved(path, name)
			}
			add := func(path, name string) (users.Key, error) { return users.AddS3Key(path, name, scope) }
			if adding {
				add = func(path, name string) (users.Key, error) { return addSSHKey(path, name, public) }
			}
			var key users.Key
			err := withOnlyDrive(file, name, func() (err error) {
				key, err = add(path, name)
				return err
			})
			switch {
			case err != nil:
				return err
			case o.json:
				return command.PrintJSON(os.Stdout, key)
			case adding:
				fmt.Printf("%s can log in with %s\n", name, key.ID)
			default:
				fmt.Print(environment(key))
			}
			return warnOfFolders(path)
		},
	}
	c.Flags().StringVar(&file, "users", "", "file of users and keys (default "+usersFile("")+")")
	c.Flags().StringVar(&public, "ssh", "", "file with a public key for SFTP")
	c.Flags().StringVar(&remove, "remove", "", "remove the key with this ID")
	c.Flags().StringSliceVar(&scope.Buckets, "bucket", nil, "limit the S3 key to these buckets (default all)")
	c.Flags().BoolVar(&scope.ReadOnly, "read-only", false, "let the S3 key change nothing")
	return c
}

// environment is an S3 key as most clients read it.
func environment(key users.Key) string {
	return fmt.Sprintf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n", key.ID, key.Secret)
}

func addSSHKey(path, name, file string) (users.Key, error) {
	f, err := os.Open(file)
	if err != nil {
		return users.Key{}, err
	}
	defer f.Close()
	const maxKey = 64 << 10
	text, err := io.ReadAll(io.LimitReader(f, maxKey))
	if err != nil {
		return users.Key{}, err
	}
	return users.AddSSHKey(path, name, text)
}

func listKeys(path string, asJSON bool) error {
	keys, err := users.Keys(path)
	switch {
	case err != nil:
		return err
	case asJSON:
		return command.PrintJSON(os.Stdout, keys)
	case len(keys) == 0:
		fmt.Printf("No keys in %s; make one with: honeyant gateway key NAME\n", path)
		return nil
	}
	var rows [][]string
	for _, key := range keys {
		access := "read, write"
		if key.ReadOnly {
			access = "read"
		}
		rows = append(rows, []string{key.User, key.Kind, key.ID, access, cmp.Or(strings.Join(key.Buckets, ", "), "*")})
	}
	command.PrintTable(os.Stdout, []string{"USER", "KIND", "ID", "ACCESS", "BUCKETS"}, rows)
	return warn(path)
}
