//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
	"github.com/honeyant/honeyant/internal/human"
)

// showRestored prints the result of `backup restore`, and fails unless it is whole as far as this
// machine can tell.
func showRestored(ctx context.Context, o *options, done api.BackupFound) (err error) {
	r := done.Report
	switch {
	case r.Fault != "":
		err = fmt.Errorf("the metadata is restored, but the files could not be checked: %s. Start the daemon and run: honeyant fsck", r.Fault)
	case r.Lost > 0:
		err = fmt.Errorf("the restore is incomplete. Files that lack data: %d. The others are back: start the daemon. `honeyant fsck` lists all that are lost", r.Lost)
	}
	if o.json {
		return errors.Join(command.PrintJSON(os.Stdout, done), err)
	}
	fmt.Printf("Restored backup %s: %d files and directories, as of %s.\n", recovery.BackupName(done.Incarnation, done.Number), done.Inodes, done.Made.Format("2006-01-02 15:04:05 MST"))
	if r.Lost > 0 {
		fmt.Println("These files lack data. Their paths begin at the root of the volume.")
		console.PrintPaths(r.Lost, len(r.LostFiles), func(n int) string {
			f := r.LostFiles[n]
			return fmt.Sprintf("%s (%s of %s)", f.Path, human.Size(int64(f.LostBytes)), human.Size(int64(f.SizeBytes)))
		})
		if len(r.Near) > 0 {
			command.Printf(os.Stdout, "They may be readable again if %s return.\n", strings.Join(r.Near, " and "))
		}
	}
	if r.Unchecked > 0 {
		command.Printf(os.Stdout, "Not checked: %d files have data that only %s can hold. Once all machines run, `honeyant fsck` tells whether it is there.\n",
			r.Unchecked, strings.Join(r.UncheckedOn, " or "))
	} else if err == nil {
		command.Printf(os.Stdout, "The data of every file was found. `honeyant fsck` also checks snapshots and the trash.\n")
	}
	fmt.Println(startHint(ctx, o))
	console.PrintSteps(os.Stdout, "Then:", r.Again)
	return err
}
