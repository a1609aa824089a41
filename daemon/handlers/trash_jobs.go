package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/meta/acl"
)

// TrashJobRequest starts a command on the trash as a job. A listing or a purge uses only the Path
// of Wanted.
type TrashJobRequest struct {
	trash.Wanted
	Limit int `json:"limit,omitempty"`
	// Sliced ends a restore after its first slice, so that the caller can collect all paths.
	Sliced bool `json:"sliced,omitempty"`
}

// TrashJob is a job on the trash. Root is the mount to which its paths are relative.
type TrashJob struct {
	api.Job
	Root string `json:"root"`
}

// trashJobRequest is what the leader gets. Its paths start at the volume's root.
type trashJobRequest struct {
	TrashJobRequest
	Command string      `json:"command"`
	Root    string      `json:"root"`
	As      *acl.Caller `json:"as,omitempty"`
}

// startJob returns the method that starts `trash ls`, `trash empty` or `trash restore`.
func (tc *trashCommands) startJob(command string) func(context.Context, TrashJobRequest) (TrashJob, error) {
	return func(ctx context.Context, req TrashJobRequest) (r TrashJob, err error) {
		if r.Root = tc.paths.anyMount(); req.Path != "" {
			r.Root, req.Wanted, err = tc.inVolume(req.Wanted)
		}
		if err = cmp.Or(err, tc.paths.flushLocal(ctx)); err == nil && command == "restore" {
			err = cmp.Or(tc.access.reach(ctx, req.Path), tc.access.reach(ctx, req.To))
		}
		if err == nil {
			err = trashStartMethod.Call(ctx, tc.ask, trashJobRequest{req, command, r.Root, caller(ctx)}, &r.Job)
		}
		return r, mountedAt(r.Root, err)
	}
}

// maxUserJobs bounds the jobs of ordinary users, so that they leave room for the operator's.
const maxUserJobs = 4

// trashJobs starts the jobs on the trash, on the leader.
type trashJobs struct {
	trash *leaderTrash
	jobs  *jobCommands
	users atomic.Int32 // the running jobs of ordinary users
}

func (tj *trashJobs) start(_ context.Context, req trashJobRequest) (api.Job, error) {
	// The same command, typed again, has a later Since.
	key, err := json.Marshal([]any{req.Path, req.To, req.Since.IsZero(), req.Until, req.Limit, req.Sliced, req.As})
	if err != nil {
		return api.Job{}, err
	}
	return tj.jobs.start("trash "+req.Command, string(key), func(ctx context.Context) (any, error) {
		if req.As != nil {
			defer tj.users.Add(-1)
			if tj.users.Add(1) > maxUserJobs {
				return nil, honeyant.E("", honeyant.Conflict, "", errors.New("other users are busy with the trash; try again later"))
			}
		}
		result, err := tj.run(ctx, &req)
		return result, mountedAt(req.Root, err)
	})
}

func (tj *trashJobs) run(ctx context.Context, req *trashJobRequest) (any, error) {
	switch bin := tj.trash.trashFor(req.As); {
	case req.Command == "ls":
		return bin.List(ctx, req.Path, min(req.Limit, maxTrashEntries))
	case req.Command == "empty":
		return bin.Empty(ctx, req.Path)
	case req.Command != "restore":
		return nil, honeyant.E("", honeyant.Unsupported, req.Command, nil)
	case req.Sliced:
		return bin.Restore(ctx, req.Wanted)
	default:
		return bin.RestoreAll(ctx, req.Wanted)
	}
}

// MetadataLacks returns how many bytes the fullest disk with metadata lacks. A machine that does
// not answer is no reason to delete anything.
func (n *Node) MetadataLacks(ctx context.Context) (bytes int64) {
	h := n.families().health
	m := h.tracker.Map()
	if m == nil {
		return 0
	}
	facts := h.facts.gather(ctx, m)
	for _, one := range m.Nodes {
		if f := facts[one.ID]; f != nil && one.Role != honeyant.RoleNone {
			bytes = max(bytes, diskLacks(f))
		}
	}
	return bytes
}

// diskLacks returns what a disk lacks to have 10 % free, and 5 % above a kubelet's limit.
func diskLacks(f *alerts.Facts) int64 { return max(f.DiskAll/10, f.DiskNeeds+f.DiskAll/20) - f.DiskLow }
