// People want yesterday's file without asking the owner. These calls list and send the earlier
// states of a path. They are for users who have logged in and may write that path, so nothing that
// was deleted reaches a stranger or a reader. access.History decides how far back a user sees.

package web

import (
	"archive/zip"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

var versionCalls = callTable{
	"GET versions": (*call).listVersions,
	"GET version":  withVersion((*history).send),
	"HEAD version": withVersion((*history).send),
	"POST revert":  withVersion((*history).restore),
}

const maxVersionEntries = 10_000 // in the list of an old folder

var errTooMany = errors.New("too many names")

// A version is a file or folder at an earlier time.
type version struct {
	id       string
	name     string // in the drive
	mode     fs.FileMode
	size     int64
	modified time.Time
	ino      uint64 // among the live files
	owner    int    // only of a folder in the colony's trash
	changed  int64  // ctime in Unix nanoseconds; 0 in the colony's trash

	kept     time.Time // when its snapshot was taken, or it was deleted
	snapshot string    // "" in a trash
	source   source
}

// source reads a version from where it is kept.
type source interface {
	// open opens it for reading. It returns nil for a folder of which only the name is kept.
	open(v version) (*os.File, error)
	// contents calls do with all that lay in a folder, whoever may see it.
	contents(v version, do func(version) error) error
}

// usable reports whether it is a folder or a regular file.
func (v version) usable() bool { return v.mode.IsDir() || v.mode.IsRegular() }

// history is one request for the past of the call's name.
type history struct {
	*call
	past   *access.History
	opened []*os.File // are closed at its end
}

func (c *call) openHistory() (*history, error) {
	if c.User == "" {
		return nil, refuse(http.StatusForbidden, "earlier versions need a login")
	}
	past, err := access.OpenPast(c.root, c.name)
	if err != nil {
		return nil, err
	}
	return &history{call: c, past: past}, nil
}

func (h *history) close() {
	for _, f := range h.opened {
		f.Close()
	}
	h.past.Close()
}

// withVersion makes a call that is about the version in the query.
func withVersion(do func(*history, version) error) func(*call) error {
	return func(c *call) error {
		h, err := c.openHistory()
		if err != nil {
			return err
		}
		defer h.close()
		v, err := h.findVersion(c.query.Get("version"))
		if served.Missing(err) || err == nil && !v.usable() {
			return refuse(http.StatusNotFound, "there is no such version; its snapshot or its time in the trash may have ended")
		}
		if err != nil {
			return err
		}
		return do(h, v)
	}
}

// walk calls do with all that the visitor may see below a folder, each folder before its contents.
func (h *history) walk(folder version, do func(version) error) error {
	return h.contents(folder, func(v version) error {
		if err := access.CheckPath(v.name); err != nil {
			return err
		}
		if err := do(v); err != nil || !v.mode.IsDir() {
			return err
		}
		return h.walk(v, do)
	})
}

func (h *history) contents(folder version, do func(version) error) error {
	return folder.source.contents(folder, func(v version) error {
		if err := h.Step(); err != nil || !h.past.Admits(v.name) {
			return err
		}
		return do(v)
	})
}

// versionEntry is a version as the page gets it.
type versionEntry struct {
	Name     string `json:"name"`
	URL      string `json:"url,omitempty"` // of a name that JSON cannot hold
	Folder   bool   `json:"folder,omitempty"`
	Size     int64  `json:"size"`
	Time     int64  `json:"time"` // in milliseconds, as is Kept
	Version  string `json:"version"`
	Kept     int64  `json:"kept"`
	Snapshot string `json:"snapshot,omitempty"`
	State    string `json:"state,omitempty"` // is the same for equal states on different pages
}

func newVersionEntry(v version) versionEntry {
	e := versionEntry{
		Name: path.Base(v.name), Folder: v.mode.IsDir(), Size: v.size, Time: v.modified.UnixMilli(),
		Version: v.id, Kept: v.kept.UnixMilli(), Snapshot: v.snapshot,
	}
	if !utf8.ValidString(e.Name) {
		e.URL = url.PathEscape(e.Name)
	}
	return e
}

// listVersions sends a page of the name's versions. The first page has those of the trash.
func (c *call) listVersions() error {
	before, err := strconv.ParseUint(cmp.Or(c.query.Get("before"), "0"), 10, 64)
	if err != nil {
		return refuse(http.StatusBadRequest, "before must be the value of next in an earlier answer")
	}
	if resolved, err := c.root.Resolve(c.name); err == nil { // the past is kept by real paths
		c.name = resolved
	}
	h, err := c.openHistory()
	if err != nil {
		return err
	}
	defer h.close()
	all, next, err := h.inSnapshots(before)
	if err != nil {
		return err
	}
	partial := false
	if before == 0 {
		own, err := h.inOwnTrash()
		if err != nil {
			return err
		}
		deleted, whole := h.inTrash()
		all, partial = slices.Concat(all, deleted, own), !whole
	}
	entries, err := h.distinct(all)
	if err != nil {
		return err
	}
	slices.SortStableFunc(entries, func(a, b versionEntry) int { return cmp.Compare(b.Kept, a.Kept) })
	return c.reply(map[string]any{"path": escapeName(c.name), "entries": entries, "next": next, "partial": partial})
}

// escapeName returns a name as a URL that is relative to the drive's.
func escapeName(name string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		parts[i] = url.PathEscape(part)
	}
	return strings.Join(parts, "/")
}

