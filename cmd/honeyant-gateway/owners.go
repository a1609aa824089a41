package main

// This file protects the sites of a gateway without a colony, which all run in the machine's
// PHP-FPM. A second application needs --user, and no directory is closed to anybody who may use it.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// colonyDeadline bounds the questions about the colony's PHP sites.
const colonyDeadline = 10 * time.Second

// takePHPUser reports whether --user names the user of PHP, and then takes it out of the logins.
func (s *sourceFlags) takePHPUser(adds []server.Addition) (named bool, _ error) {
	if len(s.user) == 0 || slices.ContainsFunc(adds, func(a server.Addition) bool { return a.PHP == "" }) {
		return false, nil
	}
	if err := spec.CheckPHPUser(s.user...); err != nil {
		return false, command.Usage(err)
	}
	s.user = nil
	return true, nil
}

// inColonysFPM returns the PHP sites that the colony and its other machines run as the web server's
// user. All of them see the same files. Without a colony that answers it returns none.
func inColonysFPM(ctx context.Context, call func(context.Context, string, any, any) error) (all []server.Addition) {
	ctx, cancel := context.WithTimeout(ctx, colonyDeadline)
	defer cancel()
	var mounts api.MountsStatus
	var status api.Status
	if api.MountsMethod.Query(ctx, call, &mounts) != nil || len(mounts.Mounted) == 0 || api.StatusMethod.Query(ctx, call, &status) != nil {
		return nil
	}
	mount := mounts.Mounted[0]
	ours, _ := registry.ListJSON[spec.Site](ctx, registry.Client{Call: call}, registry.Sites) // a client gets none
	theirs, _ := spec.MachinesSites(ctx, call, status.Self)                                   // the same
	for _, s := range ours {
		theirs = append(theirs, s.At(mount))
	}
	for _, s := range theirs {
		if s.PHP != "" && s.UID == 0 && within(s.PHP, mount) {
			all = append(all, server.Addition{Site: strings.Split(s.Name, ","), PHP: s.PHP})
		}
	}
	return all
}

// checkFPM also counts the colony's sites, if the addition is for the machine's own gateway.
func (c *change) checkFPM(ctx context.Context, stored []server.Addition) error {
	if c.service != "" && slices.ContainsFunc(c.adds, func(a server.Addition) bool { return a.PHP != "" }) {
		stored = slices.Concat(stored, inColonysFPM(ctx, api.NewClient(dist.NodeDir).Call))
	}
	return checkAloneInFPM(stored, c.adds)
}

// checkAloneInFPM refuses a new PHP application beside another one.
func checkAloneInFPM(stored, adds []server.Addition) error {
	others := slices.DeleteFunc(slices.Clone(stored), func(a server.Addition) bool { return a.PHP == "" })
	for _, a := range adds {
		isSame := func(old server.Addition) bool {
			return slices.ContainsFunc(a.Names(), old.Has) || realPath(a.PHP) == realPath(old.PHP)
		}
		if a.PHP != "" && len(others) > 0 && !slices.ContainsFunc(others, isSame) {
			return command.Usagef("%s runs as the web server's user already, so each site could read the other's passwords. "+
				"Add it with `honeyant site add`, which gives it its own user. If the sites may trust each other, add --user www-data", others[0].Names()[0])
		}
	}
	return nil
}

// closeNewDirectories closes the empty directory of a new drive, and that of a new PHP site if it
// is the web server's. Any other may be the machine's, or its users', unless it is in a colony. It
// comes before the addition, since a repeated command leaves the directories of known sites alone.
func closeNewDirectories(closed spec.Closed, stored, adds []server.Addition) error {
	known := writableDirs(stored)
	for _, a := range adds {
		for _, dir := range append(writableDirs([]server.Addition{a}), privateRoot(a, stored)...) {
			if slices.Contains(known, dir) {
				continue
			}
			said, err := closeIfUnshared(closed, dir, a.PHP != "")
			if err != nil {
				return fmt.Errorf("%w\nNothing was added", err)
			}
			if said != "" {
				fmt.Fprintln(os.Stderr, command.Clean(said))
			}
		}
	}
	return nil
}

// reopenUnused follows an addition that has failed. It may have been stored all the same.
func reopenUnused(closed spec.Closed, config string) {
	stored, err := server.Added(config)
	closed.Reopen(func(dir string) bool {
		isRoot := func(a server.Addition) bool { return a.Root != "" && realPath(a.Root) == dir }
		return err != nil || slices.Contains(writableDirs(stored), dir) || slices.ContainsFunc(stored, isRoot)
	})
}

// privateRoot returns the directory of a new static site in a colony, if it has files that visitors
// do not get. PHP must still pass it.
func privateRoot(a server.Addition, stored []server.Addition) []string {
	if a.Root == "" {
		return nil
	}
	dir := realPath(a.Root)
	isInTheWay := func(old server.Addition) bool {
		php := realPath(old.PHP)
		return old.Root == a.Root || old.PHP != "" && (within(php, dir) || within(dir, php))
	}
	site := spec.Site{Root: dir, Private: a.Private, Expose: a.Expose, SiteOptions: a.SiteOptions}
	if slices.ContainsFunc(stored, isInTheWay) || !isRootsInAColony(dir) || !site.Withholds(context.Background(), dir) {
		return nil
	}
	return []string{dir}
}

// isRootsInAColony finds a directory that all of a colony's programs can read, and that is no part
// of one of them.
func isRootsInAColony(dir string) bool {
	mounts, _ := proc.Mounts() // then it stays as it is
	isAbove := func(m proc.Mount) bool { return m.Type == "fuse.honeyant" && within(dir, m.Point) }
	parent, err := os.Stat(filepath.Dir(dir))
	return err == nil && spec.IsThisUser(spec.OwnerOf(parent)) && slices.ContainsFunc(mounts, isAbove) && !holdsMount(dir) &&
		spec.IsOpenButUnshared(context.Background(), dir, spec.IsThisUser)
}

func closeIfUnshared(closed spec.Closed, dir string, php bool) (said string, _ error) {
	const othersWrite = 0o022
	d, err := os.Open(dir)
	if errors.Is(err, fs.ErrNotExist) { // the gateway's check says what to do
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer d.Close()
	info, err := d.Stat()
	if err != nil || !info.IsDir() || info.Mode()&othersWrite != 0 {
		return "", err
	}
	names, _ := d.Readdirnames(1) // an empty one gives an error
	owner := spec.OwnerOf(info)
	isShared := int(owner) != os.Geteuid() || len(names) > 0 && !isRootsInAColony(dir)
	if php && !spec.IsWebUser(owner) || !php && isShared || holdsMount(dir) {
		return "", nil
	}
	return closed.Close(d, "")
}

// holdsMount finds a directory in which others will make theirs, such as the root of a colony.
func holdsMount(dir string) bool {
	mounts, err := proc.Mounts()
	return err != nil || slices.ContainsFunc(mounts, func(m proc.Mount) bool { return within(m.Point, dir) })
}
