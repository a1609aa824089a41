package door

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/honeyant/honeyant/admin"
)

// OwnerHost returns a function that asks for the host of a directory's owner, or "" if it has none.
// Without a socket, it asks the daemon that has mounted dir. Call it from one goroutine at a time.
func OwnerHost(dir, socket string) func(context.Context) (string, error) {
	return func(ctx context.Context) (host string, err error) {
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
		err = admin.NewClient(filepath.Dir(socket)).Call(ctx, "service.host", map[string]string{"path": dir}, &host)
		return host, err
	}
}
