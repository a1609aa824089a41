package main

// Some additions work, and yet are probably not what their author wants. `add` has always taken
// them, so it only warns.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/htaccess"
)

// warnOfAdded prints the warnings on stored additions. What it cannot read, it leaves out.
func warnOfAdded(ctx context.Context, adds []server.Addition) {
	mounts, _ := proc.Mounts()
	lines := warnings(adds, mounts)
	for _, a := range adds {
		if a.Root+a.PHP != "" {
			lines = append(lines, htaccess.Warnings(ctx, a.Root+a.PHP)...)
		}
	}
	for _, line := range lines {
		fmt.Fprintln(os.Stderr, "Warning: "+command.Clean(line))
	}
	for _, a := range adds {
		if text := a.HiddenNote(ctx); text != "" {
			command.PrintText(os.Stderr, "", command.Clean(text))
		}
	}
}

// warnings judges new additions.
func warnings(adds []server.Addition, mounts []proc.Mount) (lines []string) {
	for _, a := range adds {
		switch {
		case a.Root == "" || !exists(filepath.Join(a.Root, "index.php")):
		case slices.Contains(a.Expose, "php"):
			lines = append(lines, "Anybody can read the PHP files in "+a.Root+", and the passwords in them.")
		default:
			lines = append(lines, "--root neither runs nor serves PHP files. To run them, use --php "+a.Root+" --replace.")
		}
		if _, err := phpfpm.Find(); a.PHP != "" && err != nil {
			lines = append(lines, err.Error())
		}
	}
	for _, a := range adds {
		for _, dir := range slices.Compact([]string{a.Dav, a.S3, a.SFTP}) {
			holdsColony := func(m proc.Mount) bool { return m.Type == "fuse.honeyant" && within(m.Point, realPath(dir)) }
			if dir != "" && slices.ContainsFunc(mounts, holdsColony) {
				lines = append(lines, fmt.Sprintf("Users of %s can read and change all files in the colony, also those of databases and sites. Serve a subdirectory, such as %s.", a.Names()[0], filepath.Join(dir, "files")))
			}
		}
	}
	return lines
}
