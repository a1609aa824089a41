//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/cloud"
	"github.com/honeyant/honeyant/provision/cloud/cloudtest"
)

// sshd greets as OpenSSH does, and answers its port.
func sshd(t *testing.T) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(conn, "SSH-2.0-OpenSSH_9.6p1 Ubuntu-3ubuntu13\r\n")
			conn.Close()
		}
	}()
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	return port
}

func TestVMsThatDoNothingAreFlagged(t *testing.T) {
	alone(t)
	s := cloudtest.Lightsail(t)
	ago := func(days int) time.Time { return time.Now().Add(-time.Duration(days) * 24 * time.Hour) }
	idle := func(work, hours int) (list []float64) {
		for i := range work + hours {
			list = append(list, map[bool]float64{true: 60, false: 1}[i < work])
		}
		return list
	}
	s.Add(cloudtest.Instance{Name: "test-1", Region: "us-east-1", Plan: "nano_3_0", State: "running", Created: ago(3), Address: "203.0.113.9", Busy: idle(0, 72)})
	s.Add(cloudtest.Instance{Name: "web", Region: "eu-central-1", Plan: "micro_3_0", State: "running", Created: ago(90), Address: "203.0.113.8", Busy: idle(300, 0)})
	s.Add(cloudtest.Instance{Name: "off", Region: "eu-central-1", Plan: "nano_3_0", State: "stopped", Created: ago(73)})
	s.Add(cloudtest.Instance{Name: "theirs", Region: "us-east-1", Plan: "nano_3_0", State: "stopped", Created: ago(0), Tags: map[string]string{cloud.ColonyTag: "c0ffee"}})
	text, code := output(t, "vm", "ls", "--currency", "JPY")
	if code != command.Done {
		t.Fatalf("exit code %d", code)
	}
	// $5 a month are ¥746, three days of 730 hours a month ¥74
	for _, want := range []string{"idle 3 days, ¥74", "stopped but paid for, ¥1,791", "¥3,284 a month", "of another colony", "honeyant vm delete off test-1\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("lacks %q:\n%s", want, text)
		}
	}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "web") && strings.Contains(line, "idle") {
			t.Errorf("one at work is called idle: %s", line)
		}
	}
	text, _ = output(t, "vm", "ls", "--json", "--unit", "vm-month")
	var rows []struct {
		Forgotten bool
		IdleSecs  *float64 `json:"idle_seconds"`
	}
	if err := json.Unmarshal([]byte(text), &rows); err != nil || len(rows) != 4 || !rows[2].Forgotten || *rows[2].IdleSecs < 71*3600 || rows[1].Forgotten || rows[0].IdleSecs != nil {
		t.Errorf("%v: %s", err, text)
	}
}

func TestVMsAreRefusedBeforeTheyCost(t *testing.T) {
	dir := alone(t)
	t.Setenv("HOME", dir)
	s := cloudtest.Lightsail(t)
	s.Add(cloudtest.Instance{Name: "web", Region: "eu-central-1", Plan: "nano_3_0", State: "running", Created: time.Now()})
	for _, args := range [][]string{
		{"create"}, {"create", "--yes", "--plan", "mega"}, {"create", "--yes", "--count", "0"}, {"create", "--yes", "--name", "web"}, {"create", "--yes", "--name", "a b"},
		{"create", "--yes", "--join"}, {"create", "--yes", "--provider", "aol"}, {"create", "--yes", "--ssh-key", dir + "/none"}, {"create", "--yes", "--capacity", "lots"},
		{"delete", "web"}, {"delete", "none", "--yes"},
	} {
		if _, code := output(t, append([]string{"vm"}, args...)...); code != command.Refused {
			t.Errorf("vm %v: exit code %d", args, code)
		}
	}
	if all := s.Instances(); len(all) != 1 {
		t.Errorf("now there are %+v", all)
	}
}

