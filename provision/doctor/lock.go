package doctor

// checkLock reports a daemon whose program may leave the memory. Only the daemon knows, since its
// rights are not those of this process.
func checkLock(now daemonNow, container bool) []Finding {
	if memory := now.status.Memory; memory.CapBytes == 0 || memory.LockedBytes > 0 {
		return nil
	}
	f := Finding{Subject: "memory", Level: Note,
		Text: "the daemon's program is not locked in memory, so a hanging disk or a lack of memory can cost this machine its locks and services",
		Mend: "restart the daemon as root, or with `ulimit -l 131072`; in an LXC container, raise the limit memlock on its host"}
	if container {
		f.Mend = "add the capability IPC_LOCK"
	}
	return []Finding{f}
}
