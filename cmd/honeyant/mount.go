package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/frontend/fuse"
	"github.com/honeyant/honeyant/node"
)

func newMount(o *options) *cobra.Command {
	var once, wait bool
	var transport string
	var allow fuse.Allow
	c := &cobra.Command{
		Use: "mount [VOLUME] PATH", Short: "Mount the colony's files at a directory", Args: cobra.MaximumNArgs(2),
		Long: `The daemon mounts the volume (default: main), makes the directory if only that is missing, and mounts again when it
restarts, until ` + "`honeyant umount`" + `. Programs wait while it restarts. While it is away for good they get errors at PATH, and cannot
write to the disk below.

With --wait nothing new is mounted: the command ends when PATH, or everything that is to be mounted, is there. For a
systemd unit that needs the colony: Requires= and After=honeyant-mount@srv-colony.service, for /srv/colony.`,
		Example: "  honeyant mount /srv/colony\n  honeyant mount --fuse-transport dev /srv/colony\n  honeyant mount --wait /srv/colony && start-the-program",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !wait {
				return command.Usagef("which directory? honeyant mount PATH")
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
			if _, err := fuse.ParseTransport(transport); err != nil {
				return command.Usagef("--fuse-transport: %q is no transport: say auto, uring or dev", transport)
			}
			if text := fuse.OldKernel(); text != "" {
				fmt.Fprintln(os.Stderr, "WARNING: "+text)
			}
			return o.client().Call(cmd.Context(), "mount", node.MountRequest{Volume: volume, Path: path, Once: once, FUSETransport: transport, Allow: allow}, nil)
		},
	}
	c.Flags().StringVar(&transport, "fuse-transport", "", "how file calls reach the daemon: dev (/dev/fuse), uring (io_uring, Linux 6.14: quicker, but ends with\nthe daemon), or auto (default: fuse_transport in honeyant.toml, which is auto)")
	c.Flags().BoolVar(&once, "once", false, "do not mount it again when the daemon restarts, nor keep programs out until then")
	c.Flags().BoolVar(&allow.SetUID, "suid", false, "let setuid programs run as their owner, for directories that chroot enters; only where all members are trusted")
	c.Flags().BoolVar(&allow.Devices, "dev", false, "let programs open device files, likewise")
	c.Flags().BoolVar(&wait, "wait", false, "only wait until it is mounted, also while the daemon is not there yet")
	return c
}

// pointArg is the absolute path of a mount point. An empty word, as of a variable that is not set,
// is not the working directory.
func pointArg(word string) (string, error) {
	if word == "" {
		return "", command.Usagef("which directory? the word for it is empty")
	}
	return filepath.Abs(word)
}

// askAgain is how often a wait looks.
const askAgain = 200 * time.Millisecond

// awaitMount returns when path is mounted, or all that is to be if it is empty. It waits for as
// long as ctx lasts, and says for what.
func awaitMount(ctx context.Context, daemon *admin.Client, path string) error {
	said := ""
	for {
		var s admin.MountsStatus
		err := daemon.Call(ctx, "mounts", nil, &s)
		if err != nil && !admin.Unreachable(err) {
			return err
		}
		missing := slices.DeleteFunc(s.Missing, func(m admin.MissingMount) bool { return path != "" && m.Path != path })
		why := ""
		switch {
		case err != nil:
			why = honeyant.Plain(err)
		case len(missing) > 0:
			why = missing[0].Path + ": " + missing[0].Reason
		case path == "" || slices.Contains(s.Mounted, path):
			return nil
		default:
			return command.Usagef("nobody has asked for a mount at %s: honeyant mount %s", path, path)
		}
		if why != said {
			fmt.Fprintln(os.Stderr, "waiting:", why)
			said = why
		}
		select {
		case <-ctx.Done():
			return errors.New("interrupted")
		case <-time.After(askAgain):
		}
	}
}

func newUmount(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "umount PATH", Short: "Unmount a directory for good", Args: cobra.ExactArgs(1),
		Long: `Writes out what the mount holds, unmounts it for good, and leaves the directory as it was before the mount. Programs that
still have files open there keep working on what they have until they close it. Works without the daemon too.`,
		Example: "  honeyant umount /srv/colony",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := pointArg(args[0])
			if err != nil {
				return err
			}
			err = o.client().Call(cmd.Context(), "umount", node.MountRequest{Path: path}, nil)
			if err == nil || !admin.Unreachable(err) {
				return err
			}
			remembered, forget := node.ForgetMount(o.dir, path)
			if err := fuse.Unmount(cmd.Context(), path); err != nil && !(remembered && errors.Is(err, honeyant.NotExist)) {
				return fmt.Errorf("no daemon answers, and unmounting it without one did not work either: %w", err)
			}
			if forget != nil {
				fmt.Fprintln(os.Stderr, "honeyant: unmounted, but the daemon will mount it again when it starts:", honeyant.Plain(forget))
			}
			return nil
		},
	}
}
