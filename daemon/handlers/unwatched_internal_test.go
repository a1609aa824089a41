package handlers

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/acl"
)

type crowdedMounts struct{ Mounts }

func (crowdedMounts) Unwatched(context.Context) *api.Unwatched {
	return &api.Unwatched{Count: 3, Paths: []string{"/mnt/closed/secret", "/mnt/open/\x1b[2J"}}
}

func TestStatusNamesUnwatchedDirectoriesToThoseWhoMaySeeThem(t *testing.T) {
	withRig(t, func(r *rig) {
		r.ok(r.volume.Make(r.ctx, vfs.NewNode{Parent: honeyant.RootIno, Name: "closed", Mode: honeyant.ModeDir | 0o711}))
		r.put("closed/secret/a", nil)
		r.put("open/a", nil)
		sc := &statusCommands{self: 1, mounts: crowdedMounts{r.mounts}, losses: noLosses(),
			ask:     func(context.Context, string, any, any) error { return nil },
			exports: func(context.Context, api.None) ([]api.ExportStatus, error) { return nil, nil },
			memory:  func() api.MemoryStatus { return api.MemoryStatus{} }}
		uc := &userCommands{mounts: r.mounts, paths: r.paths, access: &access{meta: r.direct, paths: r.paths}, status: sc}
		check := func(method api.Method, paths int, want ...string) {
			var s api.Status
			if err := Call(r.ctx, method, api.None{}, &s); err != nil || s.Unwatched.Count != 3 || len(s.Unwatched.Paths) != paths {
				r.t.Fatalf("got %+v, %v", s.Unwatched, err)
			}
			text := s.Findings[0].Title
			if slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(text, part) }) || strings.Contains(text, "\x1b") {
				r.t.Errorf("%q, want %q", text, want)
			}
		}
		check(api.Typed(sc.status), 2, "watch /mnt/closed/secret, /mnt/open/", "and 1 more miss changes")
		check(uc.forUser(acl.Caller{UID: 1000, Groups: []uint32{1000}}, nil)["status"], 1, "watch /mnt/open/", "and 2 more miss changes")
	})
}
