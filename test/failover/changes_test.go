package failover_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

func TestAServiceIsChangedRestartedAndRestored(t *testing.T) {
	if testing.Short() {
		t.Skip("run by make suite NAME=mounts")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 1})
	m := c.Machines[0]
	dir := m.Mount + "/app"
	c.Must(os.Mkdir(dir, 0o755))
	c.Must(os.WriteFile(dir+"/code", []byte("one"), 0o644))
	m.OK("snapshot", "create", dir, "--name", "monday")
	c.Must(spec.AllowedRoles{Services: true}.Save(m.Dir))
	c.Must(api.NewClient(m.Dir).Call(t.Context(), "hosting.consent", nil, nil))
	const supervisor = `while :; do "$@"; sleep 0.5; done`
	m.Spawn(m.Command(context.Background(), "sh", "-c", supervisor, "sh", m.Program, "--dir", m.Dir, "service", "run", dir), m.Log)
	add := func(script string) []string {
		return []string{"service", "add", dir, "--user", "root", "--timeout", "5m", "--", "sh", "-c", script}
	}
	runs := func(code string) bool {
		text, _ := os.ReadFile(dir + "/running")
		return string(text) == code
	}
	says := func(code int, want, running string, args ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), deadline)
		defer cancel()
		cmd := m.Command(ctx, m.Program, append([]string{"--dir", m.Dir}, args...)...)
		out, err := cmd.CombinedOutput()
		said := strings.Join(strings.Fields(string(out)), " ")
		t.Log(said)
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(said, want) || !runs(running) {
			t.Fatalf("%q: %v; want %q, and that %q runs", args, err, want, running)
		}
	}
	good := add("cat code >running; exec sleep 9999")
	says(0, "runs on", "one", good...)
	c.Must(os.WriteFile(dir+"/code", []byte("two"), 0o644))
	says(0, "service restart", "one", good...)
	export, err := os.Create(dir + "/export") // as by a job
	c.Must(err)
	says(0, "has restarted", "two", "service", "restart", dir)
	_, err = export.WriteString("after the restart")
	c.Must(errors.Join(err, export.Sync(), export.Close()))

	lost := m.Spawn(m.Command(context.Background(), m.Program, append([]string{"--dir", m.Dir}, add("printf bad >running; exit 1")...)...), m.Log)
	c.Until(deadline, "the bad change", func() bool { return runs("bad") })
	lost.Signal(syscall.SIGKILL)
	c.Until(2*deadline, "the earlier command", func() bool { return runs("two") })
	s, err := m.Status()
	if !strings.Contains(strings.Join(s.Summary, " "), "A change of the service in /app was taken back.") {
		t.Errorf("status: %q, %v", s.Summary, err)
	}

	says(2, "--yes` stops and starts", "two", "restore", dir+"/code@monday")
	says(0, "It runs again.", "one", "restore", dir+"@monday", "--yes")

	c.Must(os.WriteFile(dir+"/code", []byte("three"), 0o644))
	says(0, "has restarted", "three", "service", "restart", dir)
	lost = m.Spawn(m.Command(context.Background(), m.Program, "--dir", m.Dir, "restore", dir+"@monday", "--yes"), m.Log)
	c.Until(deadline, "the restore's record", func() bool {
		p, _ := controller.OpenProcedure(t.Context(), api.NewClient(m.Dir).Call, "/app")
		return p != nil
	})
	lost.Signal(syscall.SIGKILL)
	c.Until(2*deadline, "the restore without its command", func() bool { return runs("one") })
	c.Until(deadline, "the end of that restore", func() bool {
		p, err := controller.OpenProcedure(t.Context(), api.NewClient(m.Dir).Call, "/app")
		return p == nil && err == nil
	})

	c.Must(config.WriteFile(dir+"/late", []byte("in no snapshot"), 0o644))
	c.Must(errors.Join(os.Remove(dir+"/late"), config.SyncDir(dir)))
	says(0, "from the trash", "one", "restore", dir+"/late@now", "--yes")
}
