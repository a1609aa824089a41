package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// WaitingFile is a file that nobody can use until its sync log is replayed.
type WaitingFile struct {
	Log   honeyant.ChunkID
	Ino   honeyant.Ino
	Path  string // empty until it is found, or if the file has no name
	Since time.Time
	Why   error // of kind NoSpace if room is what it lacks
}

// pathFinder is an optional method of LogLister.
type pathFinder interface {
	FindPaths(ctx context.Context, paths map[honeyant.Ino]string) error
}

// noteWait tells that a replay does not come to an end.
func (r *replayer) noteWait(ctx context.Context, run *replaying, ino honeyant.Ino, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if run.Why = why; ino == 0 || ino == run.Ino && run.told {
		return
	}
	r.s.o.Log.Warn("a file is blocked until its sync log is replayed", "inode", uint64(ino), "error", why)
	run.Ino, run.Path, run.told, run.sought = ino, "", true, false
	r.wg.Go(func() { r.findPaths(ctx) })
}

// findPaths looks for the paths of the files that have begun to wait, all in one search.
func (r *replayer) findPaths(ctx context.Context) {
	finder, ok := r.s.o.Logs.(pathFinder)
	if !ok || r.finding.Take(ctx) != nil {
		return
	}
	defer r.finding.Give()
	paths := map[honeyant.Ino]string{}
	r.mu.Lock()
	for _, run := range r.running {
		if run.told && !run.sought {
			paths[run.Ino], run.sought = "", true
		}
	}
	r.mu.Unlock()
	if err := finder.FindPaths(ctx, paths); err != nil && ctx.Err() == nil {
		r.s.o.Log.Warn("the paths of blocked files were not found", "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, run := range r.running {
		run.Path = cmp.Or(run.Path, paths[run.Ino])
	}
}

// WaitingFiles lists the files whose sync logs cannot be replayed now, by path.
func (s *Service) WaitingFiles() (files []WaitingFile) {
	s.replay.mu.Lock()
	defer s.replay.mu.Unlock()
	for _, run := range s.replay.running {
		if run.Why != nil && !run.ended {
			files = append(files, run.WaitingFile)
		}
	}
	slices.SortFunc(files, func(a, b WaitingFile) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Ino, b.Ino)) })
	return files
}

// GiveUpLog ends the wait of a file. The file gets what can be read of its log, and unless that is
// all, the loss is recorded. Kind NotExist: it does not wait.
func (s *Service) GiveUpLog(ctx context.Context, id honeyant.ChunkID) (lost bool, err error) {
	s.replay.mu.Lock()
	run := s.replay.running[id]
	s.replay.mu.Unlock()
	if run == nil {
		return false, honeyant.E("maintenance.GiveUpLog", honeyant.NotExist, id.String(), errors.New("the file does not wait any more"))
	}
	err = s.replay.replay(ctx, run, &attempt{givenUp: true})
	s.replay.mu.Lock()
	defer s.replay.mu.Unlock()
	return run.lost, err // also if another attempt has ended it
}
