package fuse

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Versions of Linux that matter where INIT does not tell what the kernel can do.
const (
	oldestLinux = "5.4"
	// nameEpochs is the first that can be told to forget names (FUSE_NOTIFY_INC_EPOCH).
	nameEpochs = "6.16"
)

// OldKernel says what there is to know about a kernel that is older than those that mounts are made
// for; empty: it is not.
func OldKernel() string {
	if release := linux(); !atLeast(release, oldestLinux) {
		return fmt.Sprintf("Linux %s is older than %s, the oldest that mounts are made for: they work, but the kernel keeps no attributes, and nobody tests it", release, oldestLinux)
	}
	return ""
}

// linux returns the kernel's release, such as 6.1.0-18-amd64.
func linux() string {
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return ""
	}
	return unix.ByteSliceToString(u.Release[:])
}

// atLeast compares the first two numbers of a release with those of a version; a release that has
// none is as old as can be.
func atLeast(release, version string) bool {
	var have, want struct{ major, minor int }
	if _, err := fmt.Sscanf(release, "%d.%d", &have.major, &have.minor); err != nil {
		return false
	}
	if _, err := fmt.Sscanf(version, "%d.%d", &want.major, &want.minor); err != nil {
		return false
	}
	return have.major > want.major || have.major == want.major && have.minor >= want.minor
}
