package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/storage/maintenance"
)

func waitingFile(f *maintenance.WaitingFile) api.WaitingFile {
	w := api.WaitingFile{Path: cmp.Or(f.Path, inodeName(f.Ino)), Inode: uint64(f.Ino), Since: f.Since, Reason: honeyant.Plain(f.Why)}
	if errors.Is(f.Why, honeyant.NoSpace) {
		w.Reason = "no store has room for it"
	}
	return w
}

func inodeName(ino honeyant.Ino) string { return fmt.Sprintf("inode %d", ino) }

// waitingFiles lists the files that wait for their sync logs, for reports and for the alert rules.
func waitingFiles(s *maintenance.Service) (files []api.WaitingFile, facts []alerts.WaitingFile) {
	for _, f := range s.WaitingFiles() {
		w := waitingFile(&f)
		files = append(files, w)
		facts = append(facts, alerts.WaitingFile{Path: w.Path, Reason: w.Reason, Full: errors.Is(f.Why, honeyant.NoSpace)})
	}
	return files, facts
}

// release ends the wait of one file.
func (fc *fsckCommands) release(ctx context.Context, req api.ReleaseRequest) (api.Released, error) {
	s, err := jobsOf(fc.leading)
	if err != nil {
		return api.Released{}, err
	}
	req.Path = parse.UnescapePath(req.Path)
	for _, f := range s.WaitingFiles() {
		if req.Path == inodeName(f.Ino) || path.Join("/", req.Path) == f.Path {
			lost, err := s.GiveUpLog(ctx, f.Log)
			return api.Released{Path: waitingFile(&f).Path, Lost: lost}, err
		}
	}
	return api.Released{}, honeyant.E("node.release", honeyant.NotExist, req.Path,
		errors.New("no such file waits; give its path as honeyant status prints it, from the root of the volume"))
}
