package namespaces_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// TestSmallMachine: a machine of 512 MiB stores, votes, mounts, publishes a site from the mount,
// and its user unpacks, copies, clones and writes a file larger than its memory, all at once.
// Nothing is killed, and everything is as it should be.
func TestSmallMachine(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs the program git")
	}
	c := newColony(t, plan{diskMiB: 1700})
	m := c.Machines[0]
	group := c.confine(m, 512<<20)

	origin := makeRepository(t, filepath.Join(c.Dir, "origin"))
	check(t, os.Mkdir(filepath.Join(m.Mount, "www"), 0o755))
	site := publish(t, c, group, filepath.Join(m.Mount, "www"))
	page := pattern(9, 3<<20)
	check(t, os.WriteFile(filepath.Join(m.Mount, "www", "page"), page, 0o644))

	run := func(script string) error {
		line := append(group.enter(), "sh", "-ec", script)
		cmd := exec.Command(line[0], line[1:]...)
		cmd.Dir = m.Mount
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", script, err, out)
		}
		return nil
	}
	scripts := []string{
		"head -c 700000000 /dev/zero | tr '\\0' x >large; sync large; test $(tr -d x <large | wc -c) = 0",
		"git clone -q --no-hardlinks " + origin + " clone; test -z \"$(git -C clone status --porcelain)\"; git -C clone fsck --no-progress",
		"tar -C " + origin + " -cf - . | (mkdir un && tar -C un -xf -); cp -r un un2; diff -r un un2; rm -r un2",
	}
	done := make(chan error, len(scripts))
	for _, script := range scripts {
		go func() { done <- run(script) }()
	}
	for left, visits := len(scripts), 0; left > 0; visits++ {
		select {
		case err := <-done:
			left--
			check(t, err)
		default:
			if got, err := visit(site + "/page"); err != nil || !bytes.Equal(got, page) {
				t.Fatalf("visit %d: %d bytes, %v", visits, len(got), err)
			}
		}
	}
	if n := group.kills(t); n > 0 {
		t.Errorf("%d processes were killed for memory", n)
	}
	t.Logf("the daemon's peak was %d MiB", resident(m, "VmHWM")>>20)
}

func makeRepository(t *testing.T, dir string) string {
	check(t, os.Mkdir(dir, 0o755))
	for i := range 1500 {
		name := filepath.Join(dir, fmt.Sprint("d", i%30), fmt.Sprint("f", i))
		check(t, os.MkdirAll(filepath.Dir(name), 0o755))
		check(t, os.WriteFile(name, pattern(uint64(i), 200+i*7), 0o644))
	}
	for _, args := range [][]string{{"init", "-q"}, {"add", "."}, {"-c", "user.Name=a", "-c", "user.email=a@example.org", "commit", "-qm", "files"}} {
		check(t, localcluster.Run("git", append([]string{"-C", dir}, args...)...))
	}
	return dir
}

// publish runs the gateway in the group until the test ends, and answers where it serves.
func publish(t *testing.T, c *colony, group memoryGroup, root string) (site string) {
	gateway := filepath.Join(c.Dir, "honeyant-gateway")
	check(t, localcluster.Run("go", "build", "-o", gateway, "github.com/honeyant/honeyant/cmd/honeyant-gateway"))
	at := socket.FreeAddressFor(t, "127.0.0.1")
	_, port, _ := net.SplitHostPort(at)
	line := append(group.enter(), gateway, "run", "--site", ":"+port, "--root", root, "--publish", "page", "--control", filepath.Join(c.Dir, "control"))
	cmd := exec.Command(line[0], line[1:]...)
	log := filepath.Join(c.Dir, "gateway.log")
	p := c.Machines[0].Spawn(cmd, log)
	t.Cleanup(func() {
		p.Signal(syscall.SIGTERM)
		if !p.Exited(time.Minute) || !cmd.ProcessState.Success() {
			text, _ := os.ReadFile(log)
			t.Errorf("the gateway did not end well:\n%s", text)
		}
	})
	c.Until(20*time.Second, "the gateway to serve", func() bool {
		r, err := http.Get("http://" + at)
		if err == nil {
			r.Body.Close()
		}
		return err == nil
	})
	return "http://" + at
}

func visit(url string) ([]byte, error) {
	r, err := (&http.Client{Timeout: 30 * time.Second}).Get(url)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	return io.ReadAll(r.Body)
}