// A machine that does not come up is named, with what it costs, and is not forgotten.
func TestAFailedVMIsNamed(t *testing.T) {
	t.Setenv("HOME", alone(t))
	s := cloudtest.DigitalOcean(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	s.Slow = 1000
	text, code := output(t, "vm", "create", "--provider", "digitalocean", "--region", "fra1", "--yes", "--wait", "200ms", "--json")
	var rows []struct {
		cloud.Made
		Error string
	}
	if err := json.Unmarshal([]byte(text), &rows); err != nil || code != command.Failed || len(rows) != 1 || !rows[0].Costs || rows[0].VM.Name != "ant-1" || !strings.Contains(rows[0].Error, "not within 200ms") {
		t.Errorf("exit code %d, %v: %s", code, err, text)
	}
}

// machineAt runs the script of a new machine on this one, as cloud-init would there: with
// directories of its own, and in place of systemd what starts the daemon.
func machineAt(t *testing.T, address string) func(i cloudtest.Instance) {
	root := t.TempDir()
	return func(i cloudtest.Instance) {
		for _, dir := range []string{"/bin", "/usr/local/bin", "/etc/systemd/system", "/var/log"} {
			if err := os.MkdirAll(root+dir, 0o755); err != nil {
				t.Error(err)
			}
		}
		if err := os.WriteFile(root+"/bin/systemctl", []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Error(err)
		}
		plain, err := exec.Command("sh", "-c", strings.TrimSuffix(i.Script, " | sh")).Output()
		if err != nil {
			t.Error(err)
		}
		script := string(plain)
		for _, dir := range []string{"/usr/local/bin", "/etc/", "/var/log"} {
			script = strings.ReplaceAll(script, dir, root+dir)
		}
		script = strings.Replace(script, "--advertise seen", "--advertise seen --capacity 64MiB --listen "+address, 1)
		environment := append(os.Environ(), "HONEYANT_TEST_PROGRAM=yes", "HONEYANT_DOCKER=off", "HONEYANT_DIR="+root+"/node", "PATH="+root+"/bin:"+os.Getenv("PATH"))
		setup, daemon := exec.Command("sh", "-c", script), exec.Command(root+"/usr/local/bin/honeyant", "serve")
		setup.Env, daemon.Env = environment, environment
		done := make(chan struct{})
		go func() {
			defer close(done)
			if err := setup.Run(); err != nil {
				text, _ := os.ReadFile(root + cloud.JoinLog)
				t.Errorf("the machine's script: %v\n%s", err, text)
			} else if err := daemon.Start(); err != nil {
				t.Error(err)
			}
		}()
		t.Cleanup(func() {
			if <-done; daemon.Process != nil {
				_ = daemon.Process.Kill()
				_ = daemon.Wait()
			}
		})
	}
}

// until waits for what comes by itself.
func until(t *testing.T, ok func() bool) {
	t.Helper()
	late := time.After(time.Minute)
	for !ok() {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-late:
			t.Fatal("it did not come")
		}
	}
}

// One command makes a machine that installs honeyant and joins by itself; another gives it back
// after the colony has what it held.
func TestAVMJoinsAndLeaves(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("there is no curl")
	}
	dir := alone(t)
	t.Setenv("HOME", dir)
	here, there := socket.FreeAddressFor(t, "127.0.0.1"), socket.FreeAddressFor(t, "127.0.0.1")
	if _, err := daemon.Init(t.Context(), daemon.NodeOptions{Dir: dir, Name: "first", Listen: here, Capacity: 64 << 20}); err != nil {
		t.Fatal(err)
	}
	n, err := daemon.Open(t.Context(), dir, daemon.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	until(t, func() bool {
		var s api.Status
		return api.NewClient(dir).Call(t.Context(), "status", nil, &s) == nil && s.Leader != "" && len(s.Nodes) == 1
	})
	s := cloudtest.Lightsail(t)
	s.Made = machineAt(t, there)

	if _, code := output(t, "vm", "create", "--join", "--yes"); code != command.Refused || len(s.Instances()) != 0 {
		t.Errorf("a colony at 127.0.0.1 cannot be reached from elsewhere: exit code %d", code)
	}
	_, port, _ := net.SplitHostPort(here)
	text, code := output(t, "vm", "create", "--join", "--yes", "--address", "localhost:"+port, "--ssh-port", sshd(t))
	if code != command.Done || !strings.Contains(text, "ant-1 is up after ") || !strings.Contains(text, "ssh ubuntu@127.0.0.1; it is n2 of the colony") || !strings.Contains(text, "joined ") {
		t.Fatalf("exit code %d: %s", code, text)
	}
	if ports := s.Instances()[0].Ports; !slices.Equal(ports, []int{7268, 80, 443}) {
		t.Errorf("ports open to the colony and to visitors: %v", ports)
	}
	until(t, func() bool {
		text, _ := output(t, "alerts", "--json")
		return strings.Contains(text, "lightsail/nano")
	})
	if text, _ := output(t, "vm", "ls"); !strings.Contains(text, " n2 ") || strings.Contains(text, "not in the colony") {
		t.Errorf("the list does not know the node:\n%s", text)
	}
	text, code = output(t, "vm", "delete", "ant-1", "--yes")
	if code != command.Done || !strings.Contains(text, "ant-1 is deleted") || len(s.Instances()) != 0 {
		t.Errorf("exit code %d, %d machines: %s", code, len(s.Instances()), text)
	}
	until(t, func() bool {
		var s api.Status
		return api.NewClient(dir).Call(t.Context(), "status", nil, &s) == nil && len(s.Nodes) == 1
	})
	if _, err := os.Stat(filepath.Join(dir, "vm-times.json")); err != nil {
		t.Error(err)
	}
}

