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
)

// TestSmallMachine: a machine of 512 MiB stores, votes, mounts, publishes a site from the mount,
// and its user unpacks, copies, clones and writes a file larger than its memory, all at once.
// Nothing is killed, and everything is as it should be.
func TestSmallMachine(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs the program git")
	}
	c := newColony(t, plan{diskMiB: 1700})
	m := c.machines[0]
	group := m.confine(512 << 20)

	origin := makeRepository(t, filepath.Join(c.dir, "origin"))
	check(t, os.Mkdir(filepath.Join(m.mount, "www"), 0o755))
	site := publish(t, c, group, filepath.Join(m.mount, "www"))
	page := pattern(9, 3<<20)
	check(t, os.WriteFile(filepath.Join(m.mount, "www", "page"), page, 0o644))

	run := func(script string) error {
		line := append(group.enter(), "sh", "-ec", script)
		cmd := exec.Command(line[0], line[1:]...)
		cmd.Dir = m.mount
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
	t.Logf("the daemon's peak was %d MiB", m.resident("VmHWM")>>20)
}

func makeRepository(t *testing.T, dir string) string {
	check(t, os.Mkdir(dir, 0o755))
	for i := range 1500 {
		name := filepath.Join(dir, fmt.Sprint("d", i%30), fmt.Sprint("f", i))
		check(t, os.MkdirAll(filepath.Dir(name), 0o755))
		check(t, os.WriteFile(name, pattern(uint64(i), 200+i*7), 0o644))
	}
	for _, args := range [][]string{{"init", "-q"}, {"add", "."}, {"-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "-qm", "files"}} {
		check(t, command("git", append([]string{"-C", dir}, args...)...))
	}
	return dir
}

// publish runs the gateway in the group until the test ends, and answers where it serves.
func publish(t *testing.T, c *colony, group memoryGroup, root string) (site string) {
	gateway := filepath.Join(c.dir, "honeyant-gateway")
	check(t, command("go", "build", "-o", gateway, "github.com/honeyant/honeyant/cmd/honeyant-gateway"))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	at := l.Addr().String()
	check(t, l.Close())
	_, port, _ := net.SplitHostPort(at)
	line := append(group.enter(), gateway, "run", "--site", ":"+port, "--root", root, "--control", filepath.Join(c.dir, "control"))
	cmd := exec.Command(line[0], line[1:]...)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	check(t, cmd.Start())
	check(t, note(filepath.Join(c.dir, "pids"), cmd.Process.Pid))
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			t.Errorf("the gateway ended with %v:\n%s", err, log.String())
		}
	})
	c.until(20*time.Second, "the gateway to serve", func() bool {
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
