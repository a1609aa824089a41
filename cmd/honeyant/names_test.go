//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/node"
)

func TestARemovalNamesTheMachine(t *testing.T) {
	dir := alone(t)
	daemon, err := admin.Listen(dir, admin.Methods{
		"node.show": func(context.Context, json.RawMessage) (any, error) {
			return node.ShowReply{Node: admin.NodeStatus{ID: "n3", Name: "web"}}, nil
		},
		"node.remove": func(context.Context, json.RawMessage) (any, error) { return admin.None{}, nil },
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.Close()
	stderr, err := os.Create(filepath.Join(dir, "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	defer func(old *os.File) { os.Stderr = old }(os.Stderr)
	os.Stderr = stderr
	_, code := output(t, "node", "remove", "n3", "--yes")
	said, err := os.ReadFile(stderr.Name())
	if code != command.Done || !strings.Contains(string(said), "n3 (web) is locked out") {
		t.Errorf("exit code %d: %s, %v", code, said, err)
	}
}

func TestAJoinedMachineIsCalledByItsName(t *testing.T) {
	dir := t.TempDir()
	c, err := config.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	c.Name = "web"
	err = config.Write(dir, c)
	if got := ownName(dir, "n2"); got != "n2 (web)" {
		t.Errorf("%s, %v", got, err)
	}
}