// What may hold the last copy of something is not deleted, whatever is said.
func TestAVMOfAnotherColonyStays(t *testing.T) {
	dir := alone(t)
	s := cloudtest.Lightsail(t)
	s.Add(cloudtest.Instance{Name: "theirs", Region: "eu-central-1", Plan: "nano_3_0", State: "stopped", Created: time.Now(), Tags: map[string]string{cloud.ColonyTag: "c0ffee"}})
	s.Add(cloudtest.Instance{Name: "free", Region: "eu-central-1", Plan: "nano_3_0", State: "stopped", Created: time.Now()})
	if _, code := output(t, "vm", "delete", "free", "theirs", "--yes"); code != command.Refused || len(s.Instances()) != 2 {
		t.Errorf("exit code %d, %d machines are left", code, len(s.Instances()))
	}
	if err := os.Mkdir(filepath.Join(dir, "identity"), 0o700); err != nil { // a colony whose daemon is down
		t.Fatal(err)
	}
	if _, code := output(t, "vm", "delete", "free", "--yes"); code != command.Unreachable || len(s.Instances()) != 2 {
		t.Errorf("without the daemon: exit code %d, %d machines are left", code, len(s.Instances()))
	}
	if err := os.Remove(filepath.Join(dir, "identity")); err != nil {
		t.Fatal(err)
	}
	if _, code := output(t, "vm", "delete", "free", "--yes"); code != command.Done || len(s.Instances()) != 1 {
		t.Errorf("exit code %d, %d machines are left", code, len(s.Instances()))
	}
}

