// This file makes a release's bind mounts usable for containers that are not root. Only root's
// files in the application's directory change their owner. No symlink that a container could have
// made leads a bind out of that directory.

package supervisor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

// mostLinks is how many the kernel follows in one path.
const mostLinks = 40

func (l *launch) prepareBinds(ctx context.Context, root *os.Root, config *compose.Config) error {
	if err := l.checkBinds(config); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(config.Services)) {
		if err := l.giveBinds(ctx, root, config.Services[name]); err != nil {
			l.Say(fmt.Sprintf("the container %s may be unable to use its binds: %v", name, err))
		}
	}
	return nil
}

func (l *launch) checkBinds(config *compose.Config) error {
	var bound, writable []string
	for _, store := range config.Stores() {
		bound = append(bound, store.Path)
		if store.Path != "" && !store.ReadOnly {
			writable = append(writable, resolved(store.Path))
		}
	}
	for _, secret := range slices.Concat(slices.Collect(maps.Values(config.Secrets)), slices.Collect(maps.Values(config.Configs))) {
		bound = append(bound, secret.File)
	}
	for _, path := range bound {
		if !spec.KeyWithin(path, l.Dir) || spec.KeyWithin(resolved(path), resolved(l.Dir)) {
			continue
		}
		if link := l.foreignLink(path, writable); link != "" {
			return fmt.Errorf("the bind %s leads to %s by the link %s, which a container may have made. Remove the link, or name its target in the Compose file", path, resolved(path), link)
		}
	}
	return nil
}

// foreignLink returns the first link on a path that lies in a writable bind, and is not the
// release's.
func (l *launch) foreignLink(path string, writable []string) string {
	at, rest := "/", strings.Split(path, "/")
	for links := 0; len(rest) > 0 && links <= mostLinks; {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		target, err := os.Readlink(next)
		if err != nil {
			at = next
			continue
		}
		own, _ := l.files.Find(strings.TrimPrefix(next, resolved(l.Dir)+"/"))
		if own.Target != target && spec.KeyWithin(at, writable...) {
			return next
		}
		if filepath.IsAbs(target) {
			at = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
		links++
	}
	return ""
}

// giveBinds gives a service's user its binds in the directory, with the release's files in them.
func (l *launch) giveBinds(ctx context.Context, root *os.Root, service *compose.Service) error {
	var binds []string
	for _, m := range service.Volumes {
		name, _ := filepath.Rel(l.Dir, m.Source) // then it is not local
		isClosed := name == "."                  // others could not even read it
		if m.Type == "bind" && filepath.IsLocal(name) && (!m.ReadOnly || isClosed) && !spec.KeyWithin(name, manifest.Reserved...) {
			binds = append(binds, name)
		}
	}
	if len(binds) == 0 {
		return nil
	}
	uid, err := service.UID(ctx)
	if uid == 0 {
		return err
	}
	names := slices.Clone(binds)
	for _, e := range l.files.Entries {
		if spec.KeyWithin(e.Path, binds...) || slices.Contains(binds, ".") {
			names = append(names, e.Path)
		}
	}
	for _, name := range binds {
		if _, err := root.Lstat(name); !os.IsNotExist(err) {
			continue
		}
		if err := root.MkdirAll(name, 0o755); err != nil { // as the engine would
			return err
		}
	}
	return giveFromRoot(ctx, root, names, uid)
}

func giveFromRoot(ctx context.Context, root *os.Root, names []string, uid int) error {
	for _, name := range names {
		info, err := root.Lstat(name)
		if err == nil && info.Sys().(*syscall.Stat_t).Uid == 0 && !isBehindLink(root, name) {
			err = root.Lchown(name, uid, -1)
		}
		if err != nil && !os.IsNotExist(err) || ctx.Err() != nil { // the application may have deleted it
			return cmp.Or(err, ctx.Err())
		}
	}
	return nil
}

// isBehindLink is true in doubt. A container may have put a link in the place of a directory.
func isBehindLink(root *os.Root, name string) bool {
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if info, err := root.Lstat(dir); err != nil || !info.IsDir() {
			return true
		}
	}
	return false
}
