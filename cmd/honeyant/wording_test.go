//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/socket"
)

func TestStatusNamesLaptopsKeysAndPlainDisks(t *testing.T) {
	var out strings.Builder
	showStatus(&out, &api.Status{Nodes: []api.NodeStatus{
		{ID: "n1", State: "up", Encryption: "off"}, {ID: "n2", State: "down", Locked: true, Encryption: "on"}, {ID: "n3", State: "out", Laptop: true, SilentSeconds: 60},
	}})
	for _, want := range []string{"down, waits for its key", "off for 1m", "none (laptop)", "disks   encrypted on n2; not encrypted on n1\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	if out, _ := output(t, "doctor", "--dir", t.TempDir()); !strings.Contains(out, "encryption: off") {
		t.Errorf("doctor says\n%s", out)
	}
}

func TestANewScheduleIsShown(t *testing.T) {
	s, err := api.Listen(alone(t), api.Methods{
		"snapshot.schedule": func(context.Context, json.RawMessage) (any, error) { return api.None{}, nil },
		"snapshot.schedules": func(context.Context, json.RawMessage) (any, error) {
			return []snapshot.Schedule{{Path: "/photos", Every: "daily", Keep: "7"}}, nil
		},
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if out, code := output(t, "snapshot", "schedule", "/photos", "daily"); code != command.Done || !strings.Contains(out, "/photos") {
		t.Errorf("exit code %d: %q", code, out)
	}
}

// The settings are written before anybody is asked.
func TestJoinAsALaptop(t *testing.T) {
	dir := alone(t)
	output(t, "join", socket.FreeAddressFor(t, "127.0.0.1"), "--token", cluster.NewToken([32]byte{1}).String(), "--laptop", "--advertise", "127.0.0.1:1")
	if c, err := config.Load(dir); err != nil || c.Zone != "laptop" || len(c.Stores) != 0 {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestAnAutomaticMinimumIsNotShownAsSet(t *testing.T) {
	s, err := api.Listen(alone(t), api.Methods{"policy.get": func(context.Context, json.RawMessage) (any, error) {
		return api.PolicyStatus{Copies: 2, MinCopies: 2, MinAuto: true, Bucket: "archive"}, nil
	}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if out, _ := output(t, "policy", "get", "/"); !strings.Contains(out, "min_copies=auto") {
		t.Error(out)
	}
}
