// These tests run the program against real S3 servers on loopback. See `make suite NAME=buckets`.
package buckets_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/bucket"
)

const patience = 3 * time.Minute

var keys = bucket.Credentials{AccessKey: "access", SecretKey: "a-secret-for-tests"}

// rig runs programs in a temporary working directory.
type rig struct {
	*testing.T
	dir, program string
}

func newRig(t *testing.T, needs ...string) *rig {
	r := &rig{t, "", os.Getenv("HONEYANT_PROGRAM")}
	for _, name := range append(needs, r.program) {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("needs HONEYANT_PROGRAM and %v", needs)
		}
	}
	r.dir = t.TempDir()
	t.Chdir(r.dir)
	for name, value := range map[string]string{"HOME": r.dir, "AWS_EC2_METADATA_DISABLED": "true", "AWS_CA_BUNDLE": "",
		"AWS_ACCESS_KEY_ID": keys.AccessKey, "AWS_SECRET_ACCESS_KEY": keys.SecretKey} {
		t.Setenv(name, value)
	}
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) command(ctx context.Context, format string, args ...any) *exec.Cmd {
	words := strings.Fields(fmt.Sprintf(format, args...))
	if words[0] == "honeyant" {
		words[0] = r.program
	}
	return exec.CommandContext(ctx, words[0], words[1:]...)
}

func (r *rig) try(format string, args ...any) (string, error) {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	out, err := r.command(ctx, format, args...).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %s", format, failed.Stderr)
	}
	return string(out), err
}

func (r *rig) run(format string, args ...any) string {
	r.Helper()
	out, err := r.try(format, args...)
	r.must(err)
	return out
}

// start runs a daemon until the test ends. All daemons write to the file "log".
func (r *rig) start(format string, args ...any) *exec.Cmd {
	log, err := os.OpenFile("log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	r.must(err)
	defer log.Close()
	c := r.command(r.Context(), format, args...)
	c.Stderr = log
	r.must(c.Start())
	r.Cleanup(func() { c.Wait() })
	return c
}

func (r *rig) await(what string, ok func() bool) {
	r.Helper()
	for began := time.Now(); !ok(); <-time.After(min(10*time.Millisecond+time.Since(began)/50, time.Second)) {
		if time.Since(began) > patience {
			log, _ := os.ReadFile("log")
			r.Fatalf("timed out: %s\n%s", what, log[max(0, len(log)-3000):])
		}
	}
}

// freePort stays low: SeaweedFS also listens 10000 above each of its ports.
func freePort() int {
	for {
		port := 11000 + mathrand.N(9000)
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			l.Close()
			return port
		}
	}
}

// weed starts SeaweedFS. It returns the process, the filer's address and a runner for its shell.
func (r *rig) weed(flags string) (server *exec.Cmd, filer string, shell func(string)) {
	master, port := freePort(), freePort()
	r.must(os.Mkdir("weed", 0o700))
	server = r.start("weed -logtostderr server -dir=weed -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=512 -volume.max=50 "+
		"-master.port=%d -volume.port=%d -filer -filer.port=%d %s", master, freePort(), port, flags)
	filer = fmt.Sprint("127.0.0.1:", port)
	r.await("the filer", func() bool { _, err := http.Head("http://" + filer); return err == nil })
	return server, filer, func(line string) {
		c := r.command(r.Context(), "weed shell -master=127.0.0.1:%d -filer=%s", master, filer)
		c.Stdin = strings.NewReader(line + "\n")
		if out, err := c.CombinedOutput(); err != nil || bytes.Contains(out, []byte("error")) {
			r.Fatalf("%s: %s %v", line, out, err)
		}
	}
}

// server starts an S3 server with the bucket "pot", and returns a proxy for it.
func (r *rig) server(program string) http.Handler {
	port := freePort()
	if program == "weed" {
		_, _, shell := r.weed(fmt.Sprint("-s3 -s3.port.iceberg=0 -s3.port=", port))
		shell("s3.bucket.create -name pot")
	} else {
		r.must(os.MkdirAll("s3/pot", 0o700))
		r.start("versitygw --quiet --access %s --secret %s --port 127.0.0.1:%d posix s3", keys.AccessKey, keys.SecretKey, port)
	}
	at := &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", port)}
	client := bucket.New(bucket.Location{Bucket: "pot", Endpoint: at.String()}, keys, bucket.Options{})
	r.await(program, func() bool { return client.Probe(r.Context(), "ready") == nil })
	proxy := httputil.NewSingleHostReverseProxy(at)
	proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	return proxy
}

// colony starts machines, and later ones that a test starts itself.
func (r *rig) colony(machines, later int, memory string) []*localcluster.Machine {
	return localcluster.Start(r, localcluster.Options{Program: r.program, Machines: machines + later, Later: later,
		Capacity: "1GiB", Memory: memory, MountFlags: []string{"--once"}}).Machines
}

// mountPoint makes a directory that is unmounted when the test ends.
func (r *rig) mountPoint(name string) string {
	path := filepath.Join(r.dir, name)
	r.must(os.MkdirAll(path, 0o755))
	r.Cleanup(func() { syscall.Unmount(path, syscall.MNT_DETACH) })
	return path
}

// mount mounts a machine that has just started.
func (r *rig) mount(m *localcluster.Machine) {
	r.awaitOutput("leader", "honeyant node ls --dir "+m.Dir)
	m.OK("mount", "--once", m.Mount)
}

func (r *rig) awaitOutput(text, command string) {
	r.Helper()
	r.await(text, func() bool { out, _ := r.try("%s", command); return strings.Contains(out, text) })
}

func random(n int) []byte {
	data := make([]byte, n)
	rand.Read(data)
	return data
}

func writeSynced(path string, data []byte) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}
