package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/internal/ui/typed"
	"github.com/honeyant/honeyant/maintenance"
)

func waitingFile(f *maintenance.WaitingFile) admin.WaitingFile {
	w := admin.WaitingFile{Path: cmp.Or(f.Path, inodeName(f.Ino)), Inode: uint64(f.Ino), Since: f.Since, Reason: honeyant.Plain(f.Why)}
	if errors.Is(f.Why, honeyant.NoSpace) {
		w.Reason = "no store has room for it"
	}
	return w
}

func inodeName(ino honeyant.Ino) string { return fmt.Sprintf("inode %d", ino) }

// waitingFiles lists the files that wait for their sync logs, for reports and for the alert rules.
func waitingFiles(s *maintenance.Service) (files []admin.WaitingFile, facts []alerts.WaitingFile) {
	for _, f := range s.WaitingFiles() {
		w := waitingFile(&f)
		files = append(files, w)
		facts = append(facts, alerts.WaitingFile{Path: w.Path, Reason: w.Reason, Full: errors.Is(f.Why, honeyant.NoSpace)})
	}
	return files, facts
}

// release ends the wait of one file.
func (fc *fsckCommands) release(ctx context.Context, req admin.ReleaseRequest) (admin.Released, error) {
	s, err := jobsOf(fc.leading)
	if err != nil {
		return admin.Released{}, err
	}
	req.Path = typed.UnescapePath(req.Path)
	for _, f := range s.WaitingFiles() {
		if req.Path == inodeName(f.Ino) || path.Join("/", req.Path) == f.Path {
			lost, err := s.GiveUpLog(ctx, f.Log)
			return admin.Released{Path: waitingFile(&f).Path, Lost: lost}, err
		}
	}
	return admin.Released{}, honeyant.E("node.release", honeyant.NotExist, req.Path,
		errors.New("no such file waits; give its path as honeyant status prints it, from the root of the volume"))
}
