package door

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// ServiceAddress returns a function that asks where a directory's service is reached, or "" if it
// runs nowhere. The daemon forwards to one of the colony's services; any other is at its owner.
// Without a socket, it asks the daemon that has mounted dir. Call it from one goroutine at a time.
func ServiceAddress(dir, port, socket string) func(context.Context) (string, error) {
	return findAddress(dir, port, socket, false)
}

// TrialAddress is ServiceAddress for the copies of the live release, even if another is served.
func TrialAddress(dir, port, socket string) func(context.Context) (string, error) {
	return findAddress(dir, port, socket, true)
}

func findAddress(dir, port, socket string, trial bool) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		if socket == "" {
			real, found, err := socketOf(dir)
			if err != nil {
				return "", err
			}
			if found == "" {
				return "", fmt.Errorf("%s is not on a mount of a colony", dir)
			}
			dir, socket = real, found
		}
		daemon := api.NewClient(filepath.Dir(socket))
		number, _ := strconv.Atoi(port) // no service has the port 0
		var address, host string
		err := serviceAddressMethod.Call(ctx, daemon.Call, route{dir, number, trial}, &address)
		if address != "" || trial || errors.Is(err, honeyant.Unavailable) {
			return address, err
		}
		err = api.ServiceHostMethod.Call(ctx, daemon.Call, api.OwnerRequest{Path: dir}, &host)
		if host == "" {
			return "", err
		}
		return net.JoinHostPort(host, port), nil
	}
}
