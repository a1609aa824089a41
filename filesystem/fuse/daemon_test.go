package fuse_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

const (
	serveEnv  = "HONEYANT_FUSE_SERVE"
	insideEnv = "HONEYANT_FUSE_INSIDE" // see TestMain
	// Mounts are as users have them, with leases, a journal, and a kernel that keeps names and
	// attributes. These are for tests that want something else, given to serve or to a whole run:
	// every request reaches the daemon (uncached), and every operation the leader (noLeases); one
	// volume at all paths; Options.Calm.
	uncachedEnv  = "HONEYANT_FUSE_UNCACHED"
	noLeasesEnv  = "HONEYANT_FUSE_NO_LEASES"
	oneEnv       = "HONEYANT_FUSE_ONE_VOLUME"
	calmEnv      = "HONEYANT_FUSE_CALM"
	allowEnv     = "HONEYANT_FUSE_ALLOW"      // setuid programs and devices
	plainRootEnv = "HONEYANT_FUSE_PLAIN_ROOT" // as version 0.8.0 mounts
	inflightEnv  = "HONEYANT_FUSE_INFLIGHT"   // MountOptions.MaxInflight
)

const (
	uncached = uncachedEnv + "=1"
	noLeases = noLeasesEnv + "=1"
	one      = oneEnv + "=1"
	ownPIDs  = "HONEYANT_FUSE_OWN_PIDS=1" // as in a container: the daemon sees none of the test's threads
	notCalm  = calmEnv + "=-1ns"          // the kernel keeps at once what has just changed
)

// Tests change their threads for good, and rely on Go to end them. It cannot end the first thread,
// which /proc/self shows. A lock in init keeps that thread for TestMain. The daemon of the tests
// uses it as the real one does.
func init() {
	if os.Getenv(serveEnv) == "" {
		runtime.LockOSThread()
	}
}

// TestMain runs the tests in a mount namespace of their own. Otherwise any other test that makes
// one would copy their mounts, and keep them alive.
func TestMain(m *testing.M) {
	if os.Geteuid() != 0 || os.Getenv(insideEnv) != "" {
		os.Exit(m.Run())
	}
	inside := exec.Command(os.Args[0], os.Args[1:]...)
	inside.Env, inside.Stdout, inside.Stderr = append(os.Environ(), insideEnv+"=1"), os.Stdout, os.Stderr
	inside.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if inside.Start() != nil { // no right to
		os.Exit(m.Run())
	}
	_ = inside.Wait() // it has said why it failed
	os.Exit(inside.ProcessState.ExitCode())
}

// TestServe is no test: the process that runs it is the daemon of the others, with one volume
// mounted at each path, because a mount must not be used from the process that serves it.
func TestServe(t *testing.T) {
	paths := os.Getenv(serveEnv)
	if paths == "" {
		t.Skip("run by the other tests")
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	cluster := vfstest.NewCluster(t, 3, 16<<30)
	var file []*fuse.FS
	var volumes []*vfs.Volume
	var sessions []*vfstest.Leased
	leased := os.Getenv(noLeasesEnv) == ""
	calm, _ := time.ParseDuration(os.Getenv(calmEnv))   // unset: the default
	inflight, _ := strconv.Atoi(os.Getenv(inflightEnv)) // likewise
	allow := fuse.Allow{SetUID: os.Getenv(allowEnv) != "", Devices: os.Getenv(allowEnv) != ""}
	var away atomic.Bool // the second volume cannot reach the leader
	var v *vfs.Volume
	for _, path := range strings.Split(paths, ":") {
		change := func(o *vfs.Options) {
			o.Deadline, o.Log = 5*time.Second, log
			o.Map = func() *honeyant.Map {
				m := cluster.Map()
				m.FeatureLevel = uint32(wire.Newest)
				return m
			}
		}
		switch {
		case os.Getenv(oneEnv) != "" && v != nil:
		case leased:
			s := cluster.NewLeased(t, func(o *metaclient.Options) {
				o.Level = func() wire.Level { return wire.Newest }
				local, mine := o.Local, len(file) == 1
				o.Local = func() (*meta.Leader, bool) {
					if mine && away.Load() {
						return nil, false
					}
					return local()
				}
			})
			v = cluster.Open(t, func(o *vfs.Options) { change(o); o.Meta = s })
			volumes, sessions = append(volumes, v), append(sessions, s)
		default:
			v = cluster.Open(t, change)
		}
		fs := fuse.New(v, fuse.Options{Incarnation: 1, Deadline: 10 * time.Second, Log: log, KernelCache: leased && os.Getenv(uncachedEnv) == "", LazyMtime: os.Getenv(lazyMtimeEnv) != "", Calm: calm})
		m, err := fuse.NewMount(t.Context(), fs, path, fuse.MountOptions{Allow: allow, InnerRoot: os.Getenv(plainRootEnv) == "", MaxInflight: inflight, Log: log, Debug: os.Getenv("HONEYANT_FUSE_DEBUG") != ""})
		if err != nil {
			fmt.Println("FAILED", err)
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := m.Close(); err != nil {
				t.Error(err)
			}
		})
		file = append(file, fs)
	}
	fmt.Println("READY")
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		switch in.Text() {
		case "requests":
			all := map[string]uint64{}
			for _, fs := range file {
				for op, n := range fs.Requests() {
					all[op] += n
				}
			}
			raw, _ := json.Marshal(all)
			fmt.Println(string(raw))
		case "away", "back":
			away.Store(in.Text() == "away")
			fmt.Println("OK")
		case "kept":
			var all []fuse.KeptStats
			for _, fs := range file {
				all = append(all, fs.Kept())
			}
			fmt.Printf("%+v\n", all)
		case "local": // how many operations were carried out under exclusive leases, and how many by the leader
			var local, asked uint64
			for i, v := range volumes {
				local, asked = local+v.Stats().Journal.Local, asked+uint64(sessions[i].All())
			}
			fmt.Println(local, asked)
		case "cut":
			cluster.CutQuorum(true)
			fmt.Println("OK")
		case "heal":
			cluster.CutQuorum(false)
			fmt.Println("OK")
		case "snapshot":
			fmt.Println(snapshotOf(t, cluster))
		case "open": // on the first volume
			fmt.Println(volumes[0].Stats().OpenFiles)
		case "loop":
			fmt.Println(ownLoopRuns())
		case "inuse":
			files, dirs, requests := file[0].InUse()
			fmt.Println(files, dirs, requests)
		}
	}
}

