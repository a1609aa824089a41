package proc

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Check notices what a container takes away. The test runs itself in namespaces of its own.
func TestCheckInAContainer(t *testing.T) {
	works := func() (names []string) {
		for _, a := range Check() {
			if a.Works {
				names = append(names, a.Name)
			}
		}
		return names
	}
	if os.Getenv("PROC_CONTAINER") != "" {
		if err := unix.Mount("proc", "/proc", "proc", 0, ""); err != nil {
			t.Fatal(err)
		}
		fmt.Printf("%q\n", works())
		if err := unix.Mount("none", "/proc", "tmpfs", 0, ""); err != nil {
			t.Fatal(err)
		}
		fmt.Printf("%q\n", works())
		return
	}
	here := works()
	if !slices.Contains(here, "the mounts") || !slices.Contains(here, "the state of threads") || os.Geteuid() != 0 && slices.Contains(here, "other users' processes") {
		t.Fatalf("here %q work", here)
	}
	if os.Geteuid() != 0 {
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestCheckInAContainer$")
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), "PROC_CONTAINER=1"), &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID, Unshareflags: unix.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	want := fmt.Sprintf("%q\n[]\n", slices.DeleteFunc(here, func(name string) bool { return name == "all processes" }))
	if err != nil || !strings.HasPrefix(string(out), want) {
		t.Errorf("with its own /proc, then with none:\n%s%v; want\n%s", out, err, want)
	}
}
