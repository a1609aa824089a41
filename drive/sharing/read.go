// This file serves a shared file or folder. No name leads out of the folder, and hidden files look
// like missing ones.

package sharing

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/thumbnails"
	"github.com/honeyant/honeyant/drive/web"
	"github.com/honeyant/honeyant/drive/webdav"
)

func (v *visit) read() (err error) {
	v.Resume()
	defer v.Pause()
	switch {
	case v.link.Kind == links.Folder:
		err = v.readBelow(served.Local(v.rest))
	case v.rest == "" || v.rest == v.name():
		err = v.send(v.shared.file, v.name())
	default:
		return errNoFile
	}
	switch {
	case err == nil:
		return nil
	case served.Missing(err), errors.Is(err, fs.ErrPermission):
		return errNoFile
	}
	return webdav.Explain(err)
}

func (v *visit) readBelow(name string) error {
	if err := access.CheckPath(name); err != nil {
		return err
	}
	info, err := v.shared.folder.Stat(name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return v.sendFolder(name)
	}
	f, err := openRegular(v.shared.folder, name)
	if err != nil {
		return err
	}
	defer f.Close()
	return v.send(f, path.Base(name))
}

func (v *visit) send(f *os.File, name string) error {
	if thumbnails.IsCall(v.r) {
		return thumbnails.StoreOf(v.Colony, "").Serve(v.w, v.r, v.Work, f)
	}
	how := "inline"
	if v.query.Has("download") {
		how = "attachment"
	}
	v.w.Header().Set("Content-Disposition", served.Disposition(how, name))
	return served.SendDownload(v.w, v.r, v.Work, f, name)
}

func (v *visit) sendFolder(name string) error {
	folder := web.Shared{View: v.shared.folder, Work: v.Work, Title: v.name()}
	switch call := v.query.Get("drive"); {
	case call == "zip", v.query.Has("download"):
		return folder.ZIP(v.w, v.r, name)
	case call == "list", strings.Contains(v.r.Header.Get("Accept"), "application/json"):
		return folder.List(v.w, v.r, name)
	case !strings.HasSuffix(v.r.URL.Path, "/"):
		return v.addSlash()
	}
	return folder.Links(v.w, name)
}
