package main

import (
	"cmp"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
)

func usersFile(said string) string {
	return cmp.Or(said, users.DefaultFile(os.Geteuid(), os.Getenv))
}

func newPassword(o *options) *cobra.Command {
	var file string
	var remove bool
	c := &cobra.Command{
		Use: "password [NAME]", Short: "Manage users of the network drive", Args: cobra.MaximumNArgs(1),
		Long: "Gives NAME a new password: the one that you type or pipe in, or one that is made and printed. It counts at once.\n" +
			"Without NAME lists who has one.",
		Example: "  honeyant gateway password anna\n  honeyant gateway password anna --remove",
		RunE: func(_ *cobra.Command, args []string) error {
			path := usersFile(file)
			if len(args) == 0 {
				names, err := users.Names(path)
				if err != nil {
					return err
				}
				if o.json {
					return command.PrintJSON(os.Stdout, append([]string{}, names...))
				}
				if len(names) == 0 {
					fmt.Printf("Nobody in %s; add somebody with: honeyant gateway password NAME\n", path)
				}
				for _, name := range names {
					fmt.Println(command.Clean(name))
				}
				return warn(path)
			}
			if !remove {
				err := withOnlyDrive(file, args[0], func() error { return newLogin(path, args[0], true) })
				if err != nil {
					return err
				}
				return warnOfFolders(path)
			}
			return removeUser(path, args[0])
		},
	}
	c.Flags().StringVar(&file, "users", "", "file of names and password hashes (default "+usersFile("")+")")
	c.Flags().BoolVar(&remove, "remove", false, "remove the user with all keys, drives and folders, and end their sessions")
	return c
}

func removeUser(path, name string) error {
	was, err := users.Remove(path, name)
	if err == nil && !was {
		err = fmt.Errorf("%s is not in %s", name, path)
	}
	if err != nil {
		return err
	}
	return users.MarkRemoved(path, name)
}

// warn says on standard error which lines of the file let nobody in.
func warn(path string) error {
	faults, err := users.Faults(path)
	for _, fault := range faults {
		fmt.Fprintln(os.Stderr, command.Clean(fault))
	}
	return err
}

// newLogin gives name a password: one that is typed, or one that is made. Piped tells that it may
// come from another program.
func newLogin(path, name string, piped bool) error {
	if err := accounts.ValidName(name); err != nil {
		return command.Usage(err)
	}
	if twin := twinOf(path, name); twin != "" {
		command.Printf(os.Stderr, "Warning: %s is a new user beside %s. Each must type their name exactly.\n", name, twin)
	}
	password, err := command.TypedPassword(name)
	if piped && password == "" && err == nil {
		password, err = fromPipe()
	}
	if err != nil {
		return err
	}
	made := password == ""
	if made {
		password = accounts.MadePassword()
	}
	if err := users.Set(path, name, password); err != nil {
		return fmt.Errorf("%w (--users FILE puts it elsewhere)", err)
	}
	if made {
		fmt.Fprintf(os.Stderr, "The password of %s is  %s  (shown only now; another one: honeyant gateway password %s)\n", name, password, name)
	}
	return nil
}

// twinOf returns the user whose name is another spelling of a new name, or "".
func twinOf(path, name string) string {
	names, _ := users.Names(path) // the change reports that
	twin := accounts.Meant(name, names)
	if twin == name {
		return ""
	}
	return twin
}

// fromPipe reads a line that another program sends; "" if there is none.
func fromPipe() (string, error) {
	info, err := os.Stdin.Stat()
	if err != nil || info.Mode()&os.ModeNamedPipe == 0 && !info.Mode().IsRegular() {
		return "", nil
	}
	return command.PipedPassword(os.Stdin)
}