func TestVMDeleteSaysWhatTheRemovalEnds(t *testing.T) {
	dir := alone(t)
	s := cloudtest.Lightsail(t)
	s.Add(cloudtest.Instance{Name: "ant-3", Region: "eu-central-1", Plan: "nano_3_0", State: "stopped", Created: time.Now()})
	daemon, err := api.Listen(dir, api.Methods{
		"status": func(context.Context, json.RawMessage) (any, error) {
			return api.Status{Self: "n1", Leader: "n1", Nodes: []api.NodeStatus{{ID: "n3", Name: "ant-3", Address: "10.0.0.3:7268"}}}, nil
		},
		"node.try": api.Typed(func(_ context.Context, step api.NodeChange) (api.Warning, error) {
			return api.Warning{Warning: "Points end with " + step.Node}, nil
		}),
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.Close()
	desk := (&options{dir: dir}).desk(false)
	desk.Confirm = errors.New // declines, and returns the plan
	err = desk.Delete(t.Context(), "", []string{"ant-3"}, time.Second)
	if err == nil || !strings.Contains(err.Error(), "Points end with n3") {
		t.Errorf("the plan: %v", err)
	}
}

// The colony's proof comes first, and it must be whole; without that the machine stays.
func TestAVMIsDeletedOnlyAfterItsProof(t *testing.T) {
	dir := alone(t)
	s := cloudtest.Lightsail(t)
	s.Add(cloudtest.Instance{Name: "ant-3", Region: "eu-central-1", Plan: "nano_3_0", State: "stopped", Created: time.Now()})
	var told []string
	proven, stuck, health, state, current := false, true, "degraded", "up", true
	does := func(name string, answer func() (any, error)) api.Method {
		return func(context.Context, json.RawMessage) (any, error) {
			told = append(told, name)
			return answer()
		}
	}
	nothing := func() (any, error) { return api.None{}, nil }
	daemon, err := api.Listen(dir, withJobs(api.Methods{
		"status": func(context.Context, json.RawMessage) (any, error) {
			s := api.Status{Health: health, Heal: api.HealStatus{Current: current}, Summary: []string{"n2 (second) is down."}, Self: "n1", Leader: "n1", Nodes: []api.NodeStatus{{ID: "n1", Name: "first", Address: "10.0.0.1:7268"}}}
			if !slices.Contains(told, "remove") {
				s.Nodes = append(s.Nodes, api.NodeStatus{ID: "n3", Name: "ant-3", Address: "10.0.0.3:7268", State: state})
			}
			return s, nil
		},
		"node.show": does("show", func() (any, error) {
			return api.ShowReply{Node: api.NodeStatus{State: state}, Stores: []api.StoreStatus{{ID: "s3"}}}, nil
		}),
		"node.drain": does("drain", nothing),
		"node.drained": does("drained", func() (any, error) {
			if stuck {
				return api.DrainProgress{Node: "n3", Scanned: true, Left: 1, Stuck: "no other machine has room"}, nil
			}
			if !proven {
				return nil, honeyant.E("node.Drain", honeyant.Conflict, "n3", errors.New("it holds the last copy of something"))
			}
			return api.DrainProgress{Node: "n3", Done: true}, nil
		}),
		"node.remove": does("remove", nothing),
	}), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.Close()
	if _, code := output(t, "vm", "delete", "ant-3", "--yes", "--wait", "1ms"); code != command.Failed || len(s.Instances()) != 1 || slices.Contains(told, "remove") {
		t.Errorf("while data cannot be moved: exit code %d, %d machines, the colony was told to %v", code, len(s.Instances()), told)
	}
	stuck = false
	if _, code := output(t, "vm", "delete", "ant-3", "--yes"); code != command.Refused || len(s.Instances()) != 1 || slices.Contains(told, "remove") {
		t.Errorf("without a proof: exit code %d, %d machines, the colony was told to %v", code, len(s.Instances()), told)
	}
	proven, told = true, nil
	if _, code := output(t, "vm", "delete", "ant-3", "--yes", "--wait", "1ms"); code != command.Refused || len(s.Instances()) != 1 || slices.Contains(told, "remove") {
		t.Errorf("while another machine is down: exit code %d, %d machines, the colony was told to %v", code, len(s.Instances()), told)
	}
	state, told = "down", nil
	if _, code := output(t, "vm", "delete", "ant-3", "--yes", "--wait", "1ms"); code != command.Refused || len(s.Instances()) != 1 || !slices.Equal(told, []string{"show", "remove"}) {
		t.Errorf("one that is down, before its copies are made anew: exit code %d, %d machines, the colony was told to %v", code, len(s.Instances()), told)
	}
	state, health, told, current = "up", "ok", nil, false
	if _, code := output(t, "vm", "delete", "ant-3", "--yes", "--wait", "1ms"); code != command.Refused || len(s.Instances()) != 1 || slices.Contains(told, "remove") {
		t.Errorf("before the colony has counted the copies: exit code %d, %d machines, the colony was told to %v", code, len(s.Instances()), told)
	}
	told, current = nil, true
	if _, code := output(t, "vm", "delete", "ant-3", "--yes"); code != command.Done || len(s.Instances()) != 0 || !slices.Equal(told, []string{"show", "drain", "drained", "remove"}) {
		t.Errorf("with one: exit code %d, %d machines, the colony was told to %v", code, len(s.Instances()), told)
	}
}
