package proc

import (
	"bufio"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
)

func TestWalkSeesWhatNoProcessShows(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	const prelude = `import ctypes, os, sys, threading, time
libc = ctypes.CDLL(None)
for name in "ab":
    os.mkdir(name)
    assert libc.mount(os.getcwd().encode(), name.encode(), b"tmpfs", 0, None) == 0
def stay():
    print(flush=True)
    sys.stdin.read()
def outlive():
    while os.path.exists("/proc/self/ns/mnt"): time.sleep(0.01)
    stay()
`
	for name, script := range map[string]string{
		"an ordinary process":           `stay()`,
		"the only process is confined":  `os.chroot("a"); stay()`,
		"the first process is confined": "r, w = os.pipe()\nif os.fork(): os.chroot('a'); os.close(w); os.wait()\nelse: os.close(w); os.read(r, 1); stay()",
		"the first thread has ended":    `threading.Thread(target=outlive).start(); libc.pthread_exit(None)`,
	} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.Command("/usr/bin/python3", "-S", "-c", prelude+script)
			cmd.Dir, cmd.Stderr, cmd.SysProcAttr = t.TempDir(), t.Output(), &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
			in, _ := cmd.StdinPipe()
			out, _ := cmd.StdoutPipe()
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Wait()
			defer in.Close()
			if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
				t.Fatal(err)
			}
			var points []string
			err := walkMounts(func(_ Process, table []Mount) {
				for _, m := range table {
					if m.Source == cmd.Dir {
						points = append(points, m.Point)
					}
				}
			})
			if want := []string{cmd.Dir + "/a", cmd.Dir + "/b"}; err != nil || !slices.Equal(points, want) {
				t.Errorf("%q, %v; want %q", points, err, want)
			}
			threads, _ := os.ReadDir("/proc/self/task")
			home, _ := os.Readlink("/proc/self/ns/mnt")
			for _, thread := range threads {
				if ns, err := os.Readlink("/proc/self/task/" + thread.Name() + "/ns/mnt"); err == nil && ns != home {
					t.Errorf("a thread has stayed in %s", ns)
				}
			}
		})
	}
}
