package web

import (
	"archive/zip"
	"cmp"
	"io"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// zipCost is the memory of an entry besides its name: a ZIP file ends with a list of all.
const zipCost = 200

// visit calls do with each file and folder below dir that the visitor sees. It leaves out symlinks
// to folders, which can lead in circles.
func (c *call) visit(dir string, do func(name string, info fs.FileInfo) error) error {
	f, err := c.root.OpenDir(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	for {
		some, err := f.Readdir(100)
		if err == io.EOF {
			return nil
		}
		for i := 0; i < len(some) && err == nil; i++ {
			if c.root.Shows(f, some[i].Name()) {
				err = c.visitEntry(path.Join(dir, some[i].Name()), some[i], do)
			}
		}
		if err := cmp.Or(err, c.Step()); err != nil {
			return err
		}
	}
}

func (c *call) visitEntry(name string, info fs.FileInfo, do func(string, fs.FileInfo) error) (err error) {
	if err := access.CheckPath(name); err != nil {
		return err
	}
	switch {
	case info.IsDir():
		if err = do(name, info); err == nil {
			err = c.visit(name, do)
		}
	case info.Mode()&fs.ModeSymlink != 0:
		if info, err = c.root.Stat(name); err == nil && info.Mode().IsRegular() {
			err = do(name, info)
		}
	case info.Mode().IsRegular():
		err = do(name, info)
	}
	if served.Missing(err) {
		return nil // deleted meanwhile, or a symlink that leads nowhere
	}
	return err
}

// visitChosen visits the call's folder, or with ?only=A/B these names in it.
func (c *call) visitChosen(do func(name string, info fs.FileInfo) error) error {
	if !c.query.Has("only") {
		return c.visit(c.name, do)
	}
	for _, base := range slices.Compact(slices.Sorted(strings.SplitSeq(c.query.Get("only"), "/"))) {
		if base == "" || base == "." || base == ".." {
			return refuse(http.StatusBadRequest, "only takes names in this folder, with / between them")
		}
		name := path.Join(c.name, base)
		info, err := c.root.Stat(name)
		if err == nil {
			err = c.visitEntry(name, info, do)
		}
		if err := cmp.Or(err, c.Step()); err != nil {
			return err
		}
	}
	return nil
}

// zip sends a folder as a ZIP file without compression. With ?check it only says whether it would:
// the page does not see the answer to a download.
func (c *call) zip() error { return c.zipAs("files", access.Share{}) }

// zipAs takes the name of the view's own directory.
func (c *call) zipAs(title string, memory access.Share) error {
	defer memory.Release()
	top := path.Base(c.name)
	if top == "." {
		top = title
	}
	inside := func(name string) string { // programs on Windows take a backslash for a folder's end
		return strings.ReplaceAll(path.Join(top, strings.TrimPrefix(name, c.name+"/")), `\`, "＼")
	}
	left := 0
	err := c.visitChosen(func(name string, _ fs.FileInfo) error {
		left += zipCost + len(inside(name))
		return memory.Take(zipCost + len(inside(name)))
	})
	if err != nil {
		return err
	}
	if c.query.Has("check") {
		return c.done()
	}
	h := c.w.Header()
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition", served.Disposition("attachment", top+".zip"))
	h.Set("Cache-Control", "no-store")
	h.Set("Cross-Origin-Resource-Policy", "same-site")
	archive, buf := zip.NewWriter(toClient{c}), make([]byte, 64<<10)
	err = c.visitChosen(func(name string, info fs.FileInfo) error {
		if left -= zipCost + len(inside(name)); left < 0 { // the folder has grown
			if err := memory.Take(-left); err != nil {
				return err
			}
			left = 0
		}
		return c.pack(archive, buf, name, inside(name), info)
	})
	if err != nil || archive.Close() != nil {
		panic(http.ErrAbortHandler) // half an archive must not look whole
	}
	return nil
}

func (c *call) pack(archive *zip.Writer, buf []byte, name, as string, info fs.FileInfo) error {
	content := io.Reader(http.NoBody)
	if info.IsDir() {
		as += "/"
	} else {
		f, err := c.root.OpenFile(name, syscall.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err = door.Stat(f)
		if err != nil {
			return err
		}
		content = io.NewSectionReader(served.Steady(f, info), 0, info.Size())
	}
	header := &zip.FileHeader{Name: as, Modified: info.ModTime()}
	header.SetMode(info.Mode() & (fs.ModeDir | fs.ModePerm))
	to, err := archive.CreateHeader(header)
	if err == nil {
		_, err = io.CopyBuffer(to, content, buf)
	}
	if err != nil {
		panic(http.ErrAbortHandler) // the entry has begun, so it cannot be left out
	}
	return nil
}

// toClient writes the response. Waiting for the client is no work on files.
type toClient struct{ *call }

func (c toClient) Write(p []byte) (int, error) {
	c.Pause()
	defer c.Resume()
	return c.w.Write(p)
}
