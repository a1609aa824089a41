package daemon

import (
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// A container keeps a mount that the host has unmounted. Its notifications must not go to the next
// mount at that path.
func TestDetachedMountSeesChangesBesideItsSuccessor(t *testing.T) {
	all := newProcesses(t, 2, nil)
	p, other := all[1], all[0].path
	overwrite(t, other+"/f", 'a')
	file, err := open(p.path+"/f", unix.O_RDONLY)
	must(t, err)
	defer file.Close()
	var before unix.Stat_t
	must(t, unix.Fstat(int(file.Fd()), &before))
	must(t, unix.Unmount(p.path, unix.MNT_DETACH))
	p.m.OK("mount", p.path)
	expectFrames(t, file, 'a')
	for _, b := range []byte("bc") {
		overwrite(t, other+"/f", b)
		// Linux would drop the pages by itself after a new mtime.
		must(t, unix.UtimesNano(other+"/f", []unix.Timespec{before.Atim, before.Mtim}))
		must(t, unix.Flock(int(file.Fd()), unix.LOCK_SH))
		expectFrames(t, file, b)
		must(t, unix.Flock(int(file.Fd()), unix.LOCK_UN))
	}

	p.end(syscall.SIGKILL)
	p.start()
	if err := unix.Fstatfs(int(file.Fd()), new(unix.Statfs_t)); err != unix.ENOTCONN {
		t.Errorf("after a crash the detached mount gives %v", err)
	}
}

func TestMountsOutliveARestartBesideADetachedOne(t *testing.T) {
	p := newProcesses(t, 1, nil)[0]
	file, err := open(p.path+"/f", unix.O_CREAT|unix.O_WRONLY)
	must(t, err)
	defer file.Close()
	must(t, unix.Unmount(p.path, unix.MNT_DETACH))
	p.m.OK("mount", p.path)
	u := p.use()
	u.write("not synced")
	_, err = file.WriteString("detached")
	must(t, err)
	p.end(syscall.SIGHUP)
	p.start()
	u.check("the restart")
	if got, err := os.ReadFile(p.path + "/f"); string(got) != "detached" {
		t.Errorf("the detached mount's file has %q, %v", got, err)
	}
}
