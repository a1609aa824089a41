package webdav

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/webdav"
	"golang.org/x/sys/unix"
)

// attribute is the extended attribute that holds the properties that clients set: a JSON list of
// property.
const attribute = "user.dav"

// maxAttribute is what Linux lets an extended attribute have.
const maxAttribute = 64 << 10

type property struct {
	Space string `json:"space,omitempty"`
	Name  string `json:"name"`
	Lang  string `json:"lang,omitempty"`
	XML   string `json:"xml"`
}

// Names that have a meaning here.
const (
	davSpace     = "DAV:"
	windowsSpace = "urn:schemas-microsoft-com:"

	spaceFree = "quota-available-bytes" // RFC 4331: how full file managers show the disk
	spaceUsed = "quota-used-bytes"
)

// space is what the file system says of its size, in bytes.
type space struct{ free, used uint64 }

func (t *tree) spaceLeft() (*space, error) {
	if t.space == nil {
		d, err := t.root.Open(".")
		if err != nil {
			return nil, err
		}
		defer d.Close()
		var s unix.Statfs_t
		if err := unix.Fstatfs(int(d.Fd()), &s); err != nil {
			return nil, err
		}
		t.space = &space{free: s.Bavail * uint64(s.Bsize), used: (s.Blocks - s.Bfree) * uint64(s.Bsize)}
	}
	return t.space, nil
}

// DeadProps answers the properties that clients have set, and for directories how much room there
// is.
func (n *node) DeadProps() (map[xml.Name]webdav.Property, error) {
	all, err := n.t.stored(n.name)
	if err != nil || !n.info.IsDir() || n.t.r.Method != "PROPFIND" {
		return all, err
	}
	s, err := n.t.spaceLeft()
	if err != nil {
		return nil, err
	}
	for name, bytes := range map[string]uint64{spaceFree: s.free, spaceUsed: s.used} {
		x := xml.Name{Space: davSpace, Local: name}
		all[x] = webdav.Property{XMLName: x, InnerXML: strconv.AppendUint(nil, bytes, 10)}
	}
	return all, nil
}

func (t *tree) stored(name string) (map[xml.Name]webdav.Property, error) {
	all := map[xml.Name]webdav.Property{}
	if t.liveOnly {
		return all, nil
	}
	if t.asked != name { // package webdav asks for the names first, and then for the values
		value, err := t.attribute(name)
		if err != nil {
			return nil, err
		}
		t.asked, t.value = name, value
	}
	var list []property
	if len(t.value) == 0 || json.Unmarshal(t.value, &list) != nil {
		return all, nil // there is none, or it is somebody else's
	}
	for _, p := range list {
		x := xml.Name{Space: p.Space, Local: p.Name}
		all[x] = webdav.Property{XMLName: x, Lang: p.Lang, InnerXML: []byte(p.XML)}
	}
	return all, nil
}

// attribute answers the attribute of a name, nil if it has none.
func (t *tree) attribute(name string) ([]byte, error) {
	value := make([]byte, 256)
	n, err := t.root.Attribute(name, attribute, value)
	if errors.Is(err, unix.ERANGE) {
		value = make([]byte, maxAttribute)
		n, err = t.root.Attribute(name, attribute, value)
	}
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return value[:n], nil
}

// Patch sets and removes properties of a file that is there, all or none.
func (n *node) Patch(patches []webdav.Proppatch) ([]webdav.Propstat, error) {
	all, err := n.t.stored(n.name)
	if err != nil {
		return nil, err
	}
	if err := n.open(); err != nil {
		return nil, err
	}
	if err := n.t.root.MayChange(n.f); err != nil {
		return nil, err
	}
	return n.t.patch(n.f, n.name, all, patches)
}

// DeadProps answers none: what is being written has none yet.
func (u *upload) DeadProps() (map[xml.Name]webdav.Property, error) { return nil, nil }

// Patch sets the properties of a copy.
func (u *upload) Patch(patches []webdav.Proppatch) ([]webdav.Propstat, error) {
	return u.t.patch(u.f.File, u.f.Temp, map[xml.Name]webdav.Property{}, patches)
}

func (t *tree) patch(f *os.File, name string, all map[xml.Name]webdav.Property, patches []webdav.Proppatch) ([]webdav.Propstat, error) {
	answer := webdav.Propstat{Status: http.StatusOK}
	var modified time.Time
	stored := false
	for _, patch := range patches {
		for _, p := range patch.Props {
			answer.Props = append(answer.Props, webdav.Property{XMLName: p.XMLName})
			at, special := timeOf(p)
			switch {
			case special:
				if !at.IsZero() {
					modified = at
				}
			case patch.Remove:
				stored = stored || all[p.XMLName].XMLName.Local != ""
				delete(all, p.XMLName)
			default:
				stored, all[p.XMLName] = true, p
			}
		}
	}
	if stored {
		if err := store(f, all); err != nil {
			answer.Status = failure(err, http.StatusForbidden).(*Failure).Status
			return []webdav.Propstat{answer}, nil
		}
	}
	if !modified.IsZero() {
		if err := t.root.Staging().Chtimes(name, time.Time{}, modified); err != nil {
			return nil, err
		}
	}
	return []webdav.Propstat{answer}, nil
}

// timeOf answers the time that a property gives a file, for those that are no properties here:
// Windows sets times and attributes of its own after each copy, others set lastmodified in seconds.
// Zero is one that is taken for done.
func timeOf(p webdav.Property) (at time.Time, special bool) {
	text := strings.TrimSpace(string(p.InnerXML))
	switch {
	case p.XMLName.Space == windowsSpace && strings.HasPrefix(p.XMLName.Local, "Win32"):
		if p.XMLName.Local == "Win32LastModifiedTime" {
			at, _ = http.ParseTime(text) // what is no time changes none
		}
		return at, true
	case p.XMLName == xml.Name{Space: davSpace, Local: "lastmodified"}:
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			at = time.Unix(n, 0)
		}
		return at, true
	}
	return at, false
}

func store(f *os.File, all map[xml.Name]webdav.Property) error {
	if len(all) == 0 {
		if err := unix.Fremovexattr(int(f.Fd()), attribute); err != nil && !errors.Is(err, unix.ENODATA) {
			return err
		}
		return nil
	}
	list := make([]property, 0, len(all))
	for _, p := range all {
		list = append(list, property{Space: p.XMLName.Space, Name: p.XMLName.Local, Lang: p.Lang, XML: string(p.InnerXML)})
	}
	value, err := json.Marshal(list)
	if err != nil {
		return err
	}
	if len(value) > maxAttribute {
		return unix.ENOSPC
	}
	return unix.Fsetxattr(int(f.Fd()), attribute, value, 0)
}

var _ webdav.DeadPropsHolder = (*node)(nil)
