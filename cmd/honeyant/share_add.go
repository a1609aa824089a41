//go:build linux && !desk

// The operator's link is not limited to anybody's folders. So no symlink in the volume is followed:
// a user could have planted one to have somebody else's files shared.

package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/shell"
)

type shareFlags struct {
	links.Request
	life          lifeFlag
	site, size    string
	locked, piped bool
}

func shareAdd(o *options) *cobra.Command {
	f := shareFlags{life: lifeFlag{span: links.DefaultLife}}
	c := &cobra.Command{
		Use: "add PATH", Short: "Print a new link to a file or folder", Args: cobra.ExactArgs(1),
		Long: "PATH must lie in a drive of the colony. The link survives a save of its file and a move of its folder. It ends when the file is deleted or renamed. " +
			"A link to a folder leaves out the private folders below it.",
		Example: "  honeyant share add /srv/colony/files/report.pdf\n  honeyant share add /srv/colony/files/photos --for 30d --password\n" +
			"  honeyant share add /srv/colony/files/inbox --collect --size 5G --files 200",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(cmd); err != nil {
				return err
			}
			l, err := o.addLink(cmd.Context(), args[0], &f)
			if err != nil {
				return err
			}
			defer o.tellOfFoldersIn(cmd.Context(), l, f.Mount)
			if o.json {
				return command.PrintJSON(os.Stdout, l)
			}
			fmt.Println(l.URL)
			fmt.Fprintf(os.Stderr, "Whoever has this link can %s.\n", l.grants(f.Mount))
			if l.Password != "" {
				fmt.Fprintf(os.Stderr, "The password is  %s  (shown only now)\n", l.Password)
			}
			return nil
		},
	}
	flags := c.Flags()
	flags.Var(&f.life, "for", "how long the link works, or its last day")
	flags.BoolVar(&f.locked, "password", false, "ask for a password that visitors must give, or make one")
	flags.BoolVar(&f.piped, "password-stdin", false, passwordStdinHelp)
	flags.BoolVar(&f.ByName, "by-name", false, byNameHelp)
	flags.BoolVar(&f.Collect, "collect", false, "let visitors add files to the folder, and see none")
	flags.StringVar(&f.size, "size", "", "with --collect: the size of all files together (default 1 GiB)")
	flags.IntVar(&f.Files, "files", 0, "with --collect: their number (default 100)")
	flags.BoolVar(&f.Exposed, "expose", false, "with --collect: allow a folder that a site publishes")
	flags.StringVar(&f.site, "site", "", "the drive's name, if several serve PATH")
	flags.StringVar(&f.User, "user", "", "make it that user's link: it gives no more than the user has, and ends with the user")
	return c
}

// check refuses a zero, which would stand for the default.
func (f *shareFlags) check(cmd *cobra.Command) (err error) {
	given := cmd.Flags().Changed
	if given("size") {
		f.Size, err = command.ParseSize(f.size)
	}
	switch {
	case err != nil:
		return command.Usage(err)
	case (given("size") || given("files")) && !f.Collect:
		return command.Usagef("--size and --files are for --collect")
	case f.Exposed && !f.Collect:
		return command.Usagef("--expose is for --collect")
	case f.life.fromNow() <= 0, given("size") && f.Size <= 0, given("files") && f.Files <= 0:
		return command.Usagef("--for, --size and --files must be more than 0")
	case given("user") && f.User == "":
		return command.Usagef("--user needs a name")
	}
	f.Operator = f.User == ""
	return nil
}

