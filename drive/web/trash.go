package web

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/webdav"
)

// In a colony the page deletes as any program does, and shows the colony's trash. Where it cannot
// reach that, it keeps its own; see owntrash.go. Lists have both, so that none is left behind.

const (
	maxTrash  = 10_000 // entries in a list
	maxNumber = 1000   // of a name that is taken
)

// The ID of an entry in the colony's trash is KIND:NUMBER:NAME.
const (
	exactly = "is"    // the entry with that number
	after   = "after" // the newest of the name unless it has that number: an entry may come late
)

func colonyID(kind, number, name string) string {
	return kind + ":" + number + ":" + url.PathEscape(name)
}

// bin is the colony's trash below a directory that the visitor may write.
type bin struct {
	*door.Trash
	prefix string // of its names in the drive
	device uint64
}

func (c *call) openBin(dir string) (bin, error) {
	f, err := c.root.OpenDir(dir)
	if err != nil {
		return bin{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || f.Name() != path.Join(c.root.Name(), dir) { // a symlink gives no rights
		return bin{}, cmp.Or(err, door.ErrNoTrash)
	}
	trash, err := door.OpenTrash(f.Name())
	return bin{trash, strings.TrimPrefix(dir+"/", "./"), deviceOf(info)}, err
}

func deviceOf(info fs.FileInfo) uint64 { return uint64(info.Sys().(*syscall.Stat_t).Dev) }

// binOf returns the bin of a path without symlinks, and the rest of the path.
func (c *call) binOf(name string) (b bin, rest string, err error) {
	for _, dir := range c.root.Writable() {
		if dir == "." || strings.HasPrefix(name, dir+"/") {
			b, err = c.openBin(dir)
			return b, strings.TrimPrefix(name, b.prefix), err
		}
	}
	return b, "", fs.ErrNotExist
}

// nextID returns the ID that the call's name will have in the colony's trash, or "" if the page
// could not bring it back from there.
func (c *call) nextID() string {
	parent, err := c.root.OpenDir(served.Parent(c.name))
	if err != nil {
		return ""
	}
	defer parent.Close()
	name := served.Local(strings.TrimPrefix(parent.Name(), strings.TrimSuffix(c.root.Name(), "/")) + "/" + path.Base(c.name))
	b, rest, err := c.binOf(name)
	if info, statErr := parent.Stat(); err != nil || statErr != nil || deviceOf(info) != b.device {
		return ""
	}
	last, err := b.Latest(c.r.Context(), rest)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return colonyID(after, last.ID, name)
}

func (c *call) delete() error {
	if c.name == "." {
		return refuse(http.StatusForbidden, "the drive itself cannot be deleted")
	}
	if err := c.root.MayRemove(c.name); err != nil {
		return err
	}
	release, err := c.dir.Hold(c.r.Context(), c.name)
	if err != nil {
		return err
	}
	defer release()
	if _, err := c.root.Lstat(c.name); err != nil {
		return err
	}
	if _, err := c.expire(); err != nil {
		return err
	}
	id := c.nextID()
	if id == "" {
		id, err = c.toTrash(c.staging.Rename)
	} else if err = c.root.RemoveAll(c.name, c.Step); err == nil {
		err = c.root.SyncDir(served.Parent(c.name))
	}
	if err != nil {
		return err
	}
	return c.reply(map[string]string{"id": id})
}

func (c *call) listTrash() error {
	filter := c.query.Get("filter")
	entries, err := c.listOwn(strings.ToLower(filter))
	if err != nil {
		return err
	}
	more, partial := len(entries) == maxTrash, false
	for _, dir := range c.root.Writable() {
		if err := c.Step(); err != nil {
			return err
		}
		some, cut, err := c.listBin(dir, filter)
		partial = partial || err != nil && !errors.Is(err, door.ErrNoTrash) && !served.Missing(err)
		entries = append(entries, some...)
		slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(b.Time, a.Time) })
		entries, more = entries[:min(len(entries), maxTrash)], more || cut || len(entries) > maxTrash
	}
	return c.reply(map[string]any{"visit": c.shownVisit(), "entries": entries, "more": more, "partial": partial})
}

