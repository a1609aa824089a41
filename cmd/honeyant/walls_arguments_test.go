//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/feature"
)

// withoutInput keeps a command from asking at the terminal of whoever runs the test.
func withoutInput(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	was := os.Stdin
	os.Stdin = null
	t.Cleanup(func() { os.Stdin = was; null.Close() })
}

// wallOf describes a drive's directory as the leader does.
func wallOf(mount, dir string) controller.Wall {
	w := controller.Wall{Path: dir, Owner: uint32(os.Geteuid()), Drives: []string{dir[1:] + ".test"}}
	if info, err := os.Stat(mount + dir); err == nil {
		w.Mode = uint32(info.Mode().Perm())
	}
	if w.Mode&0o077 != 0 {
		w.Gaps = []controller.Gap{{Path: dir, Step: controller.CloseTop}}
	}
	return w
}

func TestWallsChangeOnlyWhatWasTyped(t *testing.T) {
	withoutInput(t)
	var opened atomic.Int32
	_, mount := colonyOfUsersWith(t, api.Methods{
		string(controller.WallsListMethod): func(_ context.Context, raw json.RawMessage) (any, error) {
			var q controller.WallQuery
			err := json.Unmarshal(raw, &q)
			return []controller.Wall{wallOf(q.Mount, "/a"), wallOf(q.Mount, "/b")}, err
		},
		string(api.UpgradeStateMethod): func(context.Context, json.RawMessage) (any, error) {
			return api.UpgradeReply{Level: feature.Conversion}, nil
		},
		string(api.SnapshotOpenMethod): func(context.Context, json.RawMessage) (any, error) { opened.Add(1); return nil, nil },
	})
	if err := errors.Join(os.Mkdir(mount+"/a", 0o700), os.Mkdir(mount+"/b", 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		line string
		code int
		want string // the modes of a and b, and how often the snapshots were opened
	}{
		{"open /b --mode 0750", command.Done, "700 750 0"},
		{"open /a", command.Done, "755 750 0"},
		{"open /a --mode 0077", command.Refused, "755 750 0"},
		{"close /b", command.Refused, "755 750 0"},
		{"close /b /unknown --yes", command.Refused, "755 750 0"},
		{"close /b --yes", command.Done, "755 700 0"},
		{"open /b", command.Done, "755 755 0"},
		{"close --yes", command.Done, "700 700 0"},
		{"open-snapshots", command.Done, "700 700 1"},
	} {
		_, code := output(t, strings.Fields("walls "+strings.ReplaceAll(step.line, "/", mount+"/"))...)
		got := fmt.Sprintf("%o %o %d", wallOf(mount, "/a").Mode, wallOf(mount, "/b").Mode, opened.Load())
		if code != step.code || got != step.want {
			t.Fatalf("walls %s: exit code %d and %s, want %d and %s", step.line, code, got, step.code, step.want)
		}
	}
}
