package fuse

import (
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/mountinfo"
)

// pinnedFor is how long the mount tables count as unchanged.
const pinnedFor = 50 * time.Millisecond

// pinnedNames are the names on the way to anything that is mounted inside the volume, in any mount
// namespace. A phantom displaces the real dentry of its name, which would detach those mounts.
type pinnedNames struct {
	names map[string]bool
	read  time.Time
}

// has reports whether any of the names is pinned, in whatever directory.
func (p *pinnedNames) has(minor uint32, names ...string) bool {
	if time.Since(p.read) > pinnedFor {
		p.names = map[string]bool{}
		if mountinfo.Walk(func(table []mountinfo.Mount) { p.add(table, minor) }) != nil {
			return true
		}
		p.read = time.Now()
	}
	return slices.ContainsFunc(names, func(name string) bool { return p.names[name] })
}

func (p *pinnedNames) add(table []mountinfo.Mount, minor uint32) {
	ours := map[int]mountinfo.Mount{}
	for _, m := range table {
		if m.Major == 0 && m.Minor == minor {
			ours[m.ID] = m
		}
	}
	for _, m := range table {
		if parent, ok := ours[m.Parent]; ok {
			path := parent.Root + "/" + strings.TrimPrefix(m.Point, parent.Point)
			for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' }) {
				p.names[name] = true
			}
		}
	}
}
