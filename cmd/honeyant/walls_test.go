//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
)

func TestARestoreSaysWhatItHasOpened(t *testing.T) {
	var r snapshot.RestoreReply
	r.Root, r.Path, r.Done = "/mnt", "/www", true
	open := func(dir string) controller.Wall {
		return controller.Wall{Path: dir, Gaps: []controller.Gap{{Path: dir, Step: controller.GiveUser}}}
	}
	methods := api.Methods{}
	for name, answer := range map[string]any{"writers.ls": nil, "snapshot.restore": r, "snapshot.restored": r.Restored, "walls.list": []controller.Wall{open("/www"), open("/other")}} {
		methods[name] = func(context.Context, json.RawMessage) (any, error) { return answer, nil }
	}
	s, err := api.Listen(alone(t), methods, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	said, err := os.Create(t.TempDir() + "/said")
	if err != nil {
		t.Fatal(err)
	}
	defer said.Close()
	defer func(was *os.File) { os.Stderr = was }(os.Stderr)
	os.Stderr = said
	out, code := output(t, "restore", "/mnt/www@monday", "--yes")
	text, _ := os.ReadFile(said.Name())
	out += string(text)
	if code != 0 || !strings.Contains(out, "Warning: /mnt/www") || strings.Contains(out, "other") {
		t.Errorf("exit code %d: %s", code, out)
	}
}