func (c *call) listBin(dir, filter string) (entries []entry, more bool, err error) {
	b, err := c.openBin(dir)
	if err != nil {
		return nil, false, err
	}
	// The daemon knows only the part of a name below the bin.
	if lower := strings.ToLower(filter); strings.Contains(strings.ToLower(b.prefix), lower) {
		filter = ""
	} else {
		filter = strings.TrimPrefix(lower, strings.ToLower(b.prefix))
	}
	list, more, err := b.List(c.r.Context(), filter, maxTrash)
	for _, e := range list {
		if name := access.Overwritten(b.prefix + e.Name); c.root.Owns(name) && c.root.WasOwn(name, e.Deleted) {
			entries = append(entries, entry{
				Name: name, Folder: e.Dir, Size: e.Size, Time: e.Deleted.UnixMilli(), Expires: e.Expires.UnixMilli(), ID: colonyID(exactly, e.ID, b.prefix+e.Name),
			})
		}
	}
	return entries, more, err
}

// find returns an entry of the colony's trash, if the visitor may write where it was.
func (c *call) find(id string) (bin, door.Entry, error) {
	b, e, err := c.findAtAnyTime(id)
	if err == nil && !c.root.WasOwn(b.prefix+e.Name, e.Deleted) {
		err = fs.ErrNotExist
	}
	return b, e, err
}

func (c *call) findAtAnyTime(id string) (b bin, e door.Entry, err error) {
	parts := append(strings.SplitN(id, ":", 3), "", "")
	kind, number := parts[0], parts[1]
	name, err := url.PathUnescape(parts[2])
	if err != nil || name != served.Local(name) || access.CheckPath(name) != nil || !c.root.Owns(access.Overwritten(name)) {
		return b, e, fs.ErrNotExist
	}
	if b, name, err = c.binOf(name); errors.Is(err, door.ErrNoTrash) {
		return b, e, fs.ErrNotExist
	} else if err != nil {
		return b, e, err
	}
	e, err = b.Latest(c.r.Context(), name)
	switch {
	case err != nil, kind == after && e.ID != number, kind == exactly && e.ID == number:
		return b, e, err
	case kind == exactly:
		list, _, err := b.List(c.r.Context(), name, maxTrash)
		if i := slices.IndexFunc(list, func(e door.Entry) bool { return e.ID == number && e.Name == name }); i >= 0 {
			return b, list[i], nil
		}
		return b, e, cmp.Or(err, fs.ErrNotExist)
	}
	return b, e, fs.ErrNotExist
}

// freeName calls put with a name and, while that is taken, with a number in it: "plan (2).txt".
func (c *call) freeName(name string, put func(name string) error) (err error) {
	numbered := name
	for n := 2; n <= maxNumber; n++ {
		if _, err = c.root.Lstat(numbered); err == nil {
			err = fs.ErrExist
		} else if err = c.root.MayRemove(numbered); err == nil {
			err = put(numbered)
		}
		if !errors.Is(err, fs.ErrExist) {
			break
		}
		numbered = served.WithSuffix(name, fmt.Sprint(n))
	}
	return c.root.QuotaError(name, err)
}

func (c *call) restore() error {
	id := c.query.Get("id")
	if isOwn(id) {
		return c.restoreOwn(id)
	}
	b, e, err := c.find(id)
	if err != nil {
		return err
	}
	c.Pause() // a large tree takes long, and the daemon's calls have deadlines of their own
	var restored string
	err = c.freeName(access.Overwritten(b.prefix+e.Name), func(name string) error {
		restored = name
		return b.Restore(c.r.Context(), e.ID, strings.TrimPrefix(name, b.prefix))
	})
	c.Resume()
	if missing, ok := errors.AsType[*door.Incomplete](err); ok {
		c.w.Header().Set("Honeyant-Missing", url.Values{"count": {fmt.Sprint(missing.Count)}, "name": missing.Names}.Encode())
		return &webdav.Failure{Status: http.StatusGone, Err: err}
	} else if err != nil {
		return err
	}
	return c.reply(map[string]string{"name": restored})
}

func (c *call) purge() error {
	id := c.query.Get("id")
	if isOwn(id) {
		return c.purgeOwn(id)
	}
	b, e, err := c.find(id)
	if err == nil {
		err = b.Purge(c.r.Context(), e.ID)
	}
	if err != nil {
		return err
	}
	return c.done()
}
