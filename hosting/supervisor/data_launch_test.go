package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
)

func TestMain(m *testing.M) {
	var err error
	switch os.Args[len(os.Args)-1] {
	case failover.GuardArgument:
		err = failover.GuardMain()
	case LaunchArgument:
		if err = isolationtest.JoinSlice(); err == nil {
			err = Launch(context.Background(), func(text string) { fmt.Println(text) })
		}
	default:
		os.Exit(m.Run())
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// serveRegistry plays the daemon, which Launch asks from a process of its own.
func serveRegistry(t *testing.T, colony registry.Client) (stop func() error) {
	methods := api.Methods{
		string(registry.GetMethod):  passTo[registry.Query](colony, string(registry.GetMethod)),
		string(registry.ListMethod): passTo[registry.Query](colony, string(registry.ListMethod)),
		string(registry.PutMethod):  passTo[registry.Change](colony, string(registry.PutMethod)),
	}
	server, err := api.Listen(isolationtest.NodeDir, methods, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return server.Close
}

func passTo[P any](colony registry.Client, method string) api.Method {
	return api.Typed(func(ctx context.Context, params P) (answer json.RawMessage, err error) {
		err = colony.Call(ctx, method, params, &answer)
		return answer, err
	})
}

// launchProbe starts the application's directory as a runner does, and returns how the probe runs.
func launchProbe(t *testing.T, colony registry.Client, machine string, release spec.Release, lowPort bool) string {
	t.Helper()
	defer serveRegistry(t, colony)()
	path := spec.AppDir(isolationtest.App)
	command := []string{"/bin/sh", "-c", isolationtest.Probe}
	k := &DataWatch{Service: Service{Call: colony.Call, Say: func(text string) { t.Log(text) }, Path: path, Dir: isolationtest.Mount + path,
		NodeDir: isolationtest.NodeDir, Self: spec.DataMachine{ID: machine, Name: machine}, Command: command, Release: release}}
	lock, err := failover.TakeLock(t.Context(), t.TempDir()+"/lock", nil)
	if err := errors.Join(err, k.refresh(t.Context())); err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	user := &syscall.Credential{Uid: isolationtest.User, Gid: isolationtest.User, Groups: []uint32{isolationtest.User}}
	p, err := k.Start(1, failover.GuardSpec{Path: command[0], Args: command, Dir: k.Dir, User: user, LowPort: lowPort,
		StopSignal: syscall.SIGTERM, StopTimeout: time.Minute}, lock, time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		p.Kill()
		<-p.Ended()
	}()
	return isolationtest.Seen(t)
}

func TestACommandHasItsUserAndItsIsolationAlsoAfterAMove(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	colony, release := isolationtest.Deploy(t, spec.CommandApp)
	for _, machine := range []string{"n1", "n2"} {
		if got := launchProbe(t, colony, machine, release, false); got != isolationtest.Isolated {
			t.Errorf("on %s: %s", machine, got)
		}
	}
	for _, lowPort := range []bool{false, true} {
		if got := launchProbe(t, colony, "n2", spec.Release{}, lowPort); !strings.HasPrefix(got, "user=70001 groups=70001 score=") {
			t.Errorf("a plain service, with a low port %t: %s", lowPort, got)
		}
	}
}

// recoveringDatabase plays a PostgreSQL that refuses two logins before it asks for a password.
func recoveringDatabase(t *testing.T) (_ *spec.AppDatabase, recovered *atomic.Bool) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	recovered = new(atomic.Bool)
	go func() {
		for refused := 0; ; refused++ {
			c, err := l.Accept()
			if err != nil {
				return
			}
			answer := "E"
			if refused >= 2 {
				answer = "R"
				recovered.Store(true)
			}
			_, _ = c.Read(make([]byte, 100))
			_, _ = c.Write([]byte(answer))
			c.Close()
		}
	}()
	return &spec.AppDatabase{Recipe: "postgres", Address: l.Addr().String()}, recovered
}

func TestACommandStartsOnlyWhenItsDatabaseAnswers(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	colony, release := isolationtest.Deploy(t, spec.CommandApp)
	db, recovered := recoveringDatabase(t)
	if _, err := spec.UpdateApp(t.Context(), colony, isolationtest.App, func(a *spec.App) { a.Database = db }); err != nil {
		t.Fatal(err)
	}
	launchProbe(t, colony, "n1", release, false)
	if !recovered.Load() {
		t.Error("the command has run before its database took a login")
	}
}

func TestAMigrationHasTheApplicationsUserAndIsolation(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	for _, kind := range []spec.AppKind{spec.CommandApp, spec.PHPApp} {
		colony, release := isolationtest.Deploy(t, kind)
		release.Paused = true
		if got := launchProbe(t, colony, "n1", release, false); got != isolationtest.Isolated {
			t.Errorf("%s: %s", kind, got)
		}
	}
}
