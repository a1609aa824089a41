// This file gives all of an application's processes the same private /tmp, which PrivateTmp= cannot
// do. The path to it belongs to root, whatever other users have put in /tmp.

package isolation

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Argument is the command of this program that calls Exec. The user's ID and a command follow it.
const Argument = "in-envelope"

const viewVariable = "HONEYANT_VIEW"

var tmpDirs = []string{"/tmp", "/var/tmp"}

// Holds reports whether systemd has put this process into the application's slice.
func (e Sandbox) Holds() bool {
	inSlice := func(g proc.Cgroup) bool { return strings.Contains(g.Path, "/"+Slice(e.UID)+"/") }
	return slices.ContainsFunc(proc.Self.Cgroups(), inSlice)
}

// Enter prepares the calling thread, which must be root's and locked, to become the application's
// program.
func (e Sandbox) Enter() error {
	if e.UID == 0 {
		return nil
	}
	setScore(proc.Self, Score)
	if !e.OwnTmp || !e.Holds() {
		return nil
	}
	if err := e.mountTmp(); err != nil {
		return fmt.Errorf("cannot give the application its own /tmp: %w", err)
	}
	return nil
}

// Line returns the words before a command that is to Enter and to become the user. The command
// must be started as root.
func (e Sandbox) Line() []string {
	return []string{proc.Of(os.Getpid()).Program(), Argument, "--", fmt.Sprint(e.UID)}
}

// viewed is what viewVariable holds.
type viewed struct {
	Sandbox
	View *View
}

// Variable returns the NAME=VALUE with which Line also enters a view.
func (e Sandbox) Variable(v View) string {
	text, _ := json.Marshal(viewed{e, &v}) // strings and numbers cannot fail
	return viewVariable + "=" + string(text)
}

func (v viewed) enter() error {
	if text, found := os.LookupEnv(viewVariable); found {
		if err := errors.Join(json.Unmarshal([]byte(text), &v), os.Unsetenv(viewVariable)); err != nil {
			return err
		}
	}
	if err := v.Sandbox.Enter(); err != nil || v.View == nil {
		return err
	}
	return v.View.Enter()
}

// Exec carries out Line. It returns only with an error.
func Exec(uid uint32, args []string) error {
	runtime.LockOSThread() // it gets the namespace, and only it survives the exec
	program, err := exec.LookPath(args[0])
	if err != nil {
		return err
	}
	if err := (viewed{Sandbox: Sandbox{UID: uid, OwnTmp: true}}).enter(); err != nil {
		return err
	}
	if err := errors.Join(syscall.Setgid(int(uid)), syscall.Setuid(int(uid))); err != nil {
		return err
	}
	return syscall.Exec(program, args, os.Environ())
}

// setScore fails only if the process has ended, or a container forbids it.
func setScore(p proc.Process, score int) {
	_ = os.WriteFile(p.KillScore(), []byte(strconv.Itoa(score)), 0)
}

func (e Sandbox) mountTmp() error {
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "") // a new mount of the colony still arrives
	}
	if err == unix.EPERM || err == unix.EACCES { // a container forbids it, and PrivateTmp= gives way too
		return nil
	}
	if err != nil {
		return os.NewSyscallError("unshare", err)
	}
	for _, dir := range tmpDirs {
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() { // /var/tmp may lead to /tmp
			continue
		}
		own, err := e.placeTmp(dir, "/var/tmp")
		if err != nil {
			return err
		}
		if err := unix.Mount(own, dir, "", unix.MS_BIND, ""); err != nil {
			return &fs.PathError{Op: "mount", Path: dir, Err: err}
		}
	}
	return nil
}

// placeTmp returns the application's own directory for dir. If dir is in memory, as /tmp is on
// Debian 13, that lies in disk instead: files in memory would use up the application's limit, and
// outlast each process that is killed for them. One that is in use already stays until the boot.
func (e Sandbox) placeTmp(dir, disk string) (string, error) {
	if isInMemory(dir) && isWritableDisk(disk) && !isClosed(e.closedIn(dir)) {
		return e.makeTmp(disk, "slash-tmp")
	}
	return e.makeTmp(dir, "tmp")
}

func isInMemory(dir string) bool {
	var s unix.Statfs_t
	return unix.Statfs(dir, &s) == nil && s.Type == unix.TMPFS_MAGIC
}

func isWritableDisk(dir string) bool { return !isInMemory(dir) && unix.Access(dir, unix.W_OK) == nil }

// closedIn names a directory as systemd names its own. systemd-tmpfiles then spares it, and removes
// it at the next boot.
func (e Sandbox) closedIn(dir string) string {
	return fmt.Sprintf("%s/systemd-private-%s-%s", dir, strings.ReplaceAll(proc.BootID(), "-", ""), Slice(e.UID))
}

func (e Sandbox) makeTmp(in, name string) (string, error) {
	closed := e.closedIn(in)
	if err := makeClosed(closed); err != nil {
		return "", err
	}
	own := closed + "/" + name
	if err := os.Mkdir(own, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return own, os.Chmod(own, fs.ModeSticky|0o777)
}

// makeClosed moves aside what another user has put in the directory's place.
func makeClosed(dir string) error {
	const tries = 5
	for range tries {
		if err := os.Mkdir(dir, 0o700); !errors.Is(err, fs.ErrExist) {
			return err
		}
		if isClosed(dir) {
			return nil
		}
		_ = os.Rename(dir, dir+"-"+rand.Text()) // the next try sees what is left
	}
	return fmt.Errorf("another user keeps taking %s", dir)
}

func isClosed(dir string) bool {
	var s unix.Stat_t
	return unix.Lstat(dir, &s) == nil && s.Mode == unix.S_IFDIR|0o700 && int(s.Uid) == os.Geteuid()
}
