//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// withJobs lets a fake daemon run each of its methods as a job, which has ended when it is started.
func withJobs(methods api.Methods) api.Methods {
	var jobs sync.Map
	all := api.Methods{string(api.JobGetMethod): api.Typed(func(_ context.Context, req api.JobRequest) (any, error) {
		j, _ := jobs.Load(req.ID)
		return j, nil
	})}
	for name, method := range methods {
		all[name+api.StartSuffix] = func(ctx context.Context, params json.RawMessage) (any, error) {
			j := api.Job{ID: name, Name: name, Ended: true}
			result, err := method(ctx, params)
			if err == nil {
				j.Result, err = json.Marshal(result)
			}
			if err != nil {
				j.Kind, j.Error = honeyant.KindOf(err), honeyant.Plain(err)
			}
			jobs.Store(j.ID, j)
			return j, nil
		}
	}
	maps.Copy(all, methods)
	return all
}

// converse runs a command against a daemon with fixed answers, and returns the methods that it
// called. If typed is not empty, the input is a terminal with that text.
func converse(t *testing.T, answers map[string]any, typed, args string) (called []string, text string, code int) {
	t.Helper()
	var mu sync.Mutex
	methods := api.Methods{}
	for name, answer := range answers {
		methods[name] = func(context.Context, json.RawMessage) (any, error) {
			mu.Lock()
			defer mu.Unlock()
			called = append(called, name)
			if next, ok := answer.(func() any); ok {
				return next(), nil
			}
			return answer, nil
		}
	}
	s, err := api.Listen(alone(t), withJobs(methods), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	defer func(was *os.File) { os.Stdin = was }(os.Stdin)
	if typed == "" {
		os.Stdin, err = os.Open(os.DevNull)
		defer os.Stdin.Close()
	} else {
		var screen *os.File
		screen, os.Stdin = terminal(t)
		_, err = screen.WriteString(typed)
	}
	if err != nil {
		t.Fatal(err)
	}
	text, code = output(t, strings.Fields(args)...)
	mu.Lock()
	defer mu.Unlock()
	return called, text, code
}

func TestRemovingCopiesAsksAtATerminal(t *testing.T) {
	const set = "policy set /srv/colony/photos copies=1"
	for _, c := range []struct {
		args, typed, says string
		removes, changes  bool
		code              int
	}{
		{args: set + " --dry-run", removes: true, says: "Copies to remove: up to 2.0 KiB"},
		{args: set + " --dry-run --yes", typed: "y\n", removes: true, says: "Nothing was changed"},
		{args: set + " --dry-run --json", removes: true, says: `"removes_copies"`},
		{args: "policy rm /srv/colony/photos --dry-run", removes: true, says: "Nothing was changed"},
		{args: set, typed: "\n", removes: true, code: command.Refused},
		{args: "policy rm /srv/colony/photos", typed: "n\n", removes: true, code: command.Refused},
		{args: set, typed: "y\n", removes: true, changes: true},
		{args: set + " --yes", typed: "n\n", removes: true, changes: true},
		{args: set, typed: "n\n", changes: true},  // nothing to ask
		{args: set, removes: true, changes: true}, // a script
	} {
		called, text, code := converse(t, map[string]any{
			"policy.try": api.PolicyCost{Files: 1, Bytes: 2048, DroppedBytes: 2048, Removes: c.removes},
			"policy.set": api.PolicyStatus{},
		}, c.typed, c.args)
		if code != c.code || slices.Contains(called, "policy.set") != c.changes || !strings.Contains(text, c.says) {
			t.Errorf("%+v: exit code %d, called %v, printed %q", c, code, called, text)
		}
	}
}

func TestGivingUpLostFilesNeedsConsent(t *testing.T) {
	files := []api.LostFile{{Path: "/photos/a.jpg", SizeBytes: 10, LostBytes: 10}}
	lost := api.FsckReport{LostChunks: 1, LostFiles: files}
	for _, c := range []struct {
		args, typed, says string
		report            api.FsckReport
		deletes           bool
		code              int
	}{
		{args: "fsck", report: lost, says: "lost: /photos/a.jpg", code: command.Failed},
		{args: "fsck --yes", report: lost, code: command.Failed},
		{args: "fsck --give-up", report: lost, says: "lost: /photos/a.jpg", code: command.Refused},
		{args: "fsck --give-up", typed: "n\n", report: lost, code: command.Refused},
		{args: "fsck --give-up", typed: "yes\n", report: lost, deletes: true, says: "Files given up: 1."},
		{args: "fsck --give-up --yes --json", report: lost, deletes: true, says: "/photos/a.jpg"},
		{args: "fsck --give-up --yes", says: "Files given up: 0."},
	} {
		called, text, code := converse(t, map[string]any{"fsck": c.report, "fsck.giveup": api.LostPage{Files: files}}, c.typed, c.args)
		if code != c.code || slices.Contains(called, "fsck.giveup") != c.deletes || !strings.Contains(text, c.says) {
			t.Errorf("%+v: exit code %d, called %v, printed %q", c, code, called, text)
		}
	}
}
