package holder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/wait"
)

// claimDeadline bounds the wait for a holder that is about to exit.
const claimDeadline = 2 * time.Second

func dial(dir string) (*net.UnixConn, error) {
	return net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: Socket(dir), Net: "unixpacket"})
}

// Listens reports whether dir has a holder.
func Listens(dir string) bool {
	conn, err := dial(dir)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

// claim listens on the socket of dir. It fails if another holder does, because the next daemon
// would not find that holder's mounts.
func claim(ctx context.Context, dir string) (l *net.UnixListener, release func(), err error) {
	path := Socket(dir)
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, nil, err
	}
	if err := awaitAlone(ctx, dir, lock); err != nil {
		return nil, nil, errors.Join(err, lock.Close())
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, errors.Join(err, lock.Close())
	}
	if l, err = net.ListenUnix("unixpacket", &net.UnixAddr{Name: path, Net: "unixpacket"}); err != nil {
		return nil, nil, errors.Join(err, lock.Close())
	}
	own, err := os.Stat(path)
	if err := errors.Join(err, os.Chmod(path, 0o600)); err != nil {
		return nil, nil, errors.Join(err, l.Close(), lock.Close())
	}
	return l, func() {
		now, err := os.Stat(path) // the directory, including the lock file, may have been replaced
		l.SetUnlinkOnClose(err == nil && os.SameFile(own, now))
		_ = errors.Join(l.Close(), lock.Close()) // nothing is buffered
	}, nil
}

// awaitAlone takes the lock, and checks that nobody listens: older holders take no lock.
func awaitAlone(ctx context.Context, dir string, lock *os.File) error {
	ctx, cancel := context.WithTimeout(ctx, claimDeadline)
	defer cancel()
	for {
		switch err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err {
		case nil:
			if !Listens(dir) {
				return nil
			}
		case unix.EWOULDBLOCK:
		default:
			return os.NewSyscallError("flock", err)
		}
		if wait.For(ctx, 20*time.Millisecond) != nil {
			return fmt.Errorf("%s has a holder already", dir)
		}
	}
}
