package build

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
	"github.com/honeyant/honeyant/internal/fsutil"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == Argument {
		code, err := Enter()
		if err != nil {
			panic(err)
		}
		syscall.Exit(code) // os.Exit would wait a second for the race detector
	}
	os.Exit(m.Run())
}

var (
	machine = Machine{NodeDir: isolationtest.NodeDir, Mounts: []string{isolationtest.Mount}}
	shop    = &spec.App{Name: isolationtest.App, UID: isolationtest.User}
)

const liveDir = isolationtest.Mount + "/apps/shop"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, say func(string)) *Workspace {
	t.Helper()
	must(t, os.MkdirAll(liveDir, 0o700))
	must(t, os.Chown(liveDir, isolationtest.User, isolationtest.User))
	w, err := machine.Open(t.Context(), shop, say)
	must(t, err)
	return w
}

func output(t *testing.T, line string) string {
	t.Helper()
	var said []string
	w := open(t, func(text string) { said = append(said, strings.TrimSpace(text)) })
	err := w.Run(t.Context(), line, map[string]string{"TOKEN": "secret"})
	must(t, w.Close())
	if err != nil {
		t.Fatal(err, said)
	}
	return strings.Join(said, "\n")
}

func TestABuildRunsAsTheApplicationAndApartFromIt(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	t.Setenv("OF_ROOT", "leak")
	must(t, os.MkdirAll(liveDir, 0o700))
	must(t, os.WriteFile(liveDir+"/orders", []byte("live"), 0o666))
	const probe = `echo $(id -u) $(id -G) $(cat /proc/self/oom_score_adj) $(pwd -P) $TOKEN$OF_ROOT $(ls) $(cat /tmp/whose 2>/dev/null) $PPID >/dev/stderr
		echo spoilt >` + liveDir + `/orders; echo kept >~/download`
	if got, want := output(t, probe), "70001 70001 1000 "+liveDir+" secret 1"; got != want {
		t.Errorf("the build sees %q, want %q", got, want)
	}
	if text, _ := os.ReadFile(liveDir + "/orders"); string(text) != "live" {
		t.Errorf("the live file has %q", text)
	}
	if got := output(t, "cat ~/download; ls"); got != "kept" {
		t.Errorf("the next build sees %q", got)
	}
	if info, err := os.Stat(machine.dir()); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("other users can enter the builds: %v, %v", info, err)
	}
}

func TestOnlyPlainFilesAndLinksAreCollected(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	w := open(t, func(text string) { t.Log(text) })
	defer w.Close()
	const line = `: >tool; chmod 4755 tool; mkfifo pipe; ln -s /etc outside; mkdir -p public __pycache__ .release; ln -s "$PWD/tool" public/tool`
	must(t, w.Run(t.Context(), line, nil))
	all := func(string) bool { return true }
	got, err := w.Collect(t.Context(), all)
	must(t, err)
	empty, _, _ := manifest.Digest(strings.NewReader(""))
	want := []manifest.Entry{
		{Path: "outside", Target: "/etc"}, {Path: "public", Mode: 0o755}, {Path: "public/tool", Target: "../tool"}, {Path: "tool", Mode: 0o755, Sum: empty},
	}
	if !slices.Equal(got, want) {
		t.Errorf("collected %v, want %v", got, want)
	}
	for _, name := range []string{"outside/passwd", "pipe"} {
		if _, err := w.Open(name); err == nil {
			t.Errorf("%s can be opened", name)
		}
	}
	must(t, w.Run(t.Context(), "ln -s ~/python python", nil))
	if _, err := w.Collect(t.Context(), all); err == nil || !strings.Contains(err.Error(), "$HOME") {
		t.Errorf("a link into the cache: %v", err)
	}
}

func TestNoProcessOutlivesItsBuild(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	const held = "/mnt/.cache/held"
	const daemon = "exec 3<>" + held + fsutil.LockSuffix + "; flock 3 || exit 9; setsid sleep 600 & echo started; "
	for _, c := range []struct{ end, line, want string }{
		{"exit", "true", "<nil>"},
		{"deadline", "sleep 600", "has not ended within"},
		{"interrupt", "sleep 600", "cut off"},
		{"person", "sleep 600", "cut off"},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		w := open(t, func(string) {
			if c.end == "interrupt" {
				interrupt()
			}
		})
		w.machine.IsAbandoned = func() bool { return c.end == "person" }
		if c.end == "deadline" {
			w.deadline = time.Millisecond
		}
		if err := w.Run(ctx, daemon+c.line, nil); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %s", c.end, err, c.want)
		}
		interrupt()
		must(t, w.Close())
		unlock, err := fsutil.TakeLock(ctx, held)
		if err != nil {
			t.Fatalf("%s: a process still holds its lock: %v", c.end, err)
		}
		unlock()
	}
}

func TestABuildThatFillsTheDiskFailsAndGivesItBack(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	must(t, os.MkdirAll(machine.dir(), 0o700))
	must(t, syscall.Mount("tmpfs", machine.dir(), "tmpfs", 0, "size=1m,mode=700"))
	for _, line := range []string{"cat /dev/zero >large; true", "cat /dev/zero >~/large", "cat /dev/zero >/tmp/large; sleep 600"} {
		w := open(t, func(string) {})
		if err := w.Run(t.Context(), line, nil); !strings.Contains(fmt.Sprint(err), "would fill the disk") {
			t.Errorf("%s: %v", line, err)
		}
		must(t, w.Close())
		if got := output(t, "echo room >file; cat file"); got != "room" {
			t.Errorf("after %s, the next build says %q", line, got)
		}
	}
}

func TestSweepRemovesOnlyWhatNobodyNeeds(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	colony := registrytest.New()
	record, _ := json.Marshal(shop)
	must(t, colony.Put(t.Context(), spec.AppKey(shop.Name), record))
	w := open(t, nil)
	namesake := machine.caches() + "/shop.70000"
	must(t, os.Mkdir(namesake, 0o700))
	expect := func(want map[string]bool) {
		t.Helper()
		must(t, machine.sweep(t.Context(), colony))
		for dir, stays := range want {
			if _, err := os.Stat(dir); stays != (err == nil) {
				t.Errorf("%s should stay: %t, but %v", dir, stays, err)
			}
		}
	}
	expect(map[string]bool{w.dir: true, w.cache: true, namesake: false})
	w.unlock() // as if its command were killed
	expect(map[string]bool{w.dir: false, w.cache: true})
	must(t, colony.Put(t.Context(), spec.AppKey(shop.Name), nil))
	expect(map[string]bool{w.cache: false})
}

func TestABuildNeedsTheMachinesConsent(t *testing.T) {
	m := Machine{NodeDir: t.TempDir()}
	must(t, spec.AllowedRoles{Sites: true}.Save(m.NodeDir))
	if _, err := m.Open(t.Context(), shop, nil); err == nil || !strings.Contains(err.Error(), "node allow services") {
		t.Error(err)
	}
}