func (o *options) addLink(ctx context.Context, typed string, f *shareFlags) (none listedLink, _ error) {
	b, err := o.siteClient(ctx)
	if err != nil {
		return none, err
	}
	if f.Exposed {
		if err := needLevel(ctx, b.call, feature.ExposedLinks, "links with --expose"); err != nil {
			return none, err
		}
	}
	f.Publisher = func(folder string) (string, error) { return spec.Publisher(ctx, b.registry(), f.Mount, folder) }
	f.File, f.Mount, err = b.openShared(typed)
	if err != nil {
		return none, err
	}
	defer f.File.Close()
	site, err := b.driveOf(ctx, f.File.Name(), f.Mount, f.site)
	if err != nil {
		return none, err
	}
	if (f.locked || f.piped) && !site.TLS() {
		fmt.Fprintf(os.Stderr, "Warning: %s has no HTTPS, so visitors can give the password only through a trusted proxy or ssh.\n", site.Name)
	}
	if f.User != "" {
		f.User = o.accounts().Meant(ctx, f.User)
	}
	f.Site, f.Drive = b.addressOf(ctx, site), site.Dav
	made := accounts.Login{Name: "the link"}
	if f.locked || f.piped {
		f.Password, err = choosePassword(&made, f.piped)
		if err != nil {
			return none, err
		}
	}
	f.For = f.life.fromNow()
	l, err := b.links().Add(ctx, f.Request)
	listed := newListedLink(l, links.Working)
	listed.Password = made.Password
	return listed, err
}

// openShared opens a path of the colony under its real name.
func (b siteClient) openShared(typed string) (f *os.File, mount string, err error) {
	if len(b.mounts) == 0 {
		return nil, "", command.Usagef("this machine has no mount of the colony; run this on another, or here: honeyant mount /srv/colony")
	}
	abs, err := filepath.Abs(typed)
	if err != nil {
		return nil, "", err
	}
	resolved, err := filepath.EvalSymlinks(abs)
	if typed == "" || errors.Is(err, fs.ErrNotExist) {
		return nil, "", command.Usagef("there is no file or folder %q", typed)
	}
	if err != nil {
		return nil, "", err
	}
	named, _ := b.below(abs)
	found, inside := b.below(resolved)
	switch {
	case !inside:
		return nil, "", command.Usagef("%s is not in the colony; copy it into a drive below %s", resolved, b.mounts[0])
	case named != found:
		return nil, "", command.Usagef("%s leads through a symlink; if you mean its target, name that: %s", abs, shell.Word(resolved))
	}
	f, err = os.OpenFile(resolved, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	return f, strings.TrimSuffix(resolved, strings.TrimSuffix(found, "/")), err
}

// driveOf returns the drive that serves a real path. wanted is its name, or "".
func (b siteClient) driveOf(ctx context.Context, name, mount, wanted string) (drive spec.Site, _ error) {
	all, err := b.list(ctx)
	if err != nil {
		return drive, err
	}
	var names []string
	chosen := spec.FindSite(namesOfSites(all), wanted)
	for i, s := range all {
		dir, err := filepath.EvalSymlinks(path.Join(mount, s.Dav))
		if s.Dav == "" || err != nil || !strings.HasPrefix(name+"/", dir+"/") {
			continue
		}
		if wanted != "" && i == chosen {
			return s.Site, nil
		}
		drive, names = s.Site, append(names, s.Name)
	}
	switch {
	case len(names) == 0:
		return drive, command.Usagef("no drive of the colony serves %s; move it into one (see: honeyant site ls), or add one: honeyant site add NAME --dav DIRECTORY", name)
	case len(names) > 1 || wanted != "":
		return drive, command.Usagef("give --site with the name of a drive that serves %s: %s", name, strings.Join(names, ", "))
	}
	return drive, nil
}

// addressOf returns where visitors reach a site. One that takes any host gets a gateway's address.
func (b siteClient) addressOf(ctx context.Context, s spec.Site) string {
	name := strings.Replace(s.Name, "*", "files", 1)
	switch {
	case s.TLS():
		return "https://" + name
	case s.Host() != "":
		return name
	}
	host := "localhost"
	gateways, _ := b.gateways(ctx) // the link works under any name
	if records := availability.AddressRecords(gateways); len(records) > 0 {
		host = records[0].Address
	}
	return "http://" + net.JoinHostPort(host, strconv.Itoa(s.Port()))
}
