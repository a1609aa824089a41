package web

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// progress answers each piece of an upload. The bytes before Offset need not be sent again.
type progress struct {
	Offset int64 `json:"offset"`
	Done   bool  `json:"done"`
}

// partial returns the file that collects an upload. The same user finds it again with the same
// file, after a restart of the browser or the gateway, or through another gateway.
func (c *call) partial() string {
	id := sha256.Sum256(fmt.Appendf(nil, "%q", []string{c.User, path.Base(c.name), c.query.Get("size"), c.query.Get("time"), c.query.Get("sample")}))
	return path.Join(path.Dir(c.name), access.TempPrefix+hex.EncodeToString(id[:16]))
}

// upload appends the body if the query's offset is where the upload stands, and gives the file its
// name when it is whole. With another offset it only tells the right one. A name that is taken
// needs ?replace, or ?keep for both files.
func (c *call) upload() error {
	c.respell()
	return c.root.MakeRoom(c.partial(), c.root.QuotaError(c.name, c.takePiece()))
}

// respell takes the spelling that exists, as WebDAV does: Apple's devices decompose accents.
func (c *call) respell() {
	if strings.ContainsFunc(c.name, func(r rune) bool { return r > unicode.MaxASCII }) {
		c.name = c.root.Respell(c.name, norm.NFC.String, norm.NFD.String)
	}
}

func (c *call) takePiece() error {
	var size, offset, millis int64
	_, err := fmt.Sscanln(c.query.Get("size")+" "+c.query.Get("offset")+" "+c.query.Get("time"), &size, &offset, &millis)
	if err != nil || offset < 0 || size < offset || c.r.ContentLength < 0 || c.r.ContentLength > size-offset {
		return refuse(http.StatusBadRequest, "an upload needs size, offset and time, and a body within the size")
	}
	if err := c.root.MayRemove(c.name); err != nil {
		return err
	}
	old, err := c.root.Lstat(c.name)
	perm := fs.FileMode(0o666)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		old, err = nil, c.root.MkdirAll(path.Dir(c.name), nil)
	case err != nil:
	case c.query.Has("keep"):
		old = nil
	case !old.Mode().IsRegular():
		return refuse(http.StatusConflict, "a folder or link has this name")
	case !c.query.Has("replace"):
		return fs.ErrExist
	default:
		perm = old.Mode().Perm() | 0o200
	}
	if err != nil {
		return err
	}
	if c.r.ContentLength == size && size <= smallFile && !c.hasBegun() {
		return c.takeWhole(old, perm, time.UnixMilli(millis))
	}
	f, err := served.ResumeStaged(c.root, c.partial(), os.O_RDWR|os.O_CREATE, perm)
	if err != nil {
		return err
	}
	defer f.Close()
	at, err := c.appendBody(f, old, offset, size)
	if err == nil && at == size {
		err = c.finish(f, old, time.UnixMilli(millis))
	} else if err == nil {
		err = f.Checkpoint()
	}
	if err != nil {
		return err
	}
	return c.reply(progress{at, at == size})
}

// smallFile is the size up to which upload.js sends a file without asking where its upload stands.
const smallFile = 256 << 10

func (c *call) hasBegun() bool {
	_, err := c.staging.Lstat(c.partial())
	return !errors.Is(err, fs.ErrNotExist)
}

// takeWhole stores a file that is not worth resuming. It needs no lock, and a colony one commit.
func (c *call) takeWhole(old fs.FileInfo, perm fs.FileMode, mtime time.Time) error {
	f, err := served.CreateStaged(c.root, served.Beside(c.name, access.StreamPutPrefix), perm)
	if err != nil {
		return err
	}
	defer f.Close()
	defer c.root.KeepAlive(c.r.Context(), f.Temp)()
	if err := c.root.Prepare(f.File, c.r.ContentLength, old); err != nil {
		return err
	}
	size, err := c.Receive(f, c.r.Body, c.r.ContentLength)
	if err == nil {
		err = c.finish(f, old, mtime)
	}
	if err != nil {
		return err
	}
	return c.reply(progress{size, true})
}

// appendBody returns the size of f afterwards.
func (c *call) appendBody(f *served.StagedFile, old fs.FileInfo, offset, size int64) (int64, error) {
	if err := f.CheckName(); err != nil {
		return 0, err
	}
	at, err := access.Received(f.File, size)
	if err != nil || at != offset {
		return at, err
	}
	if at == 0 { // later pieces learn of a full disk by their writes
		if err := c.root.Prepare(f.File, size, old); err != nil {
			return 0, err
		}
	}
	n, err := c.Receive(f, c.r.Body, c.r.ContentLength)
	return at + n, err
}

// finish gives the file its name. One that it replaces goes to the trash.
func (c *call) finish(f *served.StagedFile, old fs.FileInfo, mtime time.Time) error {
	if err := cmp.Or(c.staging.Inherit(f.File, f.Temp, c.name, old), f.SetModTime(mtime)); err != nil {
		return err
	}
	return f.Publish(func(whole served.StoreWhole) error {
		if err := c.Step(); err != nil { // the sender may have cancelled it
			return err
		}
		if c.query.Has("keep") {
			return c.freeName(c.name, func(free string) error { return c.takeName(whole, free, nil) })
		}
		return c.takeName(whole, c.name, old)
	})
}

func (c *call) takeName(whole served.StoreWhole, name string, old fs.FileInfo) error {
	release, err := c.dir.Hold(c.r.Context(), name)
	if err != nil {
		return err
	}
	defer release()
	if old == nil {
		return whole.Add(name)
	}
	if c.nextID() == "" {
		_, err = c.toTrash(c.staging.Link) // a link, so that the name is never missing
	}
	if err != nil {
		return err
	}
	return whole.Replace(name)
}

func (c *call) cancelUpload() error {
	c.respell()
	if err := c.root.MayRemove(c.name); err != nil {
		return err
	}
	if err := c.staging.Remove(c.partial()); err != nil && !served.Missing(err) {
		return err
	}
	return c.done()
}
