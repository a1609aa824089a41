//go:build linux && !desk

// This file handles a quota path that ends in {user}, which names the default for private folders.
// A directory that really has that name keeps its ordinary quota.

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/meta/record"
)

func isDefaultQuota(typed string) bool {
	if filepath.Base(typed) != accounts.EachUser {
		return false
	}
	_, err := os.Lstat(typed)
	return err != nil
}

// defaultQuota changes the limits that req has, and shows the result.
func (o *options) defaultQuota(ctx context.Context, typed string, req api.QuotaRequest) error {
	mount, pattern, err := o.placeFolder(ctx, typed)
	if err != nil {
		return err
	}
	local := filepath.Join(mount, pattern)
	dir, err := os.OpenFile(filepath.Dir(local), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	old, err := door.DefaultQuota(dir)
	if err != nil {
		return err
	}
	limits := record.Amount{Bytes: *cmp.Or(req.Bytes, &old.Bytes), Files: *cmp.Or(req.Files, &old.Files)}
	if limits.Bytes >= record.MaxCharge {
		return command.Usagef("a limit must be below 1 PiB")
	}
	if limits != old {
		if err := door.SetDefaultQuota(dir, limits); err != nil {
			return err
		}
	}
	if limits == (record.Amount{}) {
		return o.showQuotas([]api.QuotaStatus{})
	}
	if !o.json {
		fmt.Println("Each private folder without a quota of its own gets this one at its user's next visit:")
	}
	return o.showQuotas([]api.QuotaStatus{{Path: local, LimitBytes: limits.Bytes, LimitFiles: limits.Files}})
}
