package upgrade_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/provision/localcluster"
)

type machine = localcluster.Machine

// patience bounds each wait: the machine that runs the tests may be busy.
const patience = 2 * time.Minute

// builds is the directory for the program of this tree.
var builds string

func TestMain(m *testing.M) {
	if name := os.Getenv(userEnv); name != "" {
		os.Exit(actUser(name))
	}
	var err error
	if builds, err = os.MkdirTemp("", "honeyant-upgrade-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(builds)
	m.Run()
}

var build = sync.OnceValues(func() (string, error) {
	if program := os.Getenv(localcluster.ProgramEnv); program != "" {
		return program, nil
	}
	return localcluster.Build(builds)
})

// present returns the program of this tree.
func present(t *testing.T) string {
	t.Helper()
	program, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// until asks again and again, and fails with the last answer.
func until(m *machine, what string, holds func() error) {
	m.Colony.T.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		err := holds()
		if err == nil {
			return
		}
		if time.Now().After(deadline) || !m.Running() {
			m.Colony.T.Fatalf("%s waits in vain until %s: %v", m.Name, what, err)
		}
	}
}

// agree waits until a comparison has found all replicas of the metadata equal. None may have been
// replaced on the way.
func agree(c *localcluster.Colony) {
	c.T.Helper()
	one := c.Machines[0]
	until(one, "all replicas agree", func() error {
		var report api.FsckReport
		_, err := one.Ask(patience, &report, "fsck")
		if len(report.Agreeing) < min(len(c.Machines), 3) {
			return fmt.Errorf("fsck says %+v, %v", report, err)
		}
		return nil
	})
	for _, m := range c.Machines {
		odd, _ := filepath.Glob(filepath.Join(m.Dir, "meta.odd-*"))
		if len(odd) > 0 {
			c.T.Errorf("the metadata of %s differed: %s", m.Name, odd)
		}
	}
}

// whole waits until all machines are up, and nothing has to be copied.
func whole(m *machine) api.Status {
	m.Colony.T.Helper()
	return m.Colony.Await(m, localcluster.HasSpare, 3)
}

// hangUp ends the daemon so that its mounts wait for the next one.
func hangUp(m *machine) {
	m.Signal(syscall.SIGHUP)
	if !m.Exited(patience) {
		m.Colony.T.Fatalf("the daemon of %s does not end", m.Name)
	}
}

func level(m *machine) wire.Level {
	m.Colony.T.Helper()
	var r api.UpgradeReply
	m.JSON(&r, "upgrade")
	return wire.Level(r.Level)
}

// finish waits until the newest formats are in force.
func finish(m *machine) {
	m.Colony.T.Helper()
	m.OK("upgrade", "--finish")
	until(m, "all formats are used", func() error {
		if now, said := level(m), m.OK("upgrade").Out; now != wire.Newest || !strings.Contains(said, "nothing to do") {
			return fmt.Errorf("level %d: %s", now, said)
		}
		return nil
	})
}

// catchUp waits until a machine has applied all metadata that another one has now.
func catchUp(m, other *machine) {
	m.Colony.T.Helper()
	want, err := applied(other)
	m.Colony.Must(err)
	until(m, "it has the metadata", func() error {
		got, err := applied(m)
		if err == nil && got < want {
			err = fmt.Errorf("applied %d of %d", got, want)
		}
		return err
	})
}

// applied is how far the machine has applied the log of the metadata, by its metrics.
func applied(m *machine) (index uint64, err error) {
	socket := filepath.Join(m.Dir, api.SocketName)
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
	r, err := (&http.Client{Transport: transport, Timeout: 10 * time.Second}).Get("http://honeyant/metrics")
	if err != nil {
		return 0, err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return 0, err
	}
	const metric = "honeyant_raft_applied_index "
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, metric); ok {
			return strconv.ParseUint(strings.TrimSpace(value), 10, 64)
		}
	}
	return 0, fmt.Errorf("%s tells no %s", m.Name, metric)
}
