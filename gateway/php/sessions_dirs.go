// This file creates the session directories as root, without following symlinks. PHP runs the
// gateway's probe script only from directories that nobody else can write.

package php

import (
	"crypto/rand"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// openMode lets any pool's user keep sessions there. Only the owner can list their names.
	openMode = unix.S_ISVTX | 0o733
	// passMode is that of the directories on the way.
	passMode = 0o711
)

var errForeign = errors.New("the gateway cannot have a directory at the colony's top")

// hasOwn reports whether a site has a directory for sessions in it.
func hasOwn(top *os.File) (bool, error) {
	var stat unix.Stat_t
	err := fsutil.RetryEINTR(func() error {
		return unix.Fstatat(int(top.Fd()), stateDir+"/"+inSiteDir, &stat, unix.AT_SYMLINK_NOFOLLOW)
	})
	if err == unix.ENOENT || err == unix.ENOTDIR || err == unix.ELOOP {
		return false, nil
	}
	return err == nil, err
}

// openShared opens the directory of all sites, with the question in it.
func openShared(mount string) (fd int, err error) {
	if mount == "" {
		return 0, errForeign
	}
	state, err := openOwn(unix.AT_FDCWD, mount+"/"+stateDir)
	if err != nil {
		return 0, err
	}
	defer unix.Close(state)
	fd, err = openOwn(state, sitesDir)
	if err != nil {
		return 0, err
	}
	err = keepQuestion(fd)
	if err != nil {
		unix.Close(fd)
	}
	return fd, err
}

// openOwn opens a directory that only this user can change, and that PHP can pass.
func openOwn(in int, name string) (int, error) {
	fd, stat, err := openOrMake(in, name, passMode)
	switch {
	case err == unix.EACCES, err == unix.EPERM, err == unix.EROFS, err == unix.ELOOP, err == unix.ENOTDIR:
		return 0, errForeign
	case err != nil:
		return 0, err
	case int(stat.Uid) != os.Geteuid() || stat.Mode&0o022 != 0:
		err = errForeign
	case stat.Mode&passMode != passMode:
		err = fsutil.RetryEINTR(func() error { return unix.Chmod(proc.Self.FD(fd), stat.Mode|passMode) })
	}
	if err != nil {
		unix.Close(fd)
	}
	return fd, err
}

// keepQuestion needs no sync: the next request replaces what a crash has cut short.
func keepQuestion(dir int) error {
	var stat unix.Stat_t
	err := fsutil.RetryEINTR(func() error { return unix.Fstatat(dir, questionName, &stat, unix.AT_SYMLINK_NOFOLLOW) })
	if err == nil && stat.Mode == unix.S_IFREG|0o444 && stat.Size == int64(len(question)) && int(stat.Uid) == os.Geteuid() {
		return nil
	}
	next, fd := questionName+rand.Text(), 0
	err = fsutil.RetryEINTR(func() (err error) {
		fd, err = unix.Openat(dir, next, unix.O_WRONLY|unix.O_CREAT|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o444)
		return err
	})
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), next)
	_, err = f.WriteString(question)
	err = errors.Join(err, f.Chmod(0o444), f.Close())
	if err == nil {
		err = fsutil.RetryEINTR(func() error { return unix.Renameat(dir, next, dir, questionName) })
	}
	if err != nil {
		_ = unix.Unlinkat(dir, next, 0) // the first error counts
	}
	return err
}

// userOf returns who runs the scripts, as far as that is known. PHP expires sessions only if it can
// list them. FPM's socket usually belongs to its user.
func userOf(top *os.File, fpm string) (user unix.Stat_t, err error) {
	if id := phpfpm.PoolUser(fpm); id != 0 {
		return unix.Stat_t{Uid: id, Gid: id}, nil
	}
	if unix.Stat(fpm, &user) != nil || user.Uid == 0 {
		err = fsutil.RetryEINTR(func() error { return unix.Fstat(int(top.Fd()), &user) })
	}
	return user, err
}

