package proc

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

func TestWatcherSeesOtherNamespaces(t *testing.T) {
	w := WatchMounts()
	defer w.Close()
	settle := func() { // other tests mount too
		for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			if changed, _ := w.Changed(); !changed {
				return
			} else if time.Now().After(end) {
				t.Fatal("the mounts never count as unchanged")
			}
		}
	}
	settle()
	if _, all := w.Changed(); !all {
		return // it promises nothing about other namespaces here
	}
	box := exec.Command("sh", "-ec", `while read -r command; do eval "$command"; echo; done`, t.TempDir())
	box.SysProcAttr, box.Stderr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}, os.Stderr
	in, _ := box.StdinPipe()
	out, _ := box.StdoutPipe()
	if err := box.Start(); err != nil {
		t.Fatal(err)
	}
	defer box.Wait()
	defer in.Close()
	for _, command := range []string{`mount -t tmpfs a "$0"`, `umount "$0"; mount -t tmpfs b "$0"`, `umount "$0"`} {
		settle()
		fmt.Fprintln(in, command)
		if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		if changed, _ := w.Changed(); !changed {
			t.Errorf("it missed: %s", command)
		}
	}
}

func BenchmarkChanged(b *testing.B) {
	w := WatchMounts()
	defer w.Close()
	for b.Loop() {
		w.Changed()
	}
	b.ReportMetric(float64(len(w.last)), "namespaces")
}