// daemon is the process that serves the mounts of a test.
type daemon struct {
	t     testing.TB
	cmd   *exec.Cmd
	in    io.WriteCloser
	out   *bufio.Reader
	paths []string
	user  *syscall.Credential // nil: root
}

// needFuse skips where mounting is impossible.
func needFuse(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root to mount")
	}
	if f, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0); err != nil {
		t.Skip("needs FUSE: ", err)
	} else {
		_ = f.Close() // only asked whether it is there
	}
}

// serve mounts n volumes of one cluster.
func serve(t testing.TB, n int, env ...string) *daemon {
	t.Helper()
	needFuse(t)
	top, err := os.MkdirTemp("", "honeyant-fuse-")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(top, 0o755); err != nil {
		t.Fatal(err)
	}
	d := &daemon{t: t}
	for i := range n {
		p := filepath.Join(top, fmt.Sprintf("m%d", i+1))
		if err := os.Mkdir(p, 0o755); err != nil {
			t.Fatal(err)
		}
		d.paths = append(d.paths, p)
	}
	d.start(env...)
	t.Cleanup(func() {
		d.stop()
		for _, p := range d.paths {
			_ = fuse.Unmount(context.Background(), p) // normally gone
		}
		if err := os.RemoveAll(top); err != nil {
			t.Error(err)
		}
	})
	return d
}

func (d *daemon) start(env ...string) {
	d.t.Helper()
	d.cmd = exec.Command(os.Args[0], "-test.run=^TestServe$", "-test.timeout=20m")
	d.cmd.Env = append(append(os.Environ(), env...), serveEnv+"="+strings.Join(d.paths, ":"))
	d.cmd.Stderr = os.Stderr
	if slices.Contains(env, ownPIDs) {
		d.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	}
	if d.user != nil { // who may not enter the directory of the test's program
		d.cmd.Path, d.cmd.Dir, d.cmd.SysProcAttr = "/proc/self/exe", "/", &syscall.SysProcAttr{Credential: d.user}
	}
	in, err := d.cmd.StdinPipe()
	if err != nil {
		d.t.Fatal(err)
	}
	out, err := d.cmd.StdoutPipe()
	if err != nil {
		d.t.Fatal(err)
	}
	if err := d.cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	d.in, d.out = in, bufio.NewReader(out)
	if line := d.line(); line != "READY" {
		d.t.Fatalf("daemon: %s", line)
	}
}

func (d *daemon) line() string {
	d.t.Helper()
	for {
		s, err := d.out.ReadString('\n')
		if err != nil {
			d.t.Fatalf("daemon: %v (%s)", err, s)
		}
		if s = strings.TrimSpace(s); !strings.HasPrefix(s, "===") && s != "" {
			return s
		}
	}
}

func (d *daemon) ask(command string) string {
	d.t.Helper()
	if _, err := io.WriteString(d.in, command+"\n"); err != nil {
		d.t.Fatal(err)
	}
	return d.line()
}

// stop ends the daemon the orderly way; harmless twice.
func (d *daemon) stop() {
	if d.cmd == nil {
		return
	}
	_ = d.in.Close() // the daemon sees the end of its input
	done := make(chan error, 1)
	var said []byte
	go func() {
		said, _ = io.ReadAll(d.out) // what it has against the way it ends; read before Wait closes it
		done <- d.cmd.Wait()
	}()
	select {
	case err := <-done:
		if err != nil {
			d.t.Errorf("daemon: %v: %s", err, said)
		}
	case <-time.After(60 * time.Second):
		_ = d.cmd.Process.Kill() // it is reported below
		d.t.Error("the daemon did not end within 60 s")
	}
	d.cmd = nil
}

// kill ends it as a crash would.
func (d *daemon) kill() {
	_ = d.cmd.Process.Kill() // may have ended
	_ = d.cmd.Wait()         // killed: not a success
	d.cmd = nil
}

// requests counts what fn makes the kernel ask.
func (d *daemon) requests(fn func()) map[string]int {
	d.t.Helper()
	count := func() map[string]int {
		m := map[string]int{}
		if err := json.Unmarshal([]byte(d.ask("requests")), &m); err != nil {
			d.t.Fatal(err)
		}
		return m
	}
	before := count()
	fn()
	after := count()
	for op := range after {
		after[op] -= before[op]
		if after[op] == 0 {
			delete(after, op)
		}
	}
	return after
}