func makeInSite(top *os.File, fpm string) error {
	parent, _, err := openOrMake(int(top.Fd()), stateDir, passMode)
	if err != nil {
		return err
	}
	defer unix.Close(parent)
	dir, stat, err := openOrMake(parent, inSiteDir, 0o700)
	if err != nil {
		return err
	}
	defer unix.Close(dir)
	if stat.Mode == openMode { // the last step, so all is done
		return nil
	}
	user, err := userOf(top, fpm)
	if err != nil {
		return err
	}
	return give(dir, user, openMode)
}

// makeApart lets the directory follow the site to an own user, and back.
func makeApart(all int, name string, top *os.File, fpm string) error {
	dir, stat, err := openOrMake(all, name, 0o700)
	if err != nil {
		return err
	}
	defer unix.Close(dir)
	own, mode := phpfpm.PoolUser(fpm), uint32(openMode)
	if own != 0 {
		mode = 0o700
	}
	if stat.Mode == mode && (own == 0 || stat.Uid == own) {
		return nil
	}
	var site unix.Stat_t
	err = fsutil.RetryEINTR(func() error { return unix.Fstat(int(top.Fd()), &site) })
	if err != nil || own == 0 && spec.IsOwnUser(stat.Uid) && site.Uid == stat.Uid { // another FPM gets nothing of a closed site
		return err
	}
	user, err := userOf(top, fpm)
	if err == nil && stat.Uid != user.Uid && stat.Uid != uint32(os.Geteuid()) {
		err = giveSessions(dir, stat.Uid, user)
	}
	if err != nil {
		return err
	}
	return give(dir, user, mode)
}

func give(dir int, user unix.Stat_t, mode uint32) error {
	if os.Geteuid() == 0 {
		err := fsutil.RetryEINTR(func() error { return unix.Chown(proc.Self.FD(dir), int(user.Uid), int(user.Gid)) })
		if err != nil {
			return err
		}
	}
	return fsutil.RetryEINTR(func() error { return unix.Chmod(proc.Self.FD(dir), mode) })
}

// giveSessions leaves out what others have put there, and what has a name elsewhere.
func giveSessions(dir int, from uint32, to unix.Stat_t) error {
	list, err := os.Open(proc.Self.FD(dir))
	if err != nil {
		return err
	}
	defer list.Close()
	for {
		names, err := list.Readdirnames(100)
		if err == io.EOF {
			return nil
		}
		for i := 0; i < len(names) && err == nil; i++ {
			err = fsutil.RetryEINTR(func() error { return giveSession(dir, names[i], from, to) })
		}
		if err != nil {
			return err
		}
	}
}

func giveSession(dir int, name string, from uint32, to unix.Stat_t) error {
	fd, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err == unix.ENOENT { // it has just expired
		return nil
	}
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var stat unix.Stat_t
	err = unix.Fstat(fd, &stat)
	if err != nil || stat.Mode&unix.S_IFMT != unix.S_IFREG || stat.Nlink != 1 || stat.Uid != from {
		return err
	}
	return unix.Fchownat(fd, "", int(to.Uid), int(to.Gid), unix.AT_EMPTY_PATH)
}

// openOrMake opens a directory with O_PATH, for which a mount gets no request. The mode in its stat
// has only the permissions and the sticky bit.
func openOrMake(in int, name string, perm uint32) (fd int, stat unix.Stat_t, err error) {
	open := func() (err error) {
		fd, err = unix.Openat(in, name, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		return err
	}
	err = fsutil.RetryEINTR(open)
	if err == unix.ENOENT {
		err = fsutil.RetryEINTR(func() error { return unix.Mkdirat(in, name, perm) })
		if err == nil || err == unix.EEXIST {
			err = fsutil.RetryEINTR(open)
		}
	}
	if err != nil {
		return 0, stat, err
	}
	if err := fsutil.RetryEINTR(func() error { return unix.Fstat(fd, &stat) }); err != nil {
		unix.Close(fd)
		return 0, stat, err
	}
	stat.Mode &^= unix.S_IFMT | unix.S_ISGID
	return fd, stat, nil
}