// send sends a file, the list of a folder, or with ?zip all of that folder.
func (h *history) send(v version) error {
	switch {
	case !v.mode.IsDir():
		return h.sendFile(v)
	case h.query.Has("zip"):
		return h.sendZIP(v)
	}
	entries := []versionEntry{}
	err := h.contents(v, func(v version) error {
		if len(entries) == maxVersionEntries {
			return errTooMany
		}
		if v.usable() {
			entries = append(entries, newVersionEntry(v))
		}
		return nil
	})
	if err != nil && err != errTooMany {
		return err
	}
	return h.reply(map[string]any{"entries": entries, "more": err != nil})
}

func (h *history) sendFile(v version) error {
	f, err := v.source.open(v)
	if err != nil {
		return err
	}
	defer f.Close()
	return served.SendDownload(h.w, h.r, h.Work, f, v.name)
}

// versionCost is the memory of a version in a list, besides its name.
const versionCost = 400

// gather returns the files and folders below a folder, and counts what is neither.
func (h *history) gather(folder version, memory *access.Share) (all []version, skipped int, err error) {
	err = h.walk(folder, func(v version) error {
		if !v.usable() {
			skipped++
			return nil
		}
		all = append(all, v)
		return memory.Take(versionCost + 2*len(v.name))
	})
	return all, skipped, err
}

// topName returns the name of the call's folder in a download or a copy.
func (h *history) topName() string {
	if h.name == "." {
		return "files"
	}
	return path.Base(h.name)
}

// inside returns a name's path from the call's folder.
func (h *history) inside(name string) string { return strings.TrimPrefix(name, h.name+"/") }

// sendZIP is zip for an old folder.
func (h *history) sendZIP(folder version) error {
	var memory access.Share
	defer memory.Release()
	all, _, err := h.gather(folder, &memory)
	if err != nil {
		return err
	}
	if h.query.Has("check") || h.r.Method == http.MethodHead {
		return h.done()
	}
	header := h.w.Header()
	header.Set("Content-Type", "application/zip")
	header.Set("Content-Disposition", served.Disposition("attachment", h.topName()+".zip"))
	header.Set("Cache-Control", "no-store")
	header.Set("Cross-Origin-Resource-Policy", "same-site")
	archive, buf := zip.NewWriter(toClient{h.call}), make([]byte, 64<<10)
	for i := 0; i < len(all) && err == nil; i++ {
		err = h.packVersion(archive, buf, all[i])
	}
	if err != nil || archive.Close() != nil {
		panic(http.ErrAbortHandler) // half an archive must not look whole
	}
	return nil
}

func (h *history) packVersion(archive *zip.Writer, buf []byte, v version) error {
	// Programs on Windows take a backslash for a folder's end.
	name := strings.ReplaceAll(path.Join(h.topName(), h.inside(v.name)), `\`, "＼")
	header := &zip.FileHeader{Name: name, Modified: v.modified}
	header.SetMode(v.mode & (fs.ModeDir | fs.ModePerm))
	if v.mode.IsDir() {
		header.Name += "/"
	}
	to, err := archive.CreateHeader(header)
	if err != nil || v.mode.IsDir() {
		return err
	}
	f, err := v.source.open(v)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(to, io.NewSectionReader(served.Steady(f, info), 0, info.Size()), buf)
	return cmp.Or(err, h.Step())
}
