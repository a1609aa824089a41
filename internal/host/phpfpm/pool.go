// This file names the separate FPM of a site with its own user; pools of one FPM would share
// compiled scripts, with their passwords. Only root can reach the sockets, since a caller can run
// any code as the site's user.

package phpfpm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// PoolDir has ID.conf and ID.sock for each pool, or ID.problem. An application's has ID.env.
	PoolDir = "/run/honeyant-php"
	// PoolUnit, with an ID, names a pool's unit.
	PoolUnit = "honeyant-php@"

	// startPatience is how long a request waits for a pool that starts or restarts.
	startPatience = 15 * time.Second
	// The pause between two looks for its socket grows from firstLook to lookPace.
	firstLook = 5 * time.Millisecond
	lookPace  = 100 * time.Millisecond
)

// PoolSocket returns the socket of a site's own user, or "" for the ID 0.
func PoolSocket(id uint32) string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%s/%d.sock", PoolDir, id)
}

// PoolUser undoes PoolSocket. It returns 0 for any other address.
func PoolUser(address string) uint32 {
	id, err := strconv.ParseUint(strings.TrimSuffix(filepath.Base(address), ".sock"), 10, 32)
	if err != nil || filepath.Dir(address) != PoolDir {
		return 0
	}
	return uint32(id)
}

// Program returns the newest FPM of this machine. The error says how to get one.
func Program() (string, error) { return programBelow("/") }

func programBelow(root string) (string, error) {
	programs, _ := filepath.Glob(filepath.Join(root, "usr/sbin/php-fpm*")) // the pattern is valid
	if len(programs) == 0 {
		return "", errors.New("PHP-FPM is not installed. Run: " + installCommand())
	}
	return programs[len(programs)-1], nil
}

// Reach returns the address of a site's FPM: the given one, or the machine's if that is "".
func Reach(ctx context.Context, address string) (string, error) {
	switch {
	case address == "":
		return Find()
	case filepath.Dir(address) != PoolDir:
		return address, nil
	}
	stem := strings.TrimSuffix(address, ".sock")
	for began := time.Now(); time.Since(began) < startPatience && ctx.Err() == nil; _ = wait.For(ctx, min(firstLook+time.Since(began)/20, lookPace)) {
		if _, err := os.Stat(address); err == nil {
			return address, nil
		}
		if why, _ := os.ReadFile(stem + ".problem"); len(why) > 0 {
			return "", errors.New(string(why))
		}
		if _, err := os.Stat(PoolDir); err != nil {
			return "", errors.New("a PHP site with its own user needs systemd to run the daemon and the gateway. See: honeyant help walls")
		}
	}
	return "", errors.New("the site's own PHP-FPM does not run. Run: systemctl status " + PoolUnit + filepath.Base(stem))
}
