package trash

import (
	"cmp"
	"encoding/binary"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// renameTracker follows the renames of the directories that entries were deleted from. An entry in
// such a directory has two paths. The present one is tried first.
type renameTracker struct {
	Bin
	failed *error
	moves  []move            // sorted by to
	from   map[string][]move // the same
	paths  map[honeyant.Ino]string
}

// A move is a directory that has another path now. Both end with a slash.
type move struct {
	from, to string
	last     uint64 // the newest entry that was deleted from it before
}

// back returns the recorded position for one from m.to up to its end.
func (m move) back(position string) string {
	if rest, inside := strings.CutPrefix(position, m.to); inside {
		return m.from + rest
	}
	return end(m.from)
}

// findMoves finds the moves that lead to a place at, above or below top.
func (p *renameTracker) findMoves(top string, indexed bool) {
	p.from = map[string][]move{}
	check := func(dir honeyant.Ino, was string, last uint64) {
		is := p.present(dir)
		if is == "" || is == was || !within(is, top) && !within(top, is) {
			return
		}
		m := move{asDir(was), asDir(is), last}
		p.from[m.from] = append(slices.DeleteFunc(p.from[m.from], func(o move) bool { return o.to == m.to && o.last <= last }), m)
	}
	var err error
	if indexed {
		err = p.notes(record.NotePlace, "", func(rest string, n *record.TrashNote) {
			check(honeyant.Ino(binary.BigEndian.Uint64([]byte(rest[:8]))), rest[8:], n.ID)
		})
	} else {
		err = p.scan(record.TabDeleted, func(id uint64, d *record.Deleted) bool {
			if d.Origin != nil {
				check(d.Origin.Parent, path.Dir(d.Path), id)
			}
			return true
		})
	}
	for _, moves := range p.from {
		p.moves = append(p.moves, moves...)
	}
	slices.SortFunc(p.moves, func(a, b move) int { return cmp.Compare(a.to, b.to) })
	*p.failed = cmp.Or(*p.failed, err)
}

// movesTo returns the moves to a directory above a position, and then those to one after it.
func (p *renameTracker) movesTo(position string) iter.Seq[move] {
	from := func(to string) []move {
		n, _ := slices.BinarySearchFunc(p.moves, to, func(m move, to string) int { return cmp.Compare(m.to, to) })
		return p.moves[n:]
	}
	return func(yield func(move) bool) {
		for dir := range above(position) {
			for _, m := range from(dir) {
				if m.to != dir {
					break
				}
				if !yield(m) {
					return
				}
			}
		}
		for _, m := range from(position + "\x00") {
			if !yield(m) {
				return
			}
		}
	}
}

// pathOf returns an entry's present path if that is wanted, and else the one that it had.
func (p *renameTracker) pathOf(id uint64, d *record.Deleted, wanted func(string) bool) string {
	if len(p.moves) == 0 || d.Origin == nil {
		return d.Path
	}
	for dir := range above(d.Path) {
		for _, m := range p.from[dir] {
			// A directory that has left the trash, as in a restore, goes with the one above it.
			at, parent := m.to+d.Path[len(dir):], p.present(d.Origin.Parent)
			if (parent == path.Dir(at) || parent == "" && id <= m.last) && wanted(at) && !p.enters(d.Path, at) {
				return at
			}
		}
	}
	return d.Path
}

// enters reports whether a move leads into the confined directory from outside.
func (p *renameTracker) enters(from, to string) bool {
	return p.confined != "" && within(to, p.confined) && !within(from, p.confined)
}

// maxPaths bounds the directories whose paths are remembered.
const maxPaths = 4096

// present returns the path of a live or deleted directory; "" if it is not known, or hidden from
// the caller.
func (p *renameTracker) present(dir honeyant.Ino) string {
	if p.paths == nil || len(p.paths) > maxPaths {
		p.paths = map[honeyant.Ino]string{honeyant.RootIno: "/"}
	}
	return p.resolve(dir)
}

func (p *renameTracker) resolve(dir honeyant.Ino) string {
	if at, known := p.paths[dir]; known {
		return at
	}
	p.paths[dir] = "" // directories were deleted at different times, so they may form a circle
	if i, ok := p.directory(dir); ok && i.Name != record.PageTrashDir && p.lists(i.Parent) {
		if parent := p.resolve(i.Parent); parent != "" {
			p.paths[dir] = path.Join(parent, i.Name)
		}
	}
	return p.paths[dir]
}

// directory loads a directory that is live or in the trash.
func (p *renameTracker) directory(dir honeyant.Ino) (i record.Inode, ok bool) {
	ok = dir != 0 && (p.load(record.InoKey(record.TabInode, p.Volume, dir), i.Fields, p.failed) ||
		p.load(record.InoKey(record.TabInode, p.Volume, dir.ForSnapshot()), i.Fields, p.failed))
	return i, ok
}

// lists reports whether the caller may list and search a directory.
func (p *renameTracker) lists(dir honeyant.Ino) bool {
	if p.As == nil {
		return true
	}
	i, ok := p.directory(dir)
	list, _, err := p.State.Get(record.XattrKey(p.Volume, i.Attr.Ino, record.XattrAccess))
	*p.failed = cmp.Or(*p.failed, err)
	return ok && acl.Gate{UID: i.Attr.UID, GID: i.Attr.GID, Mode: i.Attr.Mode, ACL: string(list)}.Allows(*p.As, acl.Read|acl.Search)
}
