//go:build linux && !desk

package api

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta/acl"
)

// Bounds on what the users of a machine can ask of its daemon.
const (
	maxUserConns = 64
	maxConnsEach = 16 // of one user, so that the others still get in
	maxUserCalls = 2  // at a time: one may read the whole trash
	maxUserBody  = 64 << 10
)

type connKey struct{}

// ListenUsers opens the UserSocket. It serves the methods that are made for each caller, whom the
// kernel names.
func ListenUsers(dir string, methods func(acl.Caller) Methods, log *slog.Logger) (*Server, error) {
	conns := userConns{of: map[net.Conn]uint32{}}
	calls := syncx.New(maxUserCalls)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/{method}", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), CallDeadline)
		defer cancel()
		who, err := peer(ctx.Value(connKey{}).(*net.UnixConn))
		params, unread := io.ReadAll(http.MaxBytesReader(w, r.Body, maxUserBody))
		if err = errors.Join(err, unread); err != nil {
			fail(w, honeyant.E("admin.Call", honeyant.Invalid, "", err))
			return
		}
		method, ok := methods(who)[r.PathValue("method")]
		if !ok {
			fail(w, honeyant.E("", honeyant.Permission, "", errors.New("only the daemon's user may do this; run it with sudo")))
			return
		}
		var result any
		if err = calls.Take(ctx); err == nil {
			func() {
				defer calls.Give()
				result, err = method(ctx, params)
			}()
		}
		if err != nil {
			fail(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(result)
	})
	server := &http.Server{
		Handler: mux, MaxHeaderBytes: 4 << 10, ReadTimeout: CallDeadline, WriteTimeout: CallDeadline + 10*time.Second,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
		ConnState:   conns.track,
	}
	server.SetKeepAlivesEnabled(false)
	path := UserSocket(dir)
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != os.ModeSocket {
		return nil, honeyant.E("admin.Listen", honeyant.Exist, path, errors.New("it is no socket; move it away"))
	}
	// Whoever can replace the socket before its chmod could open any file to all.
	if info, err := os.Stat(filepath.Dir(path)); err == nil {
		owner := info.Sys().(*syscall.Stat_t).Uid
		if owner != 0 && int(owner) != os.Geteuid() || info.Mode()&0o022 != 0 && info.Mode()&os.ModeSticky == 0 {
			return nil, honeyant.E("admin.Listen", honeyant.Permission, path, errors.New("other users can change its directory"))
		}
	}
	return listen(path, 0o666, server, log)
}

// userConns closes the connections that exceed the bounds.
type userConns struct {
	mu sync.Mutex
	of map[net.Conn]uint32 // the user
}

func (u *userConns) track(c net.Conn, s http.ConnState) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch s {
	case http.StateClosed:
		delete(u.of, c)
	case http.StateNew:
		who, err := peer(c.(*net.UnixConn))
		held := 0
		for _, uid := range u.of {
			if uid == who.UID {
				held++
			}
		}
		if err != nil || len(u.of) >= maxUserConns || held >= maxConnsEach {
			c.Close()
			return
		}
		u.of[c] = who.UID
	}
}

// peer returns the user and the groups with which the other side connected.
func peer(c *net.UnixConn) (who acl.Caller, failed error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return who, err
	}
	err = raw.Control(func(fd uintptr) {
		var cred *unix.Ucred
		if cred, failed = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); failed != nil {
			return
		}
		groups := make([]uint32, 64)
		for {
			size := uint32(4 * len(groups))
			_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_PEERGROUPS, uintptr(unsafe.Pointer(&groups[0])), uintptr(unsafe.Pointer(&size)), 0)
			switch {
			case errno == unix.ERANGE && int(size/4) > len(groups): // it has told the size that it needs
				groups = make([]uint32, size/4)
				continue
			case errno != 0:
				failed = errno
			default:
				who = acl.Caller{UID: cred.Uid, Groups: append(groups[:size/4], cred.Gid)}
			}
			return
		}
	})
	return who, errors.Join(err, failed)
}
