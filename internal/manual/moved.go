// This file leads from the former names of pages, which the last release shows, to the pages that
// have their text.

package manual

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// movedFile has a line "FORMER-FILE FILE#ANCHOR" for each page that is gone. A book may lack it.
const movedFile = "moved.txt"

func (b *book) addFormerPages(files fs.FS) error {
	text, err := fs.ReadFile(files, movedFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for line := range strings.Lines(string(text)) {
		former, now, _ := strings.Cut(strings.TrimSpace(line), " ")
		if former == "" || former == "#" {
			continue
		}
		p := b.parts[now]
		if p == nil {
			return fmt.Errorf("%s leads %s to no page or heading of the manual: %s", movedFile, former, now)
		}
		p.former = append(p.former, former)
	}
	return err
}

// Follow is Find for a name that may be from an earlier release. If only the heading is gone, it
// returns the page.
func (m Manual) Follow(name string) (Page, bool) {
	if p, ok := m.Find(name); ok {
		return p, true
	}
	file, anchor, _ := strings.Cut(strings.ToLower(name), "#")
	p, ok := m.Find(file)
	if !ok {
		p, ok = m.heirOf(strings.TrimSuffix(strings.TrimPrefix(file, "doc/"), ".md"))
	}
	if !ok || p.part == nil || anchor == "" {
		return p, ok
	}
	if section, ok := m.Find(p.part.file + "#" + anchor); ok {
		return section, true
	}
	return p, true
}

func (m Manual) heirOf(file string) (Page, bool) {
	isIt := func(former string) bool { return former == file+".md" || baseName(former) == file }
	for _, p := range m {
		if p.part != nil && slices.ContainsFunc(p.part.former, isIt) {
			return p, true
		}
	}
	return Page{}, false
}
