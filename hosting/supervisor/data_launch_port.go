// This file lets a service that is not root listen at a port below 1024. It gets
// CAP_NET_BIND_SERVICE, and no other capability.

package supervisor

import "golang.org/x/sys/unix"

// becomeUser must run in the thread that becomes the command, since capabilities belong to a
// thread. The exec drops all but the ambient ones.
func (l *launch) becomeUser() error {
	if !l.LowPort || l.User == nil {
		return become(l.User)
	}
	err := unix.Prctl(unix.PR_SET_KEEPCAPS, 1, 0, 0, 0)
	if err := become(l.User); err != nil {
		return err
	}
	const bind = 1 << unix.CAP_NET_BIND_SERVICE
	sets := [2]unix.CapUserData{{Permitted: bind, Inheritable: bind}}
	if err == nil {
		err = unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	}
	if err == nil {
		err = unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_RAISE, unix.CAP_NET_BIND_SERVICE, 0, 0)
	}
	if err != nil { // a container may forbid it, and yet let every user have the port
		l.Say("its user cannot get the right to a port below 1024: " + err.Error())
	}
	return nil
}
