package door

// This file gives new private folders the default quota of their parent directory. Each folder
// records which default it got, after the quota is set, so the next visit repeats an interrupted
// change. A quota that differs from that record was set by a person, and stays.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	defaultQuota = "user.honeyant.quota.default"
	givenQuota   = "user.honeyant.quota.given"

	quotaDeadline = 10 * time.Second
)

// DefaultQuota returns the limits for the private folders in a directory. 0 is none.
func DefaultQuota(dir *os.File) (record.Amount, error) { return readLimits(dir, defaultQuota) }

// SetDefaultQuota changes them durably.
func SetDefaultQuota(dir *os.File, limits record.Amount) error {
	return writeLimits(dir, defaultQuota, limits)
}

// GiveQuota gives a private folder the default limits, unless it has its own.
func GiveQuota(folder *os.File, limits record.Amount) error {
	given, err := readLimits(folder, givenQuota)
	if err != nil || given == limits {
		return err
	}
	dir, socket, err := socketOf(folder.Name())
	if err != nil || socket == "" {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), quotaDeadline)
	defer cancel()
	daemon := api.NewClient(filepath.Dir(socket))
	has, err := ownLimits(ctx, daemon, dir)
	if err == nil && has == given {
		err = api.QuotaSetMethod.Call(ctx, daemon.Call, api.QuotaRequest{PathRequest: api.PathRequest{Path: parse.EscapePath(dir)}, Bytes: &limits.Bytes, Files: &limits.Files}, nil)
	}
	if err != nil {
		return err
	}
	return writeLimits(folder, givenQuota, limits)
}

// ownLimits does not compare paths, since the daemon may name them by another mount.
func ownLimits(ctx context.Context, daemon *api.Client, dir string) (none record.Amount, _ error) {
	var here, above []api.QuotaStatus
	err := api.QuotaLsMethod.Call(ctx, daemon.Call, api.PathRequest{Path: parse.EscapePath(dir)}, &here)
	if err == nil {
		err = api.QuotaLsMethod.Call(ctx, daemon.Call, api.PathRequest{Path: parse.EscapePath(filepath.Dir(dir))}, &above)
	}
	if err != nil || len(here) <= len(above) {
		return none, err
	}
	own := here[len(here)-1]
	return record.Amount{Bytes: own.LimitBytes, Files: own.LimitFiles}, nil
}

func readLimits(dir *os.File, name string) (limits record.Amount, _ error) {
	text, err := get(dir, name)
	if text == "" {
		return limits, err
	}
	if _, err := fmt.Sscan(text, &limits.Bytes, &limits.Files); err != nil {
		return limits, fmt.Errorf("%s has a damaged attribute; remove it with setfattr -x %s", dir.Name(), name)
	}
	return limits, nil
}

func writeLimits(dir *os.File, name string, limits record.Amount) error {
	_, err := ask("setxattr", dir, func(fd int) (int, error) {
		return 0, unix.Fsetxattr(fd, name, fmt.Append(nil, limits.Bytes, limits.Files), 0)
	})
	if err != nil {
		return err
	}
	return dir.Sync()
}
