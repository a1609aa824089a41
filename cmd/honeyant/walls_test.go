//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/node"
)

func TestARestoreSaysWhatItHasOpened(t *testing.T) {
	var r node.RestoreReply
	r.Root, r.Path, r.Done = "/mnt", "/www", true
	open := func(dir string) changes.Wall {
		return changes.Wall{Path: dir, Gaps: []changes.Gap{{Path: dir, Step: changes.GiveUser}}}
	}
	methods := admin.Methods{}
	for name, answer := range map[string]any{"snapshot.restore": r, "snapshot.restored": r.Restored, "walls.list": []changes.Wall{open("/www"), open("/other")}} {
		methods[name] = func(context.Context, json.RawMessage) (any, error) { return answer, nil }
	}
	s, err := admin.Listen(alone(t), methods, slog.New(slog.DiscardHandler))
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
