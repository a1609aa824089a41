package node

import (
	"testing"

	"golang.org/x/sys/unix"
)

// A container keeps a mount that the host has unmounted. Its notifications must not go to the next
// mount at that path.
func TestDetachedMountSeesChangesBesideItsSuccessor(t *testing.T) {
	all := overTransport(t, 2, "dev")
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
}
