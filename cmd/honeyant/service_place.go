//go:build linux && !desk

// People name a service by its directory on a mount, and the colony by the path from the volume's
// root. A symbolic link may lead to a mount, but none on the mount is followed: a client of the
// colony could have planted it.

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// daemonCall is api.Client.Call.
type daemonCall = func(ctx context.Context, method string, params, result any) error

var errNotMounted = command.Usagef("this machine has no mount of the colony; run here: honeyant mount /srv/colony")

// servicePlace is a service's directory, which need not exist.
type servicePlace struct {
	mount string // "" if this machine has none
	path  string // from the volume's root
}

func (p servicePlace) local() string { return p.mount + p.path }

func mountPoints(ctx context.Context, call daemonCall) ([]string, error) {
	var s api.MountsStatus
	err := api.MountsMethod.Query(ctx, call, &s)
	return s.Mounted, err
}

func placeService(ctx context.Context, call daemonCall, typed string) (servicePlace, error) {
	abs, err := filepath.Abs(typed)
	if typed == "" || err != nil || !utf8.ValidString(abs) || strings.ContainsFunc(abs, unicode.IsControl) {
		return servicePlace{}, command.Usagef("%q cannot be the directory of a service; choose a plain name", typed)
	}
	mounts, err := mountPoints(ctx, call)
	if err != nil || len(mounts) == 0 {
		return servicePlace{path: abs}, err
	}
	if at, found := placeOnMount(mounts, abs); found {
		return at, nil
	}
	if app := appOfWorker(ctx, call, typed); app != "" {
		return servicePlace{}, command.Usagef("%s is no directory inside the colony. A worker has the log of its application and restarts with it, so name that: %s", typed, app)
	}
	return servicePlace{}, command.Usagef("%s is no directory inside the colony; name one such as %s/db", abs, mounts[0])
}

func placeOnMount(mounts []string, abs string) (_ servicePlace, found bool) {
	for at, rest := "/", abs; rest != ""; {
		name, _, _ := strings.Cut(rest[1:], "/")
		at, rest = filepath.Join(at, name), rest[1+len(name):]
		if !slices.Contains(mounts, at) { // a look at a mount would wait for the colony
			at, _ = serviceDirectory(at) // it is absolute
		}
		for _, mount := range mounts {
			path, within := strings.CutPrefix(at+rest, mount+"/")
			if within {
				return servicePlace{mount, "/" + path}, true
			}
		}
	}
	return servicePlace{}, false
}

// appOfWorker returns the application of a name such as shop/queue from `app ls`, or "".
func appOfWorker(ctx context.Context, call daemonCall, typed string) string {
	app, _, found := strings.Cut(typed, "/")
	if !found || !spec.IsAppName(app) {
		return ""
	}
	if _, err := spec.LoadApp(ctx, registry.Client{Call: call}, app); err != nil {
		return ""
	}
	return app
}

// withDirectoryHint adds the service's directory to the error for a bare name, such as postgres.
func withDirectoryHint(ctx context.Context, call daemonCall, typed string, failure error) error {
	if failure == nil || strings.Contains(typed, "/") {
		return failure
	}
	var all []api.ServiceStatus
	_ = api.ServiceLsMethod.Query(ctx, call, &all) // then there is no hint
	i := slices.IndexFunc(all, func(s api.ServiceStatus) bool { return filepath.Base(s.Path) == typed })
	if i < 0 {
		return failure
	}
	return fmt.Errorf("%w\nName a service by its directory: %s", failure, command.Clean(all[i].Path))
}
