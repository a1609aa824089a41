//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/mounts"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/internal/wait"
)

func newMount(o *options) *cobra.Command {
	var once, wait bool
	var allow fuse.Allow
	c := &cobra.Command{
		Use: "mount [VOLUME] PATH", Short: "Mount the colony's files at a directory", Args: cobra.MaximumNArgs(2),
		Long: "Mounts a volume (default: main), creating the last directory of PATH if needed. The daemon " +
			"restores the mount after each restart, until " + "`honeyant umount`" + ". Programs wait during a restart. While the daemon is stopped they get errors and cannot " +
			"write to the disk underneath.\n\n" +
			"--wait mounts nothing: it returns once PATH, or every configured mount, is ready. To make a " +
			"systemd unit wait for /srv/colony, set Requires= and After= to " +
			"honeyant-mount@srv-colony.service.",
		Example: "  honeyant mount /srv/colony\n  honeyant mount --wait /srv/colony && start-the-program",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !wait {
				return command.Usagef("a directory is required: honeyant mount PATH")
			}
			volume, path := "main", ""
			if len(args) == 2 {
				volume = args[0]
			}
			if len(args) > 0 {
				var err error
				if path, err = pointArg(args[len(args)-1]); err != nil {
					return err
				}
			}
			if wait {
				return awaitMount(cmd.Context(), o.client(), path)
			}
			if text := fuse.OldKernel(); text != "" {
				fmt.Fprintln(os.Stderr, "WARNING: "+text)
			}
			return daemon.MountMethod.Call(cmd.Context(), o.client().Call, daemon.MountRequest{Volume: volume, Path: path, Once: once, Allow: allow}, nil)
		},
	}
	c.Flags().String("fuse-transport", "", "has no effect")
	c.Flags().Lookup("fuse-transport").Hidden = true
	c.Flags().BoolVar(&once, "once", false, "do not restore or guard the mount after the daemon stops")
	c.Flags().BoolVar(&allow.SetUID, "suid", false, "honour setuid bits, for chroots; use only if all members are trusted")
	c.Flags().BoolVar(&allow.Devices, "dev", false, "allow device files; use only if all members are trusted")
	c.Flags().BoolVar(&wait, "wait", false, "wait until the mount is ready, even if the daemon has not started")
	return c
}

// pointArg returns the absolute path of a mount point. An empty word, as of a variable that is not
// set, is not the working directory.
func pointArg(word string) (string, error) {
	if word == "" {
		return "", command.Usagef("the directory name is empty")
	}
	abs, err := filepath.Abs(word)
	if !utf8.ValidString(abs) { // the daemon would get and store another path
		return "", command.Usagef("%q is not UTF-8; rename it, or choose another path", abs)
	}
	return abs, err
}

// askAgain is how often a wait looks.
const askAgain = 200 * time.Millisecond

// awaitMount returns when path is mounted, or all that is to be if it is empty. It waits for as
// long as ctx lasts, and says for what.
func awaitMount(ctx context.Context, daemon *api.Client, path string) error {
	said := ""
	for {
		var s api.MountsStatus
		err := api.MountsMethod.Query(ctx, daemon.Call, &s)
		if err != nil && !api.Unreachable(err) {
			return err
		}
		missing := slices.DeleteFunc(s.Missing, func(m api.MissingMount) bool { return path != "" && m.Path != path })
		why := ""
		switch {
		case err != nil:
			why = honeyant.Plain(err)
		case len(missing) > 0:
			why = missing[0].Path + ": " + missing[0].Reason
		case path == "" || slices.Contains(s.Mounted, path):
			return nil
		default:
			return command.Usagef("no mount is configured at %s; run: honeyant mount %s", path, path)
		}
		if why != said {
			fmt.Fprintln(os.Stderr, "waiting:", why)
			said = why
		}
		if wait.For(ctx, askAgain) != nil {
			return errors.New("interrupted")
		}
	}
}

func newUmount(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "umount PATH", Short: "Unmount a directory permanently", Args: cobra.ExactArgs(1),
		Long: "Flushes pending writes, unmounts the directory and forgets the mount. " +
			"Stop its programs first: their open files fail from then on, and so do bind mounts of it, such as those of containers. Also works without the daemon.",
		Example: "  honeyant umount /srv/colony",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := pointArg(args[0])
			if err != nil {
				return err
			}
			err = daemon.UmountMethod.Call(cmd.Context(), o.client().Call, daemon.MountRequest{Path: path}, nil)
			if err == nil || !api.Unreachable(err) {
				return err
			}
			remembered, forget := mounts.Forget(o.dir, path)
			if err := fuse.Unmount(cmd.Context(), path); err != nil && !(remembered && errors.Is(err, honeyant.NotExist)) {
				return fmt.Errorf("the daemon does not answer, and unmounting directly failed: %w", err)
			}
			if forget != nil {
				fmt.Fprintln(os.Stderr, "honeyant: unmounted, but the daemon will mount it again when it starts:", honeyant.Plain(forget))
			}
			return nil
		},
	}
}
