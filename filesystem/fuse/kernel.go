package fuse

import (
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Linux versions for features that INIT does not announce.
const (
	oldestLinux = "5.4"
	// discardsReplies is the first version in which INVAL_INODE makes the kernel discard earlier
	// replies (F8). The stable series of oldestLinux got that in discardsRepliesPatch.
	discardsReplies      = "5.8"
	discardsRepliesPatch = 69
)

// OldKernel returns a warning if the kernel is older than the oldest supported one, and otherwise
// "".
func OldKernel() string { return oldKernel(linux(), proc.UbuntuSignature()) }

// oldKernel is OldKernel for a release. Ubuntu's do not show their stable version, but the last
// word of the signature does.
func oldKernel(release, signature string) string {
	stable := release
	if words := strings.Fields(signature); len(words) > 0 {
		stable = words[len(words)-1]
	}
	var patch int
	_, _ = fmt.Sscanf(stable, "5.4.%d", &patch) // stays 0 for another series
	switch {
	case !atLeast(release, oldestLinux):
		return fmt.Sprintf("Linux %s is older than %s, the oldest that mounts are made for: they work, but the kernel keeps no attributes, and nobody tests it", release, oldestLinux)
	case !atLeast(release, discardsReplies) && patch < discardsRepliesPatch:
		return fmt.Sprintf("Linux %s lacks a FUSE fix of %s.%d and %s: mounts work, but the kernel keeps no attributes, and a file that another machine changes may briefly show its old size", release, oldestLinux, discardsRepliesPatch, discardsReplies)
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

// atLeast reports whether a release is at least the given version, by their first two numbers. It
// is false if either cannot be parsed.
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
