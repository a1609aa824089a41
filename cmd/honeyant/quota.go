//go:build linux && !desk

package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

func newQuota(o *options) *cobra.Command {
	c := &cobra.Command{Use: "quota", Short: "Limit the size and the number of files of a directory",
		Long: "A quota covers a directory and everything below it, on all machines. A call that would " +
			"exceed it fails with \"Disk quota exceeded\". df shows the quota inside the directory."}
	c.AddCommand(quotaSet(o), quotaList(o), quotaRemove(o))
	return c
}

func quotaSet(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "set PATH [SIZE] [Nfiles]", Short: "Set or change the quota of a directory", Args: cobra.MinimumNArgs(2),
		Long: "SIZE limits the sum of the file sizes, whatever the number of copies. Nfiles limits the " +
			"number of files and directories. A limit that is left out stays as it is; 0 and 0files " +
			"lift one. The command waits until the existing files are counted.\n\n" +
			"A PATH that ends in {user} sets the default for the private folders there.",
		Example: "  honeyant quota set /srv/colony/projects 20GB 100000files\n  honeyant quota set /srv/colony/projects 50GiB\n" +
			"  honeyant quota set '/srv/colony/drive/{user}' 5GB",
		RunE: func(cmd *cobra.Command, args []string) error {
			req, err := parseLimits(args[1:])
			if err != nil {
				return err
			}
			if isDefaultQuota(args[0]) {
				return o.defaultQuota(cmd.Context(), args[0], req)
			}
			if req.Path, err = daemonPath(args[0]); err != nil {
				return err
			}
			if err := api.QuotaSetMethod.Call(cmd.Context(), o.client().Call, req, nil); err != nil {
				return err
			}
			if req.Bytes != nil {
				countTables(cmd.Context(), o.client().Call, args[0])
			}
			var list []api.QuotaStatus
			err = o.console().Follow(cmd.Context(), func() (string, bool, error) {
				list = nil
				if err := api.QuotaLsMethod.Call(cmd.Context(), o.client().Call, req.PathRequest, &list); err != nil || len(list) == 0 {
					return "", err == nil, err
				}
				q := list[len(list)-1]
				return "counted " + console.CountText(uint64(q.UsedFiles)), !q.Counting, nil
			})
			if err != nil {
				return err
			}
			return o.showQuotas(list)
		},
	}
}

// parseLimits reads words such as "20GB" and "100000files". A unit may be a word of its own.
func parseLimits(words []string) (req api.QuotaRequest, _ error) {
	for len(words) > 0 {
		word := words[0]
		if words = words[1:]; len(words) > 0 && !strings.ContainsAny(parse.Fold(words[0]), "0123456789") {
			word, words = word+words[0], words[1:]
		}
		limit := &req.Bytes
		n, err := command.ParseSize(word)
		if count, ok := strings.CutSuffix(strings.TrimSuffix(strings.ToLower(word), "s"), "file"); ok {
			var f float64
			if f, err = parse.Number(count, parse.Point); f < 0 || f > 1e15 || f != math.Trunc(f) {
				err = honeyant.Invalid
			}
			limit, n = &req.Files, int64(f)
		}
		switch size, _ := parse.ReadSize(word); {
		case size.Absurd:
			return req, command.Usagef("%s", size.Doubt)
		case err != nil:
			return req, command.Usagef("%q: want a size such as 20GB, or a number of files such as 100000files", word)
		case *limit != nil:
			return req, command.Usagef("%q: give one size and one number of files at most, such as 20GB 100000files", word)
		}
		*limit = &n
	}
	return req, nil
}

func quotaList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls [PATH]", Aliases: []string{"get"}, Short: "List all quotas, or those that apply to a path", Args: cobra.MaximumNArgs(1),
		Example: "  honeyant quota ls\n  honeyant quota ls /srv/colony/projects/site",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && isDefaultQuota(args[0]) {
				return o.defaultQuota(cmd.Context(), args[0], api.QuotaRequest{})
			}
			at, err := optionalPath(args)
			if err != nil {
				return err
			}
			var list []api.QuotaStatus
			if err := api.QuotaLsMethod.Call(cmd.Context(), o.client().Call, api.PathRequest{Path: at}, &list); err != nil {
				return err
			}
			return o.showQuotas(list)
		},
	}
}

// daemonPath makes a path absolute, and lets it pass through JSON even if it is not UTF-8.
func daemonPath(word string) (string, error) {
	abs, err := filepath.Abs(word)
	return parse.EscapePath(abs), err
}

// optionalPath makes the only argument absolute; "" if there is none.
func optionalPath(args []string) (string, error) {
	if len(args) == 0 {
		return "", nil
	}
	return daemonPath(args[0])
}

func (o *options) showQuotas(list []api.QuotaStatus) error {
	if o.json {
		return command.PrintJSON(os.Stdout, list)
	}
	if len(list) == 0 {
		fmt.Println("No quota. Set one with: honeyant quota set PATH 20GB 100000files")
		return nil
	}
	var rows [][]string
	for _, q := range list {
		size, files, state := "none", "none", "ok"
		if q.LimitBytes > 0 {
			size = human.Size(q.LimitBytes)
		}
		if q.LimitFiles > 0 {
			files = fmt.Sprint(q.LimitFiles)
		}
		if q.LimitBytes > 0 && q.UsedBytes >= q.LimitBytes || q.LimitFiles > 0 && q.UsedFiles >= q.LimitFiles {
			state = "full"
		} else if q.Counting {
			state = "counting"
		}
		rows = append(rows, []string{q.Path, human.Size(q.UsedBytes), size, fmt.Sprint(q.UsedFiles), files, state})
	}
	command.PrintTable(os.Stdout, []string{"directory", "size", "size limit", "files", "file limit", "state"}, rows)
	return nil
}

func quotaRemove(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rm PATH", Short: "Remove the quota of a directory", Args: cobra.ExactArgs(1),
		Example: "  honeyant quota rm /srv/colony/projects",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req := api.QuotaRequest{Bytes: new(int64), Files: new(int64)}
			if isDefaultQuota(args[0]) {
				return o.defaultQuota(cmd.Context(), args[0], req)
			}
			if req.Path, err = daemonPath(args[0]); err != nil {
				return err
			}
			return api.QuotaSetMethod.Call(cmd.Context(), o.client().Call, req, nil)
		},
	}
}
