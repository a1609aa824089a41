// The doors read a users file at each login, and end the transfers of those who leave it. So one
// file that follows the registry makes a change count on this gateway. If the file cannot be
// written, it goes: whoever was removed must not stay because a disk is full.

package credentials

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/logcode"
)

const (
	// callDeadline bounds one call of the colony. It outlasts the election of a leader.
	callDeadline = 15 * time.Second
	// copyDeadline is how long a start waits for the colony before it uses the copy.
	copyDeadline = 2 * time.Second
	retryPause   = time.Second
)

type usersCopy struct {
	registry registry.Client
	path     string
	log      *slog.Logger
	asked    chan struct{} // closed when the colony has answered or failed, or after copyDeadline
	answered chan struct{} // closed when the colony has answered, or after callDeadline

	mu    sync.Mutex    // guards the rest, and the file
	all   *accounts.All // nil until the colony has answered
	mount string        // "" until a configuration is loaded
}

func newUsersCopy(r registry.Client, path string, log *slog.Logger) *usersCopy {
	return &usersCopy{registry: r, path: path, log: log, asked: make(chan struct{}), answered: make(chan struct{})}
}

func (u *usersCopy) follow(ctx context.Context) {
	asked := sync.OnceFunc(func() { close(u.asked) })
	defer asked()
	defer time.AfterFunc(copyDeadline, asked).Stop()
	answered := sync.OnceFunc(func() { close(u.answered) })
	defer answered()
	defer time.AfterFunc(callDeadline, answered).Stop()
	read := func(ctx context.Context) error {
		err := u.fetch(ctx)
		asked()
		if err == nil {
			answered()
		}
		return err
	}
	u.registry.Follow(ctx, accounts.Prefix, read, func(err error) {
		u.log.Warn("the colony's users cannot be followed; the last known ones count", "code", string(logcode.ColonyDown), "error", err.Error())
	})
}

func (u *usersCopy) fetch(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	all, err := accounts.Store{Registry: u.registry}.List(limited)
	if err != nil {
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.all = &all
	return u.write(ctx)
}

// use says where the volume is mounted. At a start it gives the colony a moment to answer, since
// users may have been removed while this gateway was off.
func (u *usersCopy) use(ctx context.Context, mount string) {
	select {
	case <-u.asked:
	case <-ctx.Done():
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.mount = mount
	if err := u.write(ctx); err != nil { // sites without logins can do without it
		u.log.Error("the colony's users cannot be stored", "code", string(logcode.ColonyError), "error", err.Error())
	}
}

// require fails without the file. A door would take that for "no folders", and open them all to
// visitors without a login.
func (u *usersCopy) require(ctx context.Context) error {
	if _, err := os.Stat(u.path); err == nil {
		return nil
	}
	select {
	case <-u.answered:
	case <-ctx.Done():
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.all == nil {
		return errors.New("the colony has not yet told this gateway its users; see: honeyant status")
	}
	if err := u.write(ctx); err != nil {
		return fmt.Errorf("the colony's users cannot be stored: %w", err)
	}
	return nil
}

// write needs mu.
func (u *usersCopy) write(ctx context.Context) error {
	if u.all == nil || u.mount == "" {
		return nil
	}
	text := users.Format(*u.all, u.mount)
	err := keep(ctx, u.path, text)
	if err == nil {
		return nil
	}
	old, readErr := os.ReadFile(u.path)
	if errors.Is(readErr, fs.ErrNotExist) || readErr == nil && onlyAdds(string(old), string(text)) {
		return err
	}
	return errors.Join(err, os.Remove(u.path))
}

// onlyAdds reports whether the new users file takes nothing away: no line has gone, no first
// folder has come, and the old file had no user without recorded drives.
func onlyAdds(old, now string) bool {
	lines := map[string]bool{}
	for line := range strings.Lines(now) {
		lines[line] = true
	}
	for line := range strings.Lines(old) {
		if !lines[line] {
			return false
		}
	}
	const limits = " reads:"
	return strings.Contains(old, limits) == strings.Contains(now, limits) && strings.Contains(old, users.DefaultMark)
}
