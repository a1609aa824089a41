package web

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/internal/webui"
)

// maxEntries is what a phone can sort. Beyond it the page asks with a filter.
const maxEntries = 100_000

type entry struct {
	Name    string `json:"name"`
	URL     string `json:"url,omitempty"` // of a name that JSON cannot hold
	Folder  bool   `json:"folder,omitempty"`
	Size    int64  `json:"size"`
	Time    int64  `json:"time"`              // in milliseconds
	ID      string `json:"id,omitempty"`      // in the trash
	Expires int64  `json:"expires,omitempty"` // likewise

	ReadOnly bool `json:"read_only,omitempty"`
	Fixed    bool `json:"fixed,omitempty"` // it cannot be renamed, moved or deleted
}

func newEntry(name string, info fs.FileInfo) entry {
	e := entry{Name: name, Folder: info.IsDir(), Size: info.Size(), Time: info.ModTime().UnixMilli()}
	if !utf8.ValidString(name) {
		e.URL = url.PathEscape(name)
	}
	return e
}

// list sends a directory as it is read, so that its size costs no memory. The page sorts it.
func (c *call) list() error {
	dir, err := c.root.OpenDir(c.name)
	if err != nil {
		return err
	}
	defer dir.Close()
	visit, place := c.shownVisit(), c.placeOf(dir)
	webui.BeginJSON(c.w, http.StatusOK)
	out := bytes.NewBufferString(`{"visit":`)
	encoder := json.NewEncoder(out)
	encoder.Encode(visit)
	out.WriteString(`,"place":`)
	encoder.Encode(place)
	out.WriteString(`,"entries":[`)
	count, unfinished := 0, int64(0)
	for count <= maxEntries && err == nil {
		var some []entry
		some, err = c.nextEntries(dir, &unfinished)
		for _, e := range some {
			if count++; count > 1 {
				out.WriteByte(',')
			}
			encoder.Encode(e)
		}
		c.Pause()
		_, sendErr := out.WriteTo(c.w)
		err = cmp.Or(sendErr, c.Step(), err)
	}
	if err != nil && err != io.EOF {
		panic(http.ErrAbortHandler) // half a list must not look whole
	}
	last := ""
	if unfinished > 0 && place.Writable {
		last = fmt.Sprintf(`,"unfinished":%d`, unfinished)
	}
	fmt.Fprintf(c.w, `],"more":%t%s}`, err == nil, last)
	return nil
}

// nextEntries also adds up the bytes of unfinished uploads.
func (c *call) nextEntries(dir *os.File, unfinished *int64) (entries []entry, err error) {
	names, err := dir.Readdirnames(1000)
	filter := strings.ToLower(c.query.Get("filter"))
	for _, name := range names {
		if !c.root.Shows(dir, name) {
			c.root.RemoveStale(path.Join(c.name, name))
			*unfinished += c.unfinishedSize(name)
			continue
		}
		if !strings.Contains(strings.ToLower(name), filter) {
			continue
		}
		switch info, err := c.root.Stat(path.Join(c.name, name)); {
		case served.Missing(err), errors.Is(err, fs.ErrPermission):
		case err != nil:
			return nil, err
		case info.IsDir(), info.Mode().IsRegular():
			entries = append(entries, c.withRights(dir, newEntry(name, info)))
		}
	}
	return entries, err
}
