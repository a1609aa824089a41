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

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
)

func TestARemovalNamesTheMachine(t *testing.T) {
	dir := alone(t)
	daemon, err := api.Listen(dir, api.Methods{
		"node.show": func(context.Context, json.RawMessage) (any, error) {
			return api.ShowReply{Node: api.NodeStatus{ID: "n3", Name: "web"}}, nil
		},
		"node.remove": func(context.Context, json.RawMessage) (any, error) { return api.None{}, nil },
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

func TestTablesCallMachinesByTheirNames(t *testing.T) {
	dir := alone(t)
	answer := func(reply any) func(context.Context, json.RawMessage) (any, error) {
		return func(context.Context, json.RawMessage) (any, error) { return reply, nil }
	}
	nodes := []api.NodeStatus{
		{ID: "n1", Name: "db", State: "up", Encryption: "on"},
		{ID: "n2", Name: "web", State: "up", Encryption: "off", Zone: "attic"},
	}
	var why api.WhyReport
	err := json.Unmarshal([]byte(`{"chunks":[{"replicas":[{"store":"s2","node":"n2"}]}]}`), &why)
	if err != nil {
		t.Fatal(err)
	}
	daemon, err := api.Listen(dir, api.Methods{
		"status":   answer(api.Status{Nodes: nodes}),
		"store.ls": answer([]api.StoreStatus{{ID: "s2", Node: "n2"}}),
		"token.ls": answer([]api.TokenStatus{{Name: "hat1-a", Maker: "n2"}}),
		"why":      answer(why),
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.Close()
	for line, want := range map[string]string{
		"store ls": "n2 (web)",
		"token ls": "n2 (web)",
		"why /a":   "n2 (web)",
		"status":   "encrypted on n1 (db); not encrypted on n2 (web)",
		"node ls":  "attic",
	} {
		out, code := output(t, strings.Fields(line)...)
		if code != command.Done || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, and no %q in\n%s", line, code, want, out)
		}
	}
}

func TestAKeyCheckOutsideAColonySaysWhereToRunIt(t *testing.T) {
	dir := alone(t)
	file := filepath.Join(dir, "disk.key")
	if out, code := output(t, "key", "create", file); code != command.Done {
		t.Fatal(out)
	}
	check := keyCheck(&options{dir: dir})
	err := check.RunE(check, []string{file})
	if err == nil || !strings.Contains(err.Error(), "check it on an encrypted machine") {
		t.Error(err)
	}
}
