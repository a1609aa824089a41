package fuse_test

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"
)

// lockLikeLMDB takes the locks of mdb_env_open, and keeps them until its input ends.
const lockLikeLMDB = `
import fcntl, sys
f = open(sys.argv[1], "a+")
try:
    fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB, 1)
    fcntl.lockf(f, fcntl.LOCK_SH | fcntl.LOCK_NB, 1)
except BlockingIOError:
    fcntl.lockf(f, fcntl.LOCK_SH, 1)
print("open", flush=True)
sys.stdin.read()
`

func TestLMDBOpensOnOneMachineAtATime(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("needs python3")
	}
	d := serve(t, 2)
	for name, refused := range map[string]bool{"/lock.mdb": true, "/data-lock": true, "/other": false} {
		opens := func(mount int) bool {
			out, err := exec.Command("python3", "-c", lockLikeLMDB, d.paths[mount]+name).CombinedOutput()
			if err != nil && !strings.Contains(string(out), "BlockingIOError") {
				t.Fatalf("%s: %s, %v", name, out, err)
			}
			return err == nil
		}
		first := exec.Command("python3", "-c", lockLikeLMDB, d.paths[0]+name)
		in, err1 := first.StdinPipe()
		out, err2 := first.StdoutPipe()
		succeed(t, err1, err2, first.Start())
		_, err := bufio.NewReader(out).ReadString('\n')
		succeed(t, err)
		if here, there := opens(0), opens(1); !here || there == refused {
			t.Errorf("%s opens beside its user: %v, and on another machine: %v", name, here, there)
		}
		succeed(t, in.Close(), first.Wait())
		if !opens(1) {
			t.Errorf("%s does not open on another machine after its last user", name)
		}
	}
}
