// This file has the rule by which a write dates its file. The leader applies it to a commit,
// and a session to the bytes that it still buffers.
//
// Caches need an mtime that differs after each write, so it advances even if the writer's clock is
// a little behind. Programs need the present, so a date that is far ahead is dropped.

package record

import "github.com/honeyant/honeyant"

// skewSeconds is how far a time may be ahead and still count as the present of another clock.
const skewSeconds = 10

// MtimeInFuture reports whether t is far ahead of both a write's time and the present. The present
// counts so that a late commit does not set back the date of a newer one.
func MtimeInFuture(t, written, now honeyant.Time) bool {
	return t.Sec > now.Sec+skewSeconds && t.Sec > written.Sec+skewSeconds
}

// AdvanceMtime returns the time of a write, or the nanosecond after old if that is later.
func AdvanceMtime(old, written honeyant.Time) honeyant.Time {
	if old.Before(written) {
		return written
	}
	return old.AfterBy1()
}
