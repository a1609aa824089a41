package localcluster_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

var sick = localcluster.Options{Machines: 1, Namespaces: true, DiskMiB: 768}

type remains struct {
	Dir  string
	Pids []int
}

// A test that is killed while a machine is paused on a frozen disk leaves nothing behind.
func TestNothingOutlivesAKilledTest(t *testing.T) {
	const childEnv, limit = "HONEYANT_TEST_CHILD", time.Minute
	if os.Getenv(childEnv) != "" {
		m := localcluster.Start(t, sick).Machines[0]
		m.HangDisk(true)
		stuck := m.Spawn(m.Command(t.Context(), "touch", m.Disk+"/stuck"), os.DevNull)
		m.Colony.Until(limit, "the program to enter the machine", func() bool { return slices.Contains(m.Pids(), stuck.Pid()) })
		m.Pause(true)
		json.NewEncoder(os.Stdout).Encode(remains{m.Colony.Dir, m.Pids()})
		time.Sleep(limit)
		return
	}
	if err := sick.Check(); err != nil || testing.Short() {
		t.Skip("not with -short; ", err)
	}
	child := exec.Command(os.Args[0], "-test.run="+t.Name())
	child.Env = append(os.Environ(), childEnv+"=yes")
	out, err := child.StdoutPipe()
	if err != nil || child.Start() != nil {
		t.Fatal("the child does not start: ", err)
	}
	line, _ := bufio.NewReader(out).ReadBytes('\n')
	child.Process.Kill()
	child.Wait()
	var r remains
	if err := json.Unmarshal(line, &r); err != nil || len(r.Pids) < 3 {
		t.Fatalf("want a daemon, a holder and a program, got %q", line)
	}
	for began := time.Now(); r.left() != ""; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > limit {
			t.Fatal("left behind: ", r.left())
		}
	}
}

func TestLoseUnsynced(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := localcluster.New(t, sick)
	m := c.Machines[0]
	synced, unsynced := filepath.Join(m.Disk, "synced"), filepath.Join(m.Disk, "unsynced")
	c.Must(os.WriteFile(synced, []byte("data"), 0o600))
	c.Must(localcluster.Run("sync", synced, m.Disk))
	c.Must(os.WriteFile(unsynced, []byte("data"), 0o600))
	m.LoseUnsynced()
	if got, err := os.ReadFile(synced); string(got) != "data" {
		t.Errorf("the synced file has %q, %v", got, err)
	}
	if got, _ := os.ReadFile(unsynced); string(got) == "data" {
		t.Error("the unsynced file is whole")
	}
}

// A refused connection takes one round trip.
func TestDelay(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	const roundTrip = 300 * time.Millisecond
	c := localcluster.New(t, localcluster.Options{Machines: 2, Namespaces: true, NoMounts: true, Program: "unused"})
	knock := "exec 3<>/dev/tcp/" + strings.Replace(c.Machines[1].Address, ":", "/", 1)
	for _, least := range []time.Duration{0, roundTrip} {
		c.Delay(least)
		began := time.Now()
		out, _ := c.Machines[0].Command(t.Context(), "env", "LC_ALL=C", "bash", "-c", knock).CombinedOutput()
		if took := time.Since(began); took < least || !strings.Contains(string(out), "refused") {
			t.Errorf("with a round trip of %s, the answer after %s is %q", least, took, out)
		}
	}
}

func (r remains) left() string {
	paths, _ := filepath.Glob("/run/netns/" + filepath.Base(r.Dir) + "-*")
	if _, err := os.Stat(r.Dir); err == nil {
		paths = append(paths, r.Dir)
	}
	for _, pid := range r.Pids {
		if program, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); err == nil {
			paths = append(paths, program)
		}
	}
	return strings.Join(paths, " ")
}
