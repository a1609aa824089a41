// This file opens a link's file with its maker's rights, and checks the path and identity of the
// open file, since it may have been moved or replaced. A folder is served through that same
// descriptor.

package sharing

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// askDeadline bounds a question to the colony. It outlasts the election of a leader.
const askDeadline = 15 * time.Second

func (d Handler) store() links.Store { return links.Store{Registry: d.Colony.Registry} }

func (d Handler) find(ctx context.Context, from Client, token string) (none links.Link, _ error) {
	if d.Colony == nil || !links.IsToken(token) {
		return none, errEnded
	}
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	turn, err := questions.enter(ctx, from.Address)
	if err != nil {
		return none, unavailable(err)
	}
	defer turn.leave()
	l, err := d.store().Confirm(ctx, links.IDOf(token))
	switch {
	case honeyant.KindOf(err) == honeyant.NotExist, err == nil && l.Drive != d.Colony.Dir:
		turn.missed()
		return none, errEnded
	case err != nil:
		return none, unavailable(err)
	}
	return l, d.checkUnpublished(ctx, l)
}

// checkUnpublished is for a site that came after the link, and for a folder that was moved.
func (d Handler) checkUnpublished(ctx context.Context, l links.Link) error {
	if l.Kind != links.Collect || l.Exposed {
		return nil
	}
	switch site, err := spec.Publisher(ctx, d.Colony.Registry, d.Colony.Mount, l.Path); {
	case err != nil:
		return unavailable(err)
	case site != "":
		return errEnded
	}
	return nil
}

// shared is what a link names, open for one request.
type shared struct {
	drive  *access.View
	folder *access.View // nil for a file
	file   *os.File     // or the folder itself
}

func (s *shared) close() {
	if s.file != nil {
		s.file.Close()
	}
	if s.folder != nil {
		s.folder.Close()
	}
	if s.drive != nil {
		s.drive.Close()
	}
}

// maker returns the visitor whose rights the link has. The operator is not limited to folders.
func (v *visit) maker() access.Visitor {
	who := access.Visitor{Name: v.link.User, ReadOnly: v.link.Kind != links.Collect}
	if who.Name != "" {
		who.Users = v.Users
	}
	return who
}

func (v *visit) open() (err error) {
	// A copy of the users that cannot be written is removed, and its folders may then be too many.
	if _, err := os.Stat(v.Users.Path()); err != nil {
		return unavailable(err)
	}
	ctx := access.WithExpose(v.r.Context(), access.Expose{}) // what a site exposes is for its users
	v.shared.drive, err = v.Dir.Files().View(ctx, v.maker())
	if err != nil {
		return unavailable(err)
	}
	v.Resume()
	defer v.Pause()
	mount := access.RealPath(v.Colony.Mount)
	realPath := path.Join(mount, v.link.Path)
	if from := v.link.MovedFrom; from != "" && access.PrivacyIn(v.shared.drive, v.Users).Enters(path.Join(mount, from), realPath) {
		return errEnded
	}
	switch err := v.shared.open(v.link, realPath); {
	case served.Missing(err), errors.Is(err, fs.ErrPermission):
		return errEnded
	case err != nil:
		return unavailable(err)
	case v.link.Kind == links.Folder:
		access.KeepApart(v.shared.folder, v.Users)
	}
	return nil
}

func (s *shared) open(l links.Link, realPath string) error {
	name, err := filepath.Rel(s.drive.Name(), realPath)
	if err != nil || !filepath.IsLocal(name) {
		return fs.ErrNotExist
	}
	var folder fs.FileInfo
	if l.Kind == links.File {
		folder, err = s.openFile(name)
	} else {
		err = s.openFolder(name)
	}
	if err != nil {
		return err
	}
	same, err := l.IsOf(s.file, folder)
	switch {
	case err != nil:
		return err
	case !same || s.file.Name() != realPath:
		return fs.ErrNotExist
	case l.Kind == links.Collect:
		return s.folder.MayChange(s.file)
	}
	return nil
}

// openFile returns the folder in which it has found the file.
func (s *shared) openFile(name string) (fs.FileInfo, error) {
	folder, err := s.drive.Sub(path.Dir(name))
	if err != nil {
		return nil, err
	}
	defer folder.Close()
	s.file, err = openRegular(folder, path.Base(name))
	if err != nil {
		return nil, err
	}
	return folder.Stat(".")
}

func (s *shared) openFolder(name string) (err error) {
	s.folder, err = s.drive.Sub(name)
	if err != nil {
		return err
	}
	s.file, err = s.folder.OpenDir(".")
	return err
}

// openRegular opens no device, and waits for no pipe.
func openRegular(view *access.View, name string) (*os.File, error) {
	if err := wantRegular(view.Stat(name)); err != nil {
		return nil, err
	}
	f, err := view.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := wantRegular(f.Stat()); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func wantRegular(info fs.FileInfo, err error) error {
	if err == nil && !info.Mode().IsRegular() {
		return fs.ErrNotExist
	}
	return err
}
