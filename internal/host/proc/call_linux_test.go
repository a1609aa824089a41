package proc

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyAProgramsOwnCallShowsItsWork(t *testing.T) {
	const arguments = "0x3 0x7ffc1000 0x3 0x7ffc2000 0x0 0x0"
	for _, c := range []struct {
		thread string
		number int
		place  string
		want   bool
	}{
		{"a program's", unix.SYS_RENAMEAT2, "0x7ffc3000 0x7f001000", true},
		{"one that submits to a ring", unix.SYS_IO_URING_ENTER, "0x7ffc3000 0x7f001000", false},
		{"a worker made by a ring's polling thread", unix.SYS_IO_URING_SETUP, "0x0 0x0", false},
		{"a worker made during another call", unix.SYS_RENAMEAT2, "0x0 0x0", false},
	} {
		call := strings.Fields(fmt.Sprintf("%d %s %s", c.number, arguments, c.place))
		if showsWork(call) != c.want || (renamePaths(call) != nil) != c.want {
			t.Errorf("%s: shows its work: %v, paths: %v", c.thread, showsWork(call), renamePaths(call))
		}
	}
}
