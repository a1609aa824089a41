// This file removes duplicates from a file's list of versions. Size and mtime do not prove two
// versions equal, since programs set the time. In doubt, or if a comparison costs too much, both
// stay.

package web

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
)

// What one request may read to find equal states.
const (
	maxComparedNames = 2000
	maxComparedBytes = 16 << 20
)

// comparison has what is left of that.
type comparison struct {
	*history
	names int
	bytes int64
}

// distinct returns the first of all equal states, and none that the file has now.
func (h *history) distinct(all []version) ([]versionEntry, error) {
	c := comparison{h, maxComparedNames, maxComparedBytes}
	entries, seen := []versionEntry{}, map[string]bool{}
	if info, err := h.root.Lstat(h.name); err == nil && info.Mode().IsRegular() {
		seen[fileState(describe(h.name, info))] = true
	}
	for _, v := range all {
		if !v.usable() {
			continue
		}
		e := newVersionEntry(v)
		e.State = c.state(v, all)
		if err := h.Step(); err != nil {
			return nil, err
		}
		if !seen[e.State] {
			seen[e.State] = true
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// state returns the same text for equal versions among all. Its ID makes a version differ.
func (c *comparison) state(v version, all []version) string {
	switch {
	case v.snapshot != "" && v.mode.IsDir():
		return c.folderState(v)
	case v.snapshot != "":
		return fileState(v)
	case v.mode.IsDir():
		return v.id
	}
	// A deletion has set the ctime, so only the bytes can tell.
	i := slices.IndexFunc(all, func(o version) bool {
		return o.snapshot != "" && o.mode.IsRegular() && o.ino == v.ino && o.size == v.size && o.modified.Equal(v.modified)
	})
	if i >= 0 && c.sameBytes(v, all[i]) {
		return fileState(all[i])
	}
	return v.id
}

// fileState is for a live file, or one in a snapshot.
func fileState(v version) string {
	return fmt.Sprintf("%x-%x-%x-%x", v.ino, v.modified.UnixNano(), v.size, v.changed)
}

func (c *comparison) sameBytes(a, b version) bool {
	if a.size > c.bytes/2 {
		return false
	}
	c.bytes -= 2 * a.size
	sum := sumOfVersion(a)
	return sum != "" && sum == sumOfVersion(b)
}

// sumOfVersion returns "" after an error, of which whoever opens the version learns.
func sumOfVersion(v version) string {
	f, err := v.source.open(v)
	if err != nil {
		return ""
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return ""
	}
	return string(sum.Sum(nil))
}

// folderState sums up all that the visitor sees below a folder in a snapshot.
func (c *comparison) folderState(folder version) string {
	if c.names <= 0 {
		return folder.id
	}
	var lines []string
	err := c.walk(folder, func(v version) error {
		c.names--
		if c.names < 0 {
			return errTooMany
		}
		if v.mode.IsDir() { // a hidden name changes its times
			lines = append(lines, v.name+"/")
		} else {
			lines = append(lines, v.name+"\x00"+fileState(v))
		}
		return nil
	})
	if err != nil {
		return folder.id
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "\x00")))
	return hex.EncodeToString(sum[:16])
}
